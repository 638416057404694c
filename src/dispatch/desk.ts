// Owns: the leader's side of the nodes as workers: leases, joins, results on their way into the log, and settling after a failover
// what the sessions hold. All of it is the leader's memory: made at election, dropped at step-down.
// (D1) A lease counts monotonic time in which this leader ran without a gap; an election or a long gap starts all afresh (H7).
// (D2) A result is proposed whatever its verdict will be: its entry is the acknowledgement (H6f). It is taken once while it waits or is on
//      its way: of an attempt that still runs as far as is applied, copies are dropped. In a burst all slots have results that wait for
//      seconds, and nodes send again what waits for two: the copies took half of each entry, and freed slots that were free already.
// (D3) After an election each live session is asked what it holds once it has applied the leader's first entry: what it neither holds
//      nor has finished, of tokens given before that entry, was never started (H6c).
// (D4) Only beats heard by this leader make a session usable for new starts; a session that is silent keeps what it runs.
// (D5) What a node says counts for its own session only, results and what it holds: with sequence and token alone anybody could end the
//      work of others, or have it begin again. Whose an attempt is is known once its start is applied here: what is said before waits.
// (D6) Workers that are no members are spoken to through the member that they are attached to, their gate: where that is, is known from
//      their last beat.

import type { Command, HeldAttempt } from "../jobs/command.ts";
import { ResultCursor, ResultWriter, resultOutcome, withCause } from "../jobs/items.ts";
import type { State } from "../jobs/state.ts";
import { rowsBySession } from "../jobs/tables/sessionrows.ts";
import { sparseColumn } from "../base/sparse.ts";
import { orphansOf } from "../jobs/views/pods.ts";
import { limits } from "../limits.ts";
import { fitnessLimits } from "../limits/fitness.ts";
import { planAdoptions, strandedPods } from "./adoptions.ts";
import { attachRefusal } from "./attaching.ts";
import type { AttachMessage } from "./attaching.ts";
import { NodeFitness } from "./fitness.ts";
import type { LeaderMessage, Refused, WorkerMessage } from "./messages.ts";
import { runTimes } from "./runtimes.ts";
import { sessionEndText, type EndedSession } from "./session-ends.ts";
import { unconfirmedStarts } from "./unconfirmed.ts";
import { isUnreadable, unreadablePauseMs } from "./unreadable.ts";
import { restartPauseMs } from "../jobs/targets/rules.ts";
import { supports } from "../base/state-versions.ts";

/** What became of results beside verdicts, for as long as who made this lives. `refused`: by whose or which attempt they were of. */
export class ResultCounts {
  givenBack = 0;
  readonly refused = { other_session: 0, not_newest: 0 };
}

export interface DeskIo {
  /** `gate`: of a worker (D6). */
  send(node: string, message: LeaderMessage, gate?: string): void;
  readonly counts?: ResultCounts | undefined;
  /** A worker may not attach itself. */
  refuse?: ((worker: string, message: Refused, gate: string) => void) | undefined;
  /** When the next attempt is due, 0 for never; `waitMs` was asked for by what the attempt had to do with. */
  retryAt(slot: number, nowMs: number, waitMs: number): number;
  /** That time from now, as the log counts it; for what a node gave back. */
  later(waitMs: number): number;
  readonly alarm?: ((message: string) => void) | undefined;
  /** A wall clock was reported by a node (H13). */
  wallClock(node: string, wallMs: number, nowMs: number): void;
  /** A node reported the targets that it can't reach (H59). */
  unreachable?(node: string, report: Extract<WorkerMessage, { kind: "targets" }>, nowMs: number): void;
}

type Lease = {
  heardAtMs: number;
  beatAtMs: number;
  /** When its node last heard that it was renewed. */
  toldAtMs: number;
  gate?: string | undefined;
  isLeaving?: boolean;
  lightTypes?: readonly string[] | undefined;
  /** For how long its node had been silent when it expired. */
  expiredAfterMs?: number;
  /** Of a worker: the newest start that has reached it, until what is newer was taken back. */
  newest?: number | undefined;
};
type Lot = { readonly items: Uint8Array; readonly count: number };

