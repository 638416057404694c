// Owns: this node as a worker, on the core's side: its session, its lease, which attempts it holds, and results until they are in the
// log. The executors and user code are on the face (runner.ts); leases at the other end are in src/dispatch.
// (W1) Only a start that this node applied itself, for its present session, while its lease is alive, reaches the face; every other
//      start of this session is reported as not_started (H6a, b).
// (W2) A session ends when its lease lapses on this node's clock, and is never revived; the next join names what is still held, so
//      that running work outlives silence (H6e, P8).
// (W3) A result is kept and sent again until an applied entry has it, whatever its verdict (H6f).
// (W4) A lease is counted from when the node sent the beat that was answered, the leader's from when it heard it: the node's lapses
//      first. A session has no lease before its first beat: how old its nodeUp is, the node cannot know.
// (W5) What this node was told of too long ago does not begin either, though the node lives: the leader gives up an attempt of which it
//      hears nothing, and then another one may run.

import type { DiskStep } from "../base/freespace.ts";
import type { HeldAttempt } from "../jobs/command.ts";
import type { Definition } from "../jobs/definition.ts";
import { findDefinition } from "../jobs/tables/definitionrows.ts";
import { ResultWriter, resultOutcome } from "../jobs/items.ts";
import type { HistoryRow } from "../jobs/history.ts";
import { awaitsUpstream, StartAbouts, whyAwaited } from "../jobs/views/abouts.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";
import { liveState } from "../jobs/tables/livetable.ts";
import type { ClassSpec } from "../definition/spec.ts";
import type { State } from "../jobs/state.ts";
import { limits } from "../limits.ts";
import { FinishedAttempts, RunningAttempts } from "./attempttable.ts";
import type { AttemptTable } from "./attempttable.ts";
import { DetailsWriter, expectedDetailBytes } from "./startdetails.ts";
import type { ResultBatch, StartBatch, StopBatch } from "./types.ts";
import { ResultWindow } from "./result-window.ts";
import { TargetReports, type TargetReport } from "./target-reports.ts";
import { supports } from "../base/state-versions.ts";

export type SessionMessage =
  /** Asks for a session. `known`: the newest session of its own that the node has applied. */
  | {
      readonly kind: "join";
      readonly node: string;
      readonly incarnation: number;
      readonly slots: number;
      readonly tags: readonly string[];
      readonly known: number;
      readonly held: readonly HeldAttempt[];
    }
  /** Renews the lease of a session. `sentAtMs`: the node's monotonic time, echoed; `wallMs`: its wall clock (H13). */
  | {
      readonly kind: "beat";
      readonly node: string;
      readonly session: number;
      readonly sentAtMs: number;
      readonly wallMs: number;
      /** The node is leaving: it ends what it runs and takes nothing new. */
      readonly leaving: boolean;
      /** Its disk is nearly full; said by who passes the message on. */
      readonly diskLow?: false | DiskStep | undefined;
      /** Of a worker that is no member: the highest token that has reached it. */
      readonly newest?: number | undefined;
      /** The job types that it takes in groups. */
      readonly lightTypes?: readonly string[];
    }
  | TargetReport
  /** Packed result items (src/jobs/items.ts). */
  | { readonly kind: "results"; readonly session: number; readonly items: Uint8Array }
  /** Answer to reconcile: every attempt that the node still answers for. */
  | { readonly kind: "held"; readonly term: number; readonly session: number; readonly held: readonly HeldAttempt[] };

export interface SessionIo {
  /** To whoever leads now, this node itself included; false when nobody is known to. */
  toLeader(message: SessionMessage): boolean;
  start(batch: StartBatch): void;
  stop(batch: StopBatch): void;
  /** What became of this attempt is in the log, or counts no more. */
  forget?(sequence: number, token: number): void;
  /** It has a result, which it keeps until then. */
  ended?(token: number): void;
  /** Whether this member knows that it was removed. */
  isRemoved?(): boolean;
  /** A record of the history, where this node has it. */
  recordOf?(ordinal: number): HistoryRow | undefined;
  /** Even a no-op without a payload starts with its definition. A simulation needs that to make it take time, or fail. */
  readonly wantsDetails?: true;
}

export type WorkerIdentity = {
  readonly node: string;
  readonly incarnation: number;
  readonly slots: number;
  readonly tags: readonly string[];
};

/** Further than a beat is early, so that beats and turns come together by and by. */
const BEAT_WAITS_MS = limits.beatMs / 4;
const BEAT_EARLY_MS = limits.beatMs / 5;

