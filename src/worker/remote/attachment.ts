// The worker's side of its attachment to the cluster. Tracks the lease, running attempts and uncommitted results. Whenever the worker
// connects to a member, it reports those attempts and results. This file does no I/O, so simulated workers use it too.
// (T1) The worker obeys only the connection on which it last sent hello. Late messages from an earlier member start nothing.
// (T2) An acknowledged heartbeat renews the lease. The worker times the lease on its own clock, from when it sent that heartbeat. The lease
//      therefore expires here before it expires on the leader. Without a lease nothing starts, but running attempts continue (H6, H7).
// (T4) The worker switches members if its member goes silent or violates the protocol.
// (T5) The worker stops attempts that it no longer owns. It stops all attempts if another worker takes its name, or if it joins a different
//      cluster, where fencing tokens start over.
// (T6) A worker with a long `lostAfterMs` confirms each start order at once. The leader waits that long only for confirmed attempts, and
//      may retry the others sooner (dispatch/unconfirmed.ts).

import { unowned } from "../../definition/steps.ts";
import { OLDEST_SERVED_RELEASE } from "../../base/state-versions.ts";
import { parseExecutionId } from "../../base/token.ts";
import type { HeldAttempt } from "../../jobs/attach.ts";
import { limits } from "../../limits.ts";
import { silenceLimits } from "../../limits/silence.ts";
import type { System } from "../../system.ts";
import type { ResultBatch, StartBatch, StopBatch } from "../types.ts";
import type { AttachRefusal, MemberFrame, WorkerFrame, WorkerHello } from "./messages.ts";
import { type RequestFrame } from "./requests.ts";

const MEMBER_TOO_OLD: AttachRefusal = {
  code: "invalid",
  text: `the cluster has a member that is older than ${OLDEST_SERVED_RELEASE}; upgrade the members before the workers`,
};

export type AttachmentIo = {
  send(frame: WorkerFrame): void;
  start(batch: StartBatch): void;
  stop(batch: StopBatch): void;
  /** The cluster has accepted the worker. `servers` lists its members. */
  welcomed(clusterId: string, servers: readonly string[]): void;
  refused(refusal: AttachRefusal): void;
  /** The member has gone silent, so the worker should try another (T4). */
  silent(): void;
  /** Asks the member, over the same connection, whether it is there. Its answer goes to `checked`. */
  check?(): void;
};

type PendingResult = {
  readonly sequence: number;
  readonly outcome: number;
  readonly startAtMs: number;
  readonly endAtMs: number;
  readonly retryAtMs: number;
  readonly text: string | undefined;
};

export class Attachment {
  private readonly system: Pick<System, "monotonicMs" | "wallMs">;
  private readonly about: Omit<WorkerHello, "turn" | "newest" | "held">;
  private readonly io: AttachmentIo;
  /** `running` maps execution sequence numbers to tokens. `ended` maps tokens to results. */
  private readonly running = new Map<number, number>();
  private readonly ended = new Map<number, PendingResult>();
  /** Each attempt's latest progress, keyed by token. Progress isn't replicated, so it is resent whenever the worker switches members. */
  private readonly newestProgress = new Map<number, RequestFrame>();
  private readonly currentSteps = new Map<number, RequestFrame>();
  /** The targets that this worker can't reach, which each new member must hear too. */
  private targets: RequestFrame | undefined;
  private cluster: string | undefined;
  private turn = 0;
  private newest = 0;
  private leaseUntilMs = Number.NEGATIVE_INFINITY;
  private isConnected = false;
  private isWelcome = false;
  private takesCauses = false;
  private heardAtMs = 0;
  private leaving = false;
  private isChecking = false;
  private leftEarlyAtMs = Number.NEGATIVE_INFINITY;

  constructor(about: Omit<WorkerHello, "turn" | "newest" | "held">, system: Pick<System, "monotonicMs" | "wallMs">, io: AttachmentIo) {
    this.about = about;
    this.system = system;
    this.io = io;
  }

  get runningCount(): number {
    return this.running.size;
  }