/** A lot is smaller by far than what an entry may have of results. */
const LOT_MAX_BYTES = limits.entryResultsMaxBytes / 4;
/** The longest time between two ticks of an idle leader. */
const USUAL_GAP_MS = limits.heartbeatMs + limits.beatMs;
type Reconciliation = { readonly node: string; askedAtMs: number };

function newLease(nowMs: number): Lease {
  return { heardAtMs: nowMs, beatAtMs: Number.NEGATIVE_INFINITY, toldAtMs: Number.NEGATIVE_INFINITY };
}

function usableUntilMs({ beatAtMs, gate }: Lease): number {
  return beatAtMs + (gate === undefined ? limits.beatSilenceMs : limits.workerSilenceMs);
}

export class LeaderDesk {
  /** Whether a worker that is no member has sent results since the last ones were taken. */
  hasWorkerResults = false;
  /** Whether a parent waits for one of them. */
  hasChildResults = false;
  /** How long the shortest of the attempts ran whose results have come since then. */
  shortestRunMs = Number.POSITIVE_INFINITY;
  /** False on a stopping leader, which load balancers no longer let workers reach (H7). */
  expiresLeases = true;
  readonly fitness: NodeFitness;
  private readonly state: State;
  private readonly io: DeskIo;
  private readonly counts: ResultCounts;
  private readonly term: number;
  private readonly firstIndex: number;
  /** Newest token when the leader's first entry was applied: later starts are its own. */
  private readonly tokenAtStart: number;
  private readonly leases = new Map<number, Lease>();
  private readonly reconciling = new Map<number, Reconciliation>();
  /** What sessions had when the first of them answered: what they were given before the election is among it. */
  private given: ReadonlyMap<number, readonly number[]> | undefined;
  private commands: Command[] = [];
  /** Nodes with a join, and sessions with a loss, on their way into the log. */
  private readonly joining = new Set<string>();
  private readonly losing = new Set<number>();
  /** When this attachment of a worker was last given a session, which may have come too late: then it asks again. */
  private readonly attaching = new Map<string, { readonly connection: number; readonly atMs: number }>();
  /** Results in the order in which they came, in lots of which several make an entry. */
  private readonly packed: Lot[] = [];
  private packedCount = 0;
  private results = new ResultWriter(() => supports(this.state, "reasonCodes"));
  /** Of attempts whose start is not applied here yet, while this leader is behind (D5). */
  private early: { readonly from: string; readonly items: Uint8Array }[] = [];
  private earlyCount = 0;
  private lastTickMs: number;
  /** Lower bounds over all leases: when one stops being usable, and when it was last heard. */
  private allUsableUntilMs = Number.NEGATIVE_INFINITY;
  private allHeardAtMs = Number.NEGATIVE_INFINITY;
  private adoptedAtMs = Number.NEGATIVE_INFINITY;
  private isAdopting = false;
  /** By live row: the token whose result was taken (D2). Rows are used again, tokens are not. */
  private readonly taken: Float64Array;

  constructor(state: State, term: number, nowMs: number, io: DeskIo) {
    this.state = state;
    this.io = io;
    this.fitness = new NodeFitness(state, this);
    this.counts = io.counts ?? new ResultCounts();
    this.term = term;
    this.firstIndex = state.appliedIndex;
    this.tokenAtStart = state.tokenCounter;
    this.taken = sparseColumn<Float64Array>(Float64Array, state.live.token.length);
    this.lastTickMs = nowMs;
    for (const node of state.nodes.rows) {
      if (node.session === 0) continue;
      this.leases.set(node.session, newLease(nowMs));
      this.reconciling.set(node.session, { node: node.id, askedAtMs: Number.NEGATIVE_INFINITY });
    }
  }

  /** Whether new work may be given to a session now (D4). */
  usable(session: number, nowMs: number): boolean {
    const lease = this.leases.get(session);
    return lease !== undefined && nowMs < usableUntilMs(lease) && !this.losing.has(session);
  }

  /** Usually all sessions are usable, which spares each plan a look at every lease. */
  areAllUsable(nowMs: number): boolean {
    if (nowMs >= this.allUsableUntilMs) {
      this.allUsableUntilMs = Number.POSITIVE_INFINITY;
      for (const lease of this.leases.values()) this.allUsableUntilMs = Math.min(this.allUsableUntilMs, usableUntilMs(lease));
    }
    return nowMs < this.allUsableUntilMs && this.losing.size === 0;
  }