export class WorkerSession {
  private readonly identity: WorkerIdentity;
  private readonly io: SessionIo;
  private state: State;
  private session = 0;
  /** Newest session of this node, this incarnation, that was applied; open or not. */
  private known = 0;
  private leaseUntilMs = Number.NEGATIVE_INFINITY;
  private nextBeatMs = 0;
  private readonly running = new RunningAttempts();
  private readonly finished = new FinishedAttempts();
  private readonly targets = new TargetReports();
  private arrivals: number[] = [];
  /** What ended in this call and was not sent yet: thousands may wait for their entry meanwhile, which need not be looked through. */
  private fresh: number[] = [];
  private window: ResultWindow | undefined;
  private leaving = false;
  private reconcile: { readonly term: number; readonly session: number; readonly index: number } | undefined;

  constructor(identity: WorkerIdentity, state: State, io: SessionIo) {
    this.identity = identity;
    this.state = state;
    this.io = io;
  }

  /** Number of the open session, 0 while there is none. */
  get number(): number {
    return this.session;
  }

  get runningCount(): number {
    return this.running.count;
  }

  get hasUnsent(): boolean {
    return this.fresh.length > 0;
  }

  get isLeaving(): boolean {
    return this.leaving;
  }

  /** From now on this node takes nothing new; the leader hears of it at once. */
  leave(nowMs: number, wallMs: number): void {
    this.leaving = true;
    this.nextBeatMs = nowMs;
    this.tick(nowMs, wallMs);
  }

  /** It was attached elsewhere before, and answers for these. */
  takeUp(held: readonly HeldAttempt[]): void {
    const { running } = this;
    for (const { sequence, token } of held) {
      const row = running.find(sequence);
      if (row < 0 || token > (running.token[row] as number)) running.void[running.put(sequence, token)] = 0;
    }
  }

  /** Renews the lease now: for a worker that has just said that it lives. */
  renew(nowMs: number, wallMs: number): void {
    this.nextBeatMs = nowMs;
    this.tick(nowMs, wallMs);
  }

  /** Results that no applied entry has yet. */
  get unsettled(): number {
    return this.finished.count;
  }

  /** A turn that comes anyway takes the beat along: by itself it waits a little for one. */
  nextWakeMs(): number {
    return this.nextBeatMs + BEAT_WAITS_MS;
  }

  /** Renews the lease or asks for a session; sends again what was not heard of. */
  tick(nowMs: number, wallMs: number): void {
    if (this.session !== 0 && nowMs >= this.leaseUntilMs && this.leaseUntilMs !== Number.NEGATIVE_INFINITY) this.session = 0;
    // It can't report these attempts, and the leader is about to start them elsewhere.
    if (this.session === 0 && this.io.isRemoved?.() === true) this.voidRunning(() => false);
    if (nowMs < this.nextBeatMs) return;
    this.nextBeatMs = nowMs + limits.beatMs - BEAT_EARLY_MS;
    const { node } = this.identity;
    if (this.session === 0) this.join();
    else this.io.toLeader({ kind: "beat", node, session: this.session, sentAtMs: nowMs, wallMs, leaving: this.leaving });
    this.resend(nowMs, limits.resultResendMs);
    this.reportTargets(nowMs);
  }

  /** Replaces the list of targets that this node can't reach (H59). */
  cannotReach(targets: readonly string[], nowMs: number): void {
    this.targets.set(targets);
    this.reportTargets(nowMs);
  }

  private reportTargets(nowMs: number): void {
    const report = this.session !== 0 ? this.targets.take(this.session, nowMs) : undefined;
    if (report !== undefined) this.io.toLeader(report);
  }

  private join(): void {
    const { node, incarnation, slots, tags } = this.identity;
    this.io.toLeader({ kind: "join", node, incarnation, slots, tags, known: this.known, held: this.held() });
  }

  private held(): HeldAttempt[] {
    const held: HeldAttempt[] = [];
    const { running, finished } = this;
    const hold = ({ sequence, token }: AttemptTable, row: number): void => {
      held.push({ sequence: sequence[row] as number, token: token[row] as number });
    };
    for (let row = 0; row < running.count; row++) if (running.void[row] === 0) hold(running, row);
    for (let row = 0; row < finished.count; row++) hold(finished, row);
    return held;
  }

  /** A new leader is known: it hears at once that this node lives and what it has finished. */
  leaderChanged(nowMs: number, wallMs: number): void {
    this.nextBeatMs = nowMs;
    this.finished.sentAtMs.fill(Number.NEGATIVE_INFINITY);
    this.tick(nowMs, wallMs);
  }