  /** The number of results not yet known to be committed. */
  get unsettled(): number {
    return this.ended.size;
  }

  get isAttached(): boolean {
    return this.isWelcome;
  }

  /** Sends hello on a new connection, which supersedes all earlier ones (T1). */
  connected(): void {
    this.isConnected = true;
    this.isWelcome = false;
    this.heardAtMs = this.system.monotonicMs();
    const held = [...this.running].map(([sequence, token]) => ({ sequence, token }));
    for (const [token, { sequence }] of this.ended) held.push({ sequence, token });
    this.io.send({ kind: "hello", hello: { ...this.about, cluster: this.cluster, turn: ++this.turn, newest: this.newest, held } });
    if (this.ended.size > 0) this.io.send({ kind: "results", batch: batchOf([...this.ended]) });
    this.beat();
  }

  disconnected(): void {
    this.isConnected = false;
    this.isWelcome = false;
  }

  /** Called every limits.workerBeatMs. */
  beat(): void {
    if (!this.isConnected) return;
    const nowMs = this.system.monotonicMs();
    if (nowMs - this.heardAtMs > (this.isWelcome ? limits.workerMemberSilenceMs : limits.workerWelcomeMs)) return this.io.silent();
    this.io.send({ kind: "beat", atMs: nowMs, wallMs: this.system.wallMs(), leaving: this.leaving, newest: this.newest });
  }

  /**
   * Called every limits.workerBeatMs. Checks a member whose lease renewal is overdue, and leaves it if the next call finds no answer. A
   * member that answers may only be waiting for a new leader, and has the usual time.
   */
  watch(): void {
    const nowMs = this.system.monotonicMs();
    const isOverdue = this.isWelcome && nowMs - this.heardAtMs > limits.workerBeatMs + silenceLimits.overdueMs / 2;
    const isUnanswered = this.isChecking;
    this.isChecking = false;
    if (!isOverdue || this.io.check === undefined || nowMs - this.leftEarlyAtMs < silenceLimits.earlySwitchEveryMs) return;
    if (isUnanswered) {
      this.leftEarlyAtMs = nowMs;
      return this.io.silent();
    }
    this.isChecking = true;
    this.io.check();
  }

  checked(): void {
    this.isChecking = false;
  }

  /** Tells the cluster to send no more work. */
  leave(): void {
    this.leaving = true;
    this.beat();
  }

  received(frame: MemberFrame): void {
    switch (frame.kind) {
      case "welcome":
        if (frame.takesTargets !== true) return this.received({ kind: "refused", refusal: MEMBER_TOO_OLD });
        this.isWelcome = true;
        this.takesCauses = frame.takesCauses === true;
        this.heardAtMs = this.system.monotonicMs();
        this.belongsTo(frame.clusterId);
        for (const each of [...this.newestProgress.values(), ...this.currentSteps.values()]) this.ask(each);
        if (this.targets !== undefined) this.ask(this.targets);
        return this.io.welcomed(frame.clusterId, frame.servers);
      case "refused":
        if (frame.refusal.code === "conflict" || frame.refusal.code === "invalid") this.letGo();
        return this.io.refused(frame.refusal);
      case "lease":
        this.heardAtMs = this.system.monotonicMs();
        this.leaseUntilMs = Math.max(this.leaseUntilMs, Math.min(frame.atMs, this.heardAtMs) + limits.leaseNodeMs); // from send time (T2)
        return;
      case "start":
        return this.start(frame.batch);
      case "stop":
        return this.io.stop(frame.batch);
      case "forget":
        for (const token of frame.tokens) this.ended.delete(token);
        return;
      default:
        return;
    }
  }

  private belongsTo(cluster: string): void {
    if (this.cluster !== undefined && this.cluster !== cluster) {
      this.letGo();
      this.newest = 0;
    }
    this.cluster = cluster;
  }