  gateOf(session: number): string | undefined {
    return this.leases.get(session)?.gate;
  }

  isQuiet(session: number, nowMs: number): boolean {
    return nowMs - (this.leases.get(session)?.heardAtMs ?? nowMs) >= limits.beatSilenceMs;
  }

  isOverdue(session: number, nowMs: number): boolean {
    const lease = this.leases.get(session);
    return lease?.gate !== undefined && nowMs - lease.heardAtMs >= fitnessLimits.workerOverdueMs;
  }

  lightTypesOf(session: number): readonly string[] | undefined {
    return this.leases.get(session)?.lightTypes;
  }

  /** Nodes that take nothing new, since they go. */
  get leaving(): readonly string[] {
    const sessions = [...this.leases].filter(([, { isLeaving }]) => isLeaving === true);
    return sessions.flatMap(([session]) => this.state.nodes.withSession(session)?.id ?? []);
  }

  /** Nodes that get no new work, although they haven't been declared lost yet (D4). */
  get silent(): readonly string[] {
    return this.state.nodes.rows.filter(({ session }) => session !== 0 && !this.usable(session, this.lastTickMs)).map(({ id }) => id);
  }

  tick(nowMs: number): void {
    if (this.earlyCount > 0) this.takeEarly(nowMs);
    if (nowMs - this.lastTickMs > USUAL_GAP_MS) this.excusePause(nowMs);
    this.lastTickMs = nowMs;
    if (this.expiresLeases) this.lookForSilent(nowMs);
    if (this.state.pods.rows.size > 0) this.adopt(nowMs);
    for (const [session, asked] of this.reconciling) {
      const { gate } = this.leases.get(session) ?? {};
      const isAway = gate === undefined && this.state.nodes.find(asked.node)?.worker !== undefined;
      if (isAway || nowMs - asked.askedAtMs < limits.reconcileResendMs) continue;
      asked.askedAtMs = nowMs;
      this.io.send(asked.node, { kind: "reconcile", term: this.term, session, index: this.firstIndex }, gate);
    }
  }

  /** An attempt whose result is on its way needs no worker. So no earlier worker's outcome is applied after an adoption (H31). */
  private adopt(nowMs: number): void {
    if (this.isAdopting || nowMs - this.adoptedAtMs < limits.adoptionLookMs) return;
    this.adoptedAtMs = nowMs;
    for (const slot of strandedPods(this.state, (session) => this.usable(session, nowMs))) this.takeBack(slot);
    const orphans = orphansOf(this.state).filter((slot) => this.taken[slot] !== this.state.live.token[slot]);
    const adoptions = planAdoptions(this.state, orphans, (session) => this.usable(session, nowMs));
    this.isAdopting = adoptions.length > 0;
    if (this.isAdopting) this.commands.push({ kind: "adopt", text: JSON.stringify(adoptions) });
  }

  /** If short pauses restarted the leases too, a leader on a busy machine would never give up on a dead node. */
  private excusePause(nowMs: number): void {
    const gapMs = nowMs - this.lastTickMs;
    const excusedMs = gapMs > limits.workerSilenceMs ? Number.POSITIVE_INFINITY : gapMs - USUAL_GAP_MS;
    for (const lease of this.leases.values()) lease.heardAtMs = Math.min(nowMs, lease.heardAtMs + excusedMs);
  }

  private lookForSilent(nowMs: number): void {
    if (nowMs - this.allHeardAtMs < limits.leaseLeaderMs) return;
    this.allHeardAtMs = nowMs;
    const newest = new Map<number, number>();
    for (const [session, lease] of this.leases) {
      this.allHeardAtMs = Math.min(this.allHeardAtMs, lease.heardAtMs);
      if (nowMs - lease.heardAtMs < limits.leaseLeaderMs || this.losing.has(session)) continue;
      if (nowMs - lease.heardAtMs >= (this.state.nodes.withSession(session)?.worker?.lostAfterMs ?? 0)) {
        lease.expiredAfterMs = nowMs - lease.heardAtMs;
        this.lose(session);
      } else if (lease.newest !== undefined) newest.set(session, lease.newest);
      // Once in a silence: it was given nothing since long before.
      lease.newest = undefined;
    }
    if (newest.size > 0) for (const slot of unconfirmedStarts(this.state, newest)) this.takeBack(slot);
  }