  beatReply(session: number, sentAtMs: number, alive: boolean): void {
    if (session !== this.session) return;
    if (alive) this.leaseUntilMs = Math.max(this.leaseUntilMs, sentAtMs + limits.leaseNodeMs);
    else this.session = 0;
  }

  /** Leadership over this session is asked to be settled; answered once the entry at `index` is applied. */
  reconciled(term: number, session: number, index: number): void {
    this.reconcile = { term, session, index };
    this.answerReconcile();
  }

  private answerReconcile(): void {
    const asked = this.reconcile;
    if (!asked || this.state.appliedIndex < asked.index) return;
    this.reconcile = undefined;
    if (asked.session !== this.session) return;
    this.resend(Number.POSITIVE_INFINITY, 0);
    this.io.toLeader({ kind: "held", term: asked.term, session: asked.session, held: this.held() });
  }

  // Called by apply (the Watcher of src/jobs/state.ts).

  started(slot: number, session: number): void {
    if (session === this.session) this.arrivals.push(slot);
  }

  stopped(sequence: number, token: number, reason: "cancelled" | "void"): void {
    if (reason === "void") this.settled(sequence, token);
    if (!holds(this.running, sequence, token)) return;
    if (reason === "void") this.running.void[this.running.find(sequence)] = 1;
    this.io.stop({ sequences: [sequence], tokens: [token], reason });
  }

  settled(sequence: number, token: number): void {
    if (!holds(this.finished, sequence, token)) return;
    this.finished.remove(this.finished.find(sequence));
    if (this.window !== undefined) this.fresh.push(...this.window.release(sequence));
    this.io.forget?.(sequence, token);
  }

  sessionOpened(node: string, incarnation: number, session: number): void {
    if (node !== this.identity.node || incarnation !== this.identity.incarnation) return;
    this.known = session;
    this.session = session;
    this.leaseUntilMs = Number.NEGATIVE_INFINITY;
    this.nextBeatMs = 0;
    this.voidRunning((sequence, token) => this.owns(sequence, token));
    this.repeatCancellations();
    const { finished } = this;
    for (let row = finished.count - 1; row >= 0; row--) {
      const [sequence, token] = [finished.sequence[row] as number, finished.token[row] as number];
      if (!this.owns(sequence, token)) this.settled(sequence, token);
    }
  }

  /** A worker doesn't hear of a cancellation while it is between two members. */
  private repeatCancellations(): void {
    const { running, state: { live } } = this;
    for (let row = 0; row < running.count; row++) {
      const [sequence, token] = [running.sequence[row] as number, running.token[row] as number];
      if (running.void[row] === 0 && live.state[live.find(sequence)] === liveState.cancelling) this.stopped(sequence, token, "cancelled");
    }
  }

  private voidRunning(isOurs: (sequence: number, token: number) => boolean): void {
    const { running } = this;
    for (let row = 0; row < running.count; row++) {
      const sequence = running.sequence[row] as number;
      const token = running.token[row] as number;
      if (running.void[row] === 0 && !isOurs(sequence, token)) this.stopped(sequence, token, "void");
    }
  }

  sessionClosed(session: number): void {
    if (session !== this.session) return;
    this.session = 0;
    this.nextBeatMs = 0;
  }

  /**
   * The state is another one now, much later in the log: this node took up a snapshot. What was applied in between was not seen here, so
   * no start of the session can be told from one that was missed: it ends (W2), and the next join names what is held (W1).
   */
  stateReplaced(state: State): void {
    this.state = state;
    const row = state.nodes.find(this.identity.node);
    const hadSession = this.known !== 0;
    this.known = row?.incarnation === this.identity.incarnation ? row.session : 0;
    this.session = 0;
    this.nextBeatMs = 0;
    this.arrivals = [];
    this.reconcile = undefined;
    // What a worker brought along is judged when it is given its first session here.
    if (hadSession) this.voidRunning((sequence, token) => this.isGiven(sequence, token, this.known));
  }

  private owns(sequence: number, token: number): boolean {
    return this.isGiven(sequence, token, this.session);
  }

  private isGiven(sequence: number, token: number, session: number): boolean {
    const { live } = this.state;
    const slot = live.find(sequence);
    return slot !== 0 && live.token[slot] === token && live.session[slot] === session;
  }