  /** Stops all attempts and discards their results (T5). */
  private letGo(): void {
    const [sequences, tokens] = [[...this.running.keys()], [...this.running.values()]];
    this.running.clear();
    this.ended.clear();
    if (sequences.length > 0) this.io.stop({ sequences, tokens, reason: "void" });
  }

  private start(batch: StartBatch): void {
    if (batch.isAdoption !== true) {
      // Tokens must be strictly increasing. Anything else is a protocol violation (T4).
      if (batch.tokens.some((token, i) => token <= (i === 0 ? this.newest : (batch.tokens[i - 1] as number)))) return this.io.silent();
      this.newest = batch.tokens.at(-1) ?? this.newest;
    }
    for (let i = 0; i < batch.count; i++) this.running.set(batch.sequences[i] as number, batch.tokens[i] as number);
    const notAfterMs = Math.min(this.leaseUntilMs, this.system.monotonicMs() + batch.notAfterMs);
    this.io.start({ ...batch, notAfterMs });
    if (this.about.lostAfterMs > limits.leaseLeaderMs) this.beat(); // confirm the starts at once (T6)
  }

  /** Sends a request. Returns false if the worker isn't attached to a member, or has abandoned its attempt. */
  ask(request: RequestFrame): boolean {
    const frame = this.withoutAbandoned(request);
    if (frame?.kind === "progress") this.newestProgress.set(frame.token, frame);
    if (frame?.kind === "currentStep") this.currentSteps.set(frame.token, frame);
    if (frame?.kind === "targets") this.targets = frame;
    if (frame === undefined || (frame.kind !== "save" && !this.isWelcome)) return false;
    this.io.send(frame);
    return true;
  }

  /** If the worker has joined another cluster, an abandoned attempt's sequence number and token could match an unrelated run (T5). */
  private withoutAbandoned(frame: RequestFrame): RequestFrame | undefined {
    const runs = ({ sequence, token }: HeldAttempt): boolean => this.running.get(sequence) === token;
    if (frame.kind === "steps") return { ...frame, writes: frame.writes.map((write) => (runs(write) ? write : unowned(write))) };
    if (frame.kind === "pod") return runs(frame.write) ? frame : undefined;
    if (frame.kind !== "progress" && frame.kind !== "currentStep") return frame;
    const { executionId, token } = frame;
    return runs({ sequence: parseExecutionId(executionId.split("-")[0] ?? "", executionId) ?? 0, token }) ? frame : undefined;
  }

  /** Sends the results of finished attempts, and keeps them until they are committed. */
  results(batch: ResultBatch): void {
    for (let i = 0; i < batch.count; i++) {
      const [sequence, token] = [batch.sequences[i] as number, batch.tokens[i] as number];
      this.newestProgress.delete(token);
      this.currentSteps.delete(token);
      // The attempt was abandoned (T5), or a newer one has started here.
      if (this.running.get(sequence) !== token) continue;
      this.running.delete(sequence);
      this.ended.set(token, {
        sequence,
        outcome: batch.outcomes[i] as number,
        startAtMs: batch.startAtMs[i] as number,
        endAtMs: batch.endAtMs[i] as number,
        retryAtMs: batch.retryAtMs?.[i] ?? 0,
        text: batch.texts?.[i],
      });
    }
    if (this.isConnected) this.io.send({ kind: "results", batch, ...(this.isWelcome && this.takesCauses && { takesCauses: true }) });
  }
}

function batchOf(rows: readonly (readonly [token: number, row: PendingResult])[]): ResultBatch {
  const column = (of: (row: PendingResult) => number): Float64Array => Float64Array.from(rows, ([, row]) => of(row));
  return {
    count: rows.length,
    tokens: Float64Array.from(rows, ([token]) => token),
    sequences: column(({ sequence }) => sequence),
    outcomes: Uint8Array.from(rows, ([, { outcome }]) => outcome),
    startAtMs: column(({ startAtMs }) => startAtMs),
    endAtMs: column(({ endAtMs }) => endAtMs),
    retryAtMs: column(({ retryAtMs }) => retryAtMs),
    texts: rows.map(([, { text }]) => text),
  };
}
