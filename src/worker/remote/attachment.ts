// Owns: the worker's end of its attachment to the cluster: its lease, what it runs, and results until they are in the log. The connection
// itself is connection.ts's, the other end cluster/attachedworkers.ts's. Pure but for the clock that it is handed: simulated workers use it too.
// (T1) It obeys only the connection of its last hello, from the moment it says it: what an earlier member still sends starts nothing.
// (T2) Its lease counts from when it sent the beat that was answered, by its own clock: it lapses before the leader's does. Without one
//      nothing begins; what runs goes on (H6, H7).
// - What it runs, and each result that the cluster has not taken down, is told to every new member.
// (T4) A member that says nothing, or what cannot be, is left for another one.
// (T5) What is not its own any more it ends: all, when somebody else has its name, or when it comes to another cluster, which counts from
//      the beginning.
// (T6) Where its work is to be left alone for long, it says at once what has reached it: the rest is not (dispatch/unconfirmed.ts).

import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { ResultBatch, StartBatch, StopBatch } from "../types.ts";
import type { AttachRefusal, MemberFrame, WorkerFrame, WorkerHello } from "./messages.ts";

export type AttachmentIo = {
  /** On the present connection. */
  send(frame: WorkerFrame): void;
  start(batch: StartBatch): void;
  stop(batch: StopBatch): void;
  /** It belongs to this cluster now, whose members are these. */
  welcomed(clusterId: string, servers: readonly string[]): void;
  refused(refusal: AttachRefusal): void;
  /** The member is silent: another one is to be asked (T4). */
  silent(): void;
};

type Ended = {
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
  /** Tokens by the numbers of their executions, and results by token. */
  private readonly running = new Map<number, number>();
  private readonly ended = new Map<number, Ended>();
  private cluster: string | undefined;
  private turn = 0;
  private newest = 0;
  private leaseUntilMs = Number.NEGATIVE_INFINITY;
  private isConnected = false;
  private isWelcome = false;
  private heardAtMs = 0;
  private leaving = false;

  constructor(about: Omit<WorkerHello, "turn" | "newest" | "held">, system: Pick<System, "monotonicMs" | "wallMs">, io: AttachmentIo) {
    this.about = about;
    this.system = system;
    this.io = io;
  }

  get runningCount(): number {
    return this.running.size;
  }

  /** Results that are not in the log, as far as is known here. */
  get unsettled(): number {
    return this.ended.size;
  }

  get isAttached(): boolean {
    return this.isWelcome;
  }

  /** There is a connection: from here on it is the one that counts (T1). */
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

  /** Called each limits.workerBeatMs. */
  beat(): void {
    if (!this.isConnected) return;
    const nowMs = this.system.monotonicMs();
    if (nowMs - this.heardAtMs > (this.isWelcome ? limits.workerMemberSilenceMs : limits.workerWelcomeMs)) return this.io.silent(); // (T4)
    this.io.send({ kind: "beat", atMs: nowMs, wallMs: this.system.wallMs(), leaving: this.leaving, newest: this.newest });
  }

  /** From now on it takes nothing new. */
  leave(): void {
    this.leaving = true;
    this.beat();
  }

  received(frame: MemberFrame): void {
    switch (frame.kind) {
      case "welcome":
        this.isWelcome = true;
        this.heardAtMs = this.system.monotonicMs();
        this.belongsTo(frame.clusterId);
        return this.io.welcomed(frame.clusterId, frame.servers);
      case "refused":
        if (frame.refusal.code === "conflict" || frame.refusal.code === "invalid") this.letGo();
        return this.io.refused(frame.refusal);
      case "lease":
        this.heardAtMs = this.system.monotonicMs();
        this.leaseUntilMs = Math.max(this.leaseUntilMs, Math.min(frame.atMs, this.heardAtMs) + limits.leaseNodeMs); // (T2)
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

  /** (T5) */
  private letGo(): void {
    const [sequences, tokens] = [[...this.running.keys()], [...this.running.values()]];
    this.running.clear();
    this.ended.clear();
    if (sequences.length > 0) this.io.stop({ sequences, tokens, reason: "void" });
  }

  private start(batch: StartBatch): void {
    // They come in the order of their tokens, each once.
    if (batch.tokens.some((token, i) => token <= (i === 0 ? this.newest : (batch.tokens[i - 1] as number)))) return this.io.silent();
    for (let i = 0; i < batch.count; i++) this.running.set(batch.sequences[i] as number, batch.tokens[i] as number);
    this.newest = batch.tokens.at(-1) ?? this.newest;
    const notAfterMs = Math.min(this.leaseUntilMs, this.system.monotonicMs() + batch.notAfterMs);
    this.io.start({ ...batch, notAfterMs });
    if (this.about.lostAfterMs > limits.leaseLeaderMs) this.beat(); // (T6)
  }

  /** What became of attempts here. */
  results(batch: ResultBatch): void {
    for (let i = 0; i < batch.count; i++) {
      const [sequence, token] = [batch.sequences[i] as number, batch.tokens[i] as number];
      // Others have it by now (T5), or a newer attempt has begun here.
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
    if (this.isConnected) this.io.send({ kind: "results", batch });
  }
}

function batchOf(rows: readonly (readonly [token: number, row: Ended])[]): ResultBatch {
  const column = (of: (row: Ended) => number): Float64Array => Float64Array.from(rows, ([, row]) => of(row));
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