  /**
   * After each applied entry: hands its starts to the face as one batch, or reports them as not started (W1). `toldAtMs`: when this node
   * was told of what it applies now, if it is behind (W5).
   */
  entryApplied(nowMs: number, toldAtMs = Number.POSITIVE_INFINITY): void {
    if (this.arrivals.length > 0) this.takeArrivals(nowMs, Math.min(this.leaseUntilMs, toldAtMs + limits.leaseNodeMs));
    else this.sendFresh(nowMs);
    this.answerReconcile();
  }

  private takeArrivals(nowMs: number, notAfterMs: number): void {
    const { live } = this.state;
    const alive = this.session !== 0 && nowMs < notAfterMs;
    const startable: number[] = [];
    const definitions: (Definition | undefined)[] = [];
    // Wide fan-ins that don't fit into this batch are handed back uncounted, and start a moment later.
    let roomBytes: number = limits.takeAnswerBytes;
    const abouts = new StartAbouts(this.state, this.recordOf);
    for (const slot of this.arrivals) {
      if (live.session[slot] !== this.session || !this.state.occupies(slot)) continue;
      const sequence = live.sequence[slot] as number;
      const token = live.token[slot] as number;
      if (this.state.pods.isBound(sequence)) {
        this.takeOver(slot, alive, notAfterMs);
        continue;
      }
      // A slot that was started twice in this entry is here twice.
      if (holds(this.running, sequence, token) || holds(this.finished, sequence, token)) continue;
      const isStartable = alive && live.state[slot] === liveState.running;
      if (isStartable && awaitsUpstream(this.state, slot, this.recordOf)) {
        this.finish(sequence, token, resultOutcome.notStarted, 0, 0, 0, whyAwaited(this.state));
        continue;
      }
      const isNeeded = isStartable && (needsDetails(this.state.classOfLive(slot)) || live.hasCheckpoint(slot) || this.io.wantsDetails);
      const isNamed = isStartable && this.state.jobs.has(live.job[slot] as number, jobFlags.oneShot);
      const definition = isNeeded || isNamed ? pinned(this.state, slot) : undefined;
      const bytes = isNeeded ? abouts.bytesOf(slot, definition, roomBytes <= 0) : 0;
      if (isStartable && (definition !== undefined || !isNeeded) && bytes !== undefined && (bytes === 0 || roomBytes > 0)) {
        roomBytes -= bytes;
        const row = this.running.put(sequence, token, isNamed ? definition?.jobId : "");
        this.running.void[row] = 0;
        startable.push(slot);
        definitions.push(isNeeded ? definition : undefined);
      } else this.finish(sequence, token, resultOutcome.notStarted, 0, 0, 0, "");
    }
    this.arrivals = [];
    if (startable.length > 0) this.io.start(startBatch(this.state, startable, definitions, notAfterMs, abouts));
    this.sendFresh(nowMs);
  }

  /** A worker that is still letting go of this very attempt declines, or its report of that would be mistaken for the outcome (H31). */
  private takeOver(slot: number, alive: boolean, notAfterMs: number): void {
    const { state, running } = this;
    const [sequence, token] = [state.live.sequence[slot] as number, state.live.token[slot] as number];
    const abouts = new StartAbouts(state, this.recordOf);
    const declines = !alive || holds(running, sequence, token) || abouts.bytesOf(slot, pinned(state, slot)) === undefined;
    if (declines) return this.finish(sequence, token, resultOutcome.notStarted, 0, 0, 0, "");
    const row = running.put(sequence, token);
    running.void[row] = 0;
    this.io.start({ ...startBatch(state, [slot], [pinned(state, slot)], notAfterMs, abouts), isAdoption: true });
  }

  private readonly recordOf = (ordinal: number): HistoryRow | undefined => this.io.recordOf?.(ordinal);

  /** What the face says became of attempts. */
  results(batch: ResultBatch, nowMs: number): void {
    const { running } = this;
    for (let i = 0; i < batch.count; i++) {
      const sequence = batch.sequences[i] as number;
      const token = batch.tokens[i] as number;
      const row = running.find(sequence);
      const isHeld = row >= 0 && running.token[row] === token;
      const isVoid = isHeld && running.void[row] === 1;
      const jobId = isHeld ? running.jobId[row] : "";
      if (isHeld) running.remove(row);
      if (!isHeld || isVoid) {
        this.io.forget?.(sequence, token);
        continue;
      }
      this.finish(
        sequence,
        token,
        batch.outcomes[i] as number,
        batch.startAtMs[i] as number,
        batch.endAtMs[i] as number,
        batch.retryAtMs?.[i] ?? 0,
        batch.texts?.[i] ?? "",
        jobId,
      );
    }
    this.sendFresh(nowMs);
  }