  /** Others are to start it: nobody there has, as far as is known. An attempt with a pod only loses its worker. */
  private takeBack(slot: number): void {
    const { live } = this.state;
    const token = live.token[slot] as number;
    if (this.taken[slot] !== token) this.addResult(live.sequence[slot] as number, token, resultOutcome.notStarted, 0, 0, 0, "");
  }

  private lose(session: number): void {
    this.losing.add(session);
    this.commands.push({ kind: "nodeLost", session });
  }

  /** `gate`: the member that passes it on, where `from` is a worker (D6). */
  receive(from: string, message: WorkerMessage, nowMs: number, gate?: string): void {
    if (message.kind === "join") return this.join(message);
    if (message.kind === "attach") return gate === undefined ? undefined : this.attach(message, nowMs, gate);
    if (message.kind === "beat") return this.beat(from, message, nowMs, gate);
    if (message.kind === "symptom") return this.fitness.reported(from, message, nowMs, gate);
    if (message.kind === "targets") return this.io.unreachable?.(from, message, nowMs);
    if (message.kind === "bye") return this.left(from, message.session);
    this.hasWorkerResults ||= message.kind === "results" && gate !== undefined;
    if (message.kind === "results") return this.takeResults(from, message.items, nowMs);
    const isAsked = this.reconciling.get(message.session)?.node === from; // (D5)
    if (isAsked && message.term === this.term) this.reconciled(message.session, message.held);
  }

  private join(message: Extract<WorkerMessage, { kind: "join" }>): void {
    const { node, incarnation, slots, tags, known, held } = message;
    const row = this.state.nodes.find(node);
    // It has a session of this incarnation that it has not applied yet.
    const ahead = row !== undefined && row.incarnation === incarnation && row.session > known;
    if (this.joining.has(node) || ahead) return;
    this.joining.add(node);
    this.commands.push({ kind: "nodeUp", node, incarnation, slots, tags, held });
  }

  private attach({ kind, known, ...message }: AttachMessage, nowMs: number, gate: string): void {
    const { node, connection, birth, turn } = message;
    const row = this.state.nodes.find(node);
    const asked = this.attaching.get(node);
    const isOnItsWay = asked?.connection === connection && nowMs - asked.atMs < limits.workerBeatMs;
    // Its gate does not know yet that the worker is elsewhere by now.
    const isOld = row?.worker?.birth === birth && turn < row.worker.turn;
    if (isOnItsWay || isOld || (row?.incarnation === connection && row.session > known)) return;
    const replaces = row?.session ?? 0;
    const refusal = attachRefusal(this.state, { kind, known, ...message }, nowMs - (this.leases.get(replaces)?.heardAtMs ?? nowMs));
    if (refusal !== undefined) return this.io.refuse?.(node, { kind: "refused", term: this.term, connection, ...refusal }, gate);
    this.attaching.set(node, { connection, atMs: nowMs });
    this.commands.push({ kind, ...message, replaces });
  }

  /** Its process ends now: what it leaves behind is for others. */
  private left(from: string, session: number): void {
    if (this.state.nodes.withSession(session)?.id === from && !this.losing.has(session)) this.lose(session);
  }

  private beat(from: string, message: Extract<WorkerMessage, { kind: "beat" }>, nowMs: number, gate?: string): void {
    const alive = this.state.nodes.withSession(message.session)?.id === from && !this.losing.has(message.session);
    const lease = this.leases.get(message.session);
    if (alive && lease) {
      lease.heardAtMs = nowMs;
      lease.beatAtMs = message.leaving ? Number.NEGATIVE_INFINITY : nowMs;
      this.fitness.heard(message.session, lease.gate !== gate);
      lease.gate = gate;
      this.allUsableUntilMs = Math.min(this.allUsableUntilMs, usableUntilMs(lease));
      lease.isLeaving = message.leaving;
      lease.newest = message.newest;
      lease.lightTypes = message.lightTypes;
    }
    if (gate === undefined) this.io.wallClock(from, message.wallMs, nowMs);
    // A lease lasts many beats: an answer to each would wake nodes that rest for nothing.
    if (alive && lease && gate === undefined && nowMs - lease.toldAtMs < limits.leaseToldMs) return;
    if (lease) lease.toldAtMs = nowMs;
    this.io.send(from, { kind: "beat_reply", term: this.term, session: message.session, sentAtMs: message.sentAtMs, alive }, gate);
  }