  private finish(
    sequence: number, token: number, outcome: number, startAtMs: number, endAtMs: number, retryAtMs: number, text: string,
    jobId = "",
  ): void {
    const row = this.finished.finish(sequence, token, outcome, startAtMs, endAtMs, retryAtMs, text);
    if (outcome === resultOutcome.completed && text === "") this.finished.jobId[row] = jobId;
    this.fresh.push(sequence);
    this.io.ended?.(token);
  }

  private sendFresh(nowMs: number): void {
    const { fresh } = this;
    if (fresh.length === 0) return;
    this.fresh = [];
    this.send(fresh, nowMs);
  }

  /** Sends the results that were not sent in the last `olderMs`. */
  private resend(nowMs: number, olderMs: number): void {
    const { count, sequence, sentAtMs } = this.finished;
    const due: number[] = [];
    for (let row = 0; row < count; row++) if (nowMs - (sentAtMs[row] as number) >= olderMs) due.push(sequence[row] as number);
    if (due.length > 0) this.send(due, nowMs);
  }

  private send(sequences: readonly number[], nowMs: number): void {
    const writer = new ResultWriter(() => supports(this.state, "reasonCodes"));
    const { finished } = this;
    const { token, outcome, startAtMs, endAtMs, retryAtMs, sentAtMs } = finished;
    for (const sequence of sequences) {
      const at = finished.find(sequence);
      if (at < 0) continue;
      if (nowMs !== Number.POSITIVE_INFINITY) sentAtMs[at] = nowMs;
      const text = finished.text(at);
      if (text.length > limits.resultMaxBytes && !(this.window ??= new ResultWindow()).admits(sequence, Buffer.byteLength(text))) continue;
      const [started, ended, retry] = [startAtMs[at] as number, endAtMs[at] as number, retryAtMs[at] as number];
      const jobId = finished.jobId[at] as string;
      if (jobId !== "") writer.addNamed(sequence, token[at] as number, started, ended, jobId);
      else writer.add(sequence, token[at] as number, outcome[at] as number, started, ended, retry, text);
      if (writer.bytes >= limits.resultsMessageBytes) this.io.toLeader({ kind: "results", session: this.session, items: writer.take() });
    }
    if (writer.count > 0) this.io.toLeader({ kind: "results", session: this.session, items: writer.take() });
  }
}

function holds(attempts: AttemptTable, sequence: number, token: number): boolean {
  const row = attempts.find(sequence);
  return row >= 0 && attempts.token[row] === token;
}

/** A no-op without payload runs from the columns alone. */
function needsDetails(spec: ClassSpec): boolean {
  return spec.jobType !== "noop" || spec.hasPayload;
}

/** `definitions`: of each slot, where one is needed. */
export function startBatch(
  state: State, slots: readonly number[], definitions: readonly (Definition | undefined)[], notAfterMs: number, abouts: StartAbouts,
): StartBatch {
  const { live } = state;
  const count = slots.length;
  const batch = {
    count,
    notAfterMs,
    sequences: new Float64Array(count),
    tokens: new Float64Array(count),
    attempts: new Uint16Array(count),
    scheduledAtMs: new Float64Array(count),
    timeoutsMs: new Float64Array(count),
    types: new Uint16Array(count),
    typeNames: [] as string[],
  };
  let past: Uint8Array | undefined;
  const details = new DetailsWriter(count, expectedDetailBytes(definitions));
  for (let i = 0; i < count; i++) {
    const slot = slots[i] as number;
    const spec = state.classOfLive(slot);
    let type = batch.typeNames.indexOf(spec.jobType);
    if (type < 0) type = batch.typeNames.push(spec.jobType) - 1;
    batch.sequences[i] = live.sequence[slot] as number;
    batch.tokens[i] = live.token[slot] as number;
    batch.attempts[i] = live.attempt[slot] as number;
    batch.scheduledAtMs[i] = live.scheduledAtMs[slot] as number;
    if (live.isOfPast(slot)) (past ??= new Uint8Array(count))[i] = 1;
    batch.timeoutsMs[i] = spec.timeoutMs;
    batch.types[i] = type;
    details.add(definitions[i], abouts.textOf(slot, definitions[i]));
  }
  return { ...batch, past, details: details.take(state.idSpace) };
}

/** The definition that the execution was pinned to (H12). */
export function pinned(state: State, slot: number): Definition | undefined {
  const { live } = state;
  return findDefinition(state, live.job[slot] as number, live.version[slot] as number);
}