  private takeResults(from: string, items: Uint8Array, nowMs: number): void {
    const { live, nodes } = this.state;
    const ownSession = nodes.find(from)?.session;
    // Nodes send again what no entry has: more than this is only copies of what waits already.
    if (this.resultsWaiting >= limits.resultsWaitingMax) return;
    const item = new ResultCursor(items);
    let early: ResultWriter | undefined;
    while (item.next()) {
      if (item.text.length > limits.resultMaxBytes && this.bytesWaiting() >= limits.resultsWaitingMaxBytes) continue;
      if (item.token > this.state.tokenCounter) {
        (early ??= new ResultWriter(() => true)).copy(item, item.startAtMs, item.endAtMs);
        continue;
      }
      const slot = live.find(item.sequence);
      const runs = slot !== 0 && live.token[slot] === item.token;
      const session = live.session[slot] as number;
      if (runs && session !== ownSession && nodes.withSession(session) !== undefined) {
        this.counts.refused.other_session++; // (D5)
        continue;
      }
      const isPod = runs && this.state.pods.of(item.sequence) !== undefined;
      if (isPod && session === 0) continue;
      if (runs && this.taken[slot] === item.token) continue;
      if (runs) this.taken[slot] = item.token;
      else this.counts.refused.not_newest++;
      // The attempt may outlive this result, and then has another.
      if (isPod && item.outcome === resultOutcome.notStarted && item.retryAtMs <= item.endAtMs) this.taken[slot] = 0;
      if (runs) this.fitness.ended(slot, item.outcome, nowMs);
      this.hasChildResults ||= runs && this.state.ties.has(live.job[slot] as number, "parent");
      if (runs && isUnreadable(item)) {
        const pauseMs = unreadablePauseMs(this.state, slot);
        if (pauseMs === undefined) item.outcome = resultOutcome.gaveUp;
        item.retryAtMs = pauseMs === undefined ? 0 : item.endAtMs + pauseMs;
      }
      const isUnsent = item.outcome === resultOutcome.unsent;
      const isDown = runs && item.outcome === resultOutcome.failed && item.cause === "unavailable";
      const failed = item.outcome === resultOutcome.failed || item.outcome === resultOutcome.timeout || isUnsent;
      // A distance: both instants are of the node's clock, which may be another time than the leader's.
      const waitMs = item.retryAtMs === 0 ? 0 : item.retryAtMs - item.endAtMs;
      const isGivenBack = item.outcome === resultOutcome.notStarted && waitMs > 0;
      if (runs && isGivenBack) this.counts.givenBack++;
      const laterMs = isGivenBack ? this.io.later(waitMs) : 0;
      const pauseMs = isDown && waitMs <= 0 ? restartPauseMs(this.state, slot) : waitMs;
      const retryAtMs = (runs && failed ? this.io.retryAt(slot, nowMs, pauseMs) : 0) || laterMs;
      const { startAtMs, endAtMs } = runs ? runTimes(item, live.startedAtMs[slot] as number) : item;
      this.shortestRunMs = Math.min(this.shortestRunMs, startAtMs === 0 ? 0 : endAtMs - startAtMs);
      if (runs && item.isNamed) {
        this.results.copy(item, startAtMs, endAtMs);
        this.packIfFull();
        continue;
      }
      const outcome = item.outcome === resultOutcome.gaveUp ? resultOutcome.failed : item.outcome;
      this.addResult(item.sequence, item.token, withCause(outcome, item.cause), startAtMs, endAtMs, retryAtMs, item.text);
    }
    if (early !== undefined) this.keepEarly(from, early);
  }

  private bytesWaiting(): number {
    return [...this.packed, ...this.early].reduce((sum, { items }) => sum + items.length, 0);
  }

  /** No more than can have started meanwhile: the rest is sent again. */
  private keepEarly(from: string, early: ResultWriter): void {
    if (this.earlyCount + early.count > limits.entriesInFlightMax * limits.entryItemsMax) return;
    this.earlyCount += early.count;
    this.early.push({ from, items: early.take() });
  }

  private takeEarly(nowMs: number): void {
    const { early } = this;
    this.early = [];
    this.earlyCount = 0;
    for (const { from, items } of early) this.takeResults(from, items, nowMs);
  }

  private reconciled(session: number, held: readonly HeldAttempt[]): void {
    this.reconciling.delete(session);
    const answered = new Set(held.map((attempt) => attempt.token));
    const { live } = this.state;
    this.given ??= rowsBySession(live);
    const slots = this.given.get(session) ?? [];
    if (this.reconciling.size === 0) this.given = undefined;
    for (const slot of slots) {
      const token = live.token[slot] as number;
      if (live.session[slot] !== session || token > this.tokenAtStart || answered.has(token) || !this.state.occupies(slot)) continue;
      this.addResult(live.sequence[slot] as number, token, resultOutcome.notStarted, 0, 0, 0, "");
    }
  }

  private addResult(
    sequence: number,
    token: number,
    outcome: number,
    startAtMs: number,
    endAtMs: number,
    retryAtMs: number,
    text: string,
  ): void {
    this.results.add(sequence, token, outcome, startAtMs, endAtMs, retryAtMs, text);
    this.packIfFull();
  }

  private packIfFull(): void {
    if (this.results.count >= limits.entryItemsMin || this.results.bytes >= LOT_MAX_BYTES) this.pack();
  }

  private pack(): void {
    const { count } = this.results;
    if (count === 0) return;
    this.packed.push({ items: this.results.take(), count });
    this.packedCount += count;
  }

  sessionOpened(node: string, session: number, nowMs: number): void {
    this.joining.delete(node);
    this.attaching.delete(node);
    this.leases.set(session, newLease(nowMs));
    this.allUsableUntilMs = Number.NEGATIVE_INFINITY;
  }

  sessionClosed(session: number, ended?: EndedSession): void {
    const message = ended && sessionEndText(ended, this.leases.get(session)?.expiredAfterMs, this.losing.has(session));
    if (message !== undefined) this.io.alarm?.(message);
    this.leases.delete(session);
    this.fitness.sessionClosed(session);
    this.losing.delete(session);
    this.reconciling.delete(session);
  }

  /** A command of the leader itself, for the next entry. */
  add(command: Command): void {
    this.commands.push(command);
  }

  /** A join or loss that was proposed will not be applied by this proposal: it may be asked for again. */
  commandLost(command: Command): void {
    if (command.kind === "nodeUp") this.joining.delete(command.node);
    if (command.kind === "adopt") this.isAdopting = false;
    if (command.kind === "nodeLost") this.losing.delete(command.session);
  }

  get resultsWaiting(): number {
    return this.packedCount + this.results.count;
  }

  get waiting(): number {
    return this.resultsWaiting + this.commands.length;
  }

  takeCommands(): Command[] {
    const commands = this.commands;
    this.commands = [];
    return commands;
  }

  /** The oldest results: about `most` of them, in whole lots, and no more than fit into an entry. */
  takeResultItems(most: number): Uint8Array | undefined {
    this.hasWorkerResults = this.hasChildResults = false;
    this.shortestRunMs = Number.POSITIVE_INFINITY;
    this.pack();
    let [lots, count, bytes] = [0, 0, 0];
    for (const lot of this.packed) {
      if (lots > 0 && (count + lot.count > most || bytes + lot.items.length > limits.entryResultsMaxBytes)) break;
      lots++;
      count += lot.count;
      bytes += lot.items.length;
    }
    this.packedCount -= count;
    const taken = this.packed.splice(0, lots);
    return taken.length < 2 ? taken[0]?.items : joined(taken, bytes);
  }

  /** The log did not take them now: the first to go into the next entry. Nobody would send some of them again. */
  putBack(commands: readonly Command[], results: Uint8Array | undefined): void {
    this.commands.unshift(...commands);
    if (!results) return;
    const item = new ResultCursor(results);
    let count = 0;
    while (item.next()) count++;
    this.packed.unshift({ items: results, count });
    this.packedCount += count;
  }
}

function joined(lots: readonly Lot[], bytes: number): Uint8Array {
  const items = new Uint8Array(bytes);
  let at = 0;
  for (const lot of lots) {
    items.set(lot.items, at);
    at += lot.items.length;
  }
  return items;
}
