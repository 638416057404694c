// Decides what a due job at the front of its line becomes: a start, a queued run, or a record of missed or skipped times. The labels are
// those of planner.ts.

import { isFull, isOnHold } from "../jobs/apply/admission.ts";
import { readyNodeOf, servedOnNodeSince } from "../jobs/every-node/rules.ts";
import type { State } from "../jobs/state.ts";
import { isBounded, type ShardClass } from "../jobs/tables/classes.ts";
import { liveState } from "../jobs/tables/livetable.ts";
import { isUnsure } from "../jobs/unsure.ts";
import { limits } from "../limits.ts";
import type { Claims } from "./lines/claims.ts";
import { hasWaitedForLimit, type Flow, type RunLine } from "./lines/line.ts";
import { fireNewest, isMisfire, misfireItems, servedSince, skipOverlapping, staysDue, unsureItem } from "./schedules/misfire.ts";
import type { Pools } from "./placement/pools.ts";
import type { ScheduleBook } from "./schedulebook.ts";
import type { SkipAwareWriter } from "./schedules/skips.ts";
import type { Targets } from "./targets.ts";
import type { ClassSpec } from "../definition/spec.ts";
import { hasNoNode, needsOfNode, pausesWithoutNode } from "../jobs/schedules/breaks.ts";
import { skipsNext } from "./schedules/series.ts";

/** The parts of the planner that this uses. */
type Planning = {
  readonly pools: Pools;
  readonly targets: Targets;
  readonly claims: Claims;
  readonly nodeBreaks: NodeBreaks;
  readonly usable: (session: number) => boolean;
  /** (P6) On the clock of the entries; Infinity: all is judged by now. */
  lookedAfterSinceMs(withinMs: number): number;
  isDraining(): boolean;
  waitsForOwn(line: RunLine): boolean;
  place(line: RunLine): number;
  park(line: RunLine): 0;
  note(item: number, seen: number): void;
  queued(flow: Flow): void;
};

export class DueJobs {
  private readonly state: State;
  private readonly book: ScheduleBook;
  private readonly writer: SkipAwareWriter;
  private readonly planner: Planning;

  constructor(state: State, book: ScheduleBook, writer: SkipAwareWriter, planner: Planning) {
    this.state = state;
    this.book = book;
    this.writer = writer;
    this.planner = planner;
  }

  /** Returns how many items were written: 0 when the job must wait. */
  planJob(line: RunLine, job: number, nowMs: number): number {
    const { state, book, writer } = this;
    const { spec } = line.shared;
    const dueMs = state.jobs.dueAtMs[job] as number;
    if (staysDue(state, job)) return this.planner.park(line);
    if (isUnsure(state, job)) {
      unsureItem(state, book, writer, job, dueMs);
      this.planner.note(job, dueMs);
      return 1;
    }
    if (writer.isSkipped(job, dueMs)) {
      writer.skip(job, dueMs);
      this.planner.note(job, dueMs);
      return 1;
    }
    if (spec.everyNode && waitsForNode(state, job, this.planner.usable)) return this.planner.park(line);
    const judgedAtMs = Math.min(nowMs, this.servedSinceMs(line.shared, job));
    const isCaughtUp = dueMs <= judgedAtMs;
    if (this.planner.waitsForOwn(line)) return this.waitForJob(line, job, dueMs, spec.overlap === "cancel_running" && !isCaughtUp, nowMs);
    // With slots free, it waits only for those ahead to be queued. If it were queued too, later runs would overtake it (P4).
    if (this.planner.pools.free > 0 && line.flow.isBehindQueueing) return 0;
    let written = 0;
    if (isMisfire(state, job, dueMs, judgedAtMs, spec)) {
      if (line.flow.share.isFair && spec.misfire.policy !== "skip" && !this.planner.pools.hasRoomFor(line.needs)) return 0;
      const fire = (atMs: number, nextMs: number): void => this.fire(line, job, atMs, nextMs, this.placeOrQueue(line), isCaughtUp);
      written = misfireItems(book, writer, job, dueMs, judgedAtMs, spec, fire);
    } else written = this.planDue(line, job, dueMs, nowMs, isCaughtUp);
    if (written > 0) this.planner.note(job, dueMs);
    return written;
  }

  /** Records the due times that are too late to start. After a break, it also records those that the misfire policy drops (H62). */
  expire(job: number, nowMs: number): void {
    const { state, book } = this;
    const { dueAtMs } = state.jobs;
    const [shared, dueMs] = [state.classOf(job), dueAtMs[job] as number];
    const { misfire, expiresMs = 0 } = shared.spec;
    if (this.writer.isSkipped(job, dueMs)) return this.writer.skip(job, dueMs);
    const servedMs = this.servedSinceMs(shared, job);
    const runsNewest = misfire.policy.startsWith("fire_once") && servedMs <= nowMs && isMisfire(state, job, dueMs, servedMs, shared.spec);
    const droppedMs = runsNewest && dueMs <= servedMs ? book.missed(job, dueMs, servedMs).beforeLastMs : 0;
    this.writer.unrun("expired", job, dueMs, book.missed(job, dueMs, Math.max(droppedMs, nowMs - expiresMs - 1)));
  }

  /**
   * The job is full. Where it says so, its oldest execution is asked to stop, once, if a due time came since it started. Who waits
   * longer for a slot than for its next due time would never run else.
   */
  private waitForJob(line: RunLine, job: number, dueMs: number, stops: boolean, nowMs: number): number {
    const { jobs, live } = this.state;
    let oldest = jobs.liveHead[job] as number;
    while (stops && live.nextOfJob[oldest] !== 0) oldest = live.nextOfJob[oldest] as number;
    const startedAtMs = live.startedAtMs[oldest] as number;
    if (live.isReplaced(oldest) || isOnHold(this.state, job)) return this.planner.park(line);
    const isOvertaken = stops && startedAtMs !== 0 && this.book.missed(job, dueMs, nowMs).lastMs > startedAtMs;
    if (!isOvertaken || live.state[oldest] === liveState.cancelling) return this.planner.park(line);
    this.writer.yield(job, jobs.generation[job] as number, jobs.revision[job] as number, dueMs);
    this.planner.note(job, dueMs);
    return 1;
  }

  private planDue(line: RunLine, job: number, dueMs: number, nowMs: number, isCaughtUp: boolean): number {
    const { state, book } = this;
    const { overlap } = line.shared.spec;
    const session = this.planner.place(line);
    const isFullSkip = overlap === "skip" && !isCaughtUp && isFull(state, job, line.shared.spec);
    const mayWait = session === 0 && !isFullSkip && !this.planner.targets.isHeldBack;
    if (mayWait && (!this.isToQueue(line, nowMs - dueMs) || this.planner.claims.isOvertaken(line))) return 0;
    if (session === 0 && !isFullSkip) this.countQueueing(line);
    const isNewest = !isCaughtUp && (overlap === "queue" || overlap === "cancel_running");
    const passed = isNewest ? book.missed(job, dueMs, nowMs) : undefined;
    if (passed === undefined || passed.count === 1) {
      this.fire(line, job, dueMs, book.next(job, dueMs), session, isCaughtUp);
      return isCaughtUp || !hasWaitedForLimit(line, dueMs) ? 1 : 1 + skipOverlapping(state, book, this.writer, job, dueMs, nowMs);
    }
    const fire = (atMs: number, nextMs: number): void => this.fire(line, job, atMs, nextMs, session, isCaughtUp);
    return fireNewest(book, this.writer, "passed", job, dueMs, passed, fire);
  }

  /**
   * Without a slot a due time waits in the wheel, which costs nothing: a burst of a million is not a million rows. The first of them become
   * queued executions after a while, to be seen. Not while slots come free by the hundred: that would only cost time and their order.
   * Nor in a fair queue, where a key whose run is on its way to be queued would miss its turn.
   */
  isToQueue({ flow }: RunLine, lateMs: number): boolean {
    if (flow.share.isFair || (this.planner.isDraining() && this.planner.pools.free <= 0)) return false;
    return lateMs >= limits.queueAfterMs && (this.state.live.counts[liveState.queued] as number) < limits.queuedEarlyMax;
  }

  private placeOrQueue(line: RunLine): number {
    const session = this.planner.place(line);
    if (session === 0) this.countQueueing(line);
    return session;
  }

  /** (P4) Who waits for other nodes than there are holds nobody up. */
  private countQueueing(line: RunLine): void {
    if (this.planner.pools.free > 0) return;
    const of = line.flow;
    of.share.queueing[of.priority] = (of.share.queueing[of.priority] as number) + 1;
    this.planner.queued(of);
  }

  /** What is caught up waits for its turn; what is due now is skipped where the job says so. */
  private fire({ shared }: RunLine, job: number, dueMs: number, nextMs: number, session: number, isCaughtUp: boolean): void {
    const { jobs } = this.state;
    const generation = jobs.generation[job] as number;
    const revision = jobs.revision[job] as number;
    if (isCaughtUp && isBounded(shared)) this.writer.turn(job, generation, revision, dueMs, nextMs, session);
    else this.writer.due(job, generation, revision, dueMs, nextMs, session);
  }

  /** Who paused a queue, or all of them, looked after none of its due times. */
  servedSinceMs(shared: ShardClass, job: number): number {
    const { spec } = shared;
    const sinceMs = servedSince(this.state, job, this.planner.lookedAfterSinceMs(spec.misfire.withinMs));
    return spec.everyNode ? servedOnNodeSince(this.state, job, sinceMs) : Math.max(sinceMs, this.planner.nodeBreaks.servedSinceMs(spec));
  }
}

// While no node can run a job, that job is in a break (H9): it gets no runs, and its misfire policy decides once a node is back.
// This goes by the sessions in the state, and not by which nodes the leader has heard from, so an election is no break.

/** `endMs` is when the last long absence ended. A short one counts only for jobs whose `misfire.within` is shorter still. */
type Absences = {
  readonly spec: ClassSpec;
  beganAtMs: number | undefined;
  endMs: number;
  short: { readonly endMs: number; readonly lengthMs: number } | undefined;
};

export class NodeBreaks {
  private readonly state: State;
  private readonly pools: Pick<Pools, "suited" | "version">;
  private poolsVersion = 0;
  /** Jobs that need the same of a node wait in one flow, and the planner sees only the first of them. So they share their absences. */
  private readonly byNeeds = new Map<string, Absences>();
  private readonly names = new WeakMap<ClassSpec, string>();
  /** A leader can't tell how long a node had been away before its first plan. */
  private firstPlanAtMs: number | undefined;
  private nowMs = 0;
  private away = new WeakMap<ClassSpec, boolean>();

  constructor(state: State, pools: Pick<Pools, "suited" | "version">) {
    this.state = state;
    this.pools = pools;
  }

  /** Called at the start of each plan, once the pools are up to date. */
  begin(nowMs: number): void {
    this.firstPlanAtMs ??= nowMs;
    this.nowMs = nowMs;
    this.away = new WeakMap();
    if (this.poolsVersion === this.pools.version) return;
    this.poolsVersion = this.pools.version;
    // The jobs that were due may be gone. The break would then last until the next one is due, and count that as missed.
    for (const { spec, beganAtMs } of this.byNeeds.values()) {
      if (beganAtMs !== undefined && this.pools.suited(spec).length > 0) this.noteServed(spec);
    }
  }

  /** Notes whether a node can run this due job, and returns whether the job must stay due because none can. */
  holdsBack(job: number): boolean {
    const { jobs } = this.state;
    const { spec } = this.state.classOf(job);
    // A copy has breaks of its own (H26).
    if (spec.everyNode === true) return false;
    if (!this.isAway(spec)) return this.noteServed(spec);
    const absences = this.absencesOf(spec) ?? this.add(spec);
    const dueMs = jobs.dueAtMs[job] as number;
    absences.beganAtMs ??= dueMs < (this.firstPlanAtMs ?? 0) ? dueMs : this.nowMs;
    const getsOnlyRecord = isUnsure(this.state, job) || skipsNext(this.state, job);
    return !getsOnlyRecord && pausesWithoutNode(this.state, job);
  }

  /** When the job's last break ended, or 0 if it had none. During a break, this is Infinity. */
  servedSinceMs(spec: ClassSpec): number {
    const absences = this.absencesOf(spec);
    if (absences === undefined) return 0;
    if (absences.beganAtMs !== undefined && this.isAway(spec)) return Number.POSITIVE_INFINITY;
    this.noteServed(spec);
    const { endMs, short } = absences;
    return short !== undefined && short.lengthMs > spec.misfire.withinMs ? short.endMs : endMs;
  }

  private isAway(spec: ClassSpec): boolean {
    if (this.pools.suited(spec).length > 0) return false;
    const isAway = this.away.get(spec) ?? hasNoNode(this.state, spec);
    this.away.set(spec, isAway);
    return isAway;
  }

  private noteServed(spec: ClassSpec): false {
    const absences = this.absencesOf(spec);
    if (absences?.beganAtMs === undefined) return false;
    const { nowMs: endMs } = this;
    const lengthMs = endMs - absences.beganAtMs;
    absences.beganAtMs = undefined;
    if (lengthMs > limits.servedGapMs) Object.assign(absences, { endMs, short: undefined });
    else if (lengthMs > limits.servedGapMinMs) absences.short = { endMs, lengthMs };
    return false;
  }

  private absencesOf(spec: ClassSpec): Absences | undefined {
    return this.byNeeds.size === 0 ? undefined : this.byNeeds.get(this.nameOf(spec));
  }

  /** The oldest makes way, because its jobs have long caught up, or are noted again in the next plan. */
  private add(spec: ClassSpec): Absences {
    const absences: Absences = { spec, beganAtMs: undefined, endMs: 0, short: undefined };
    const [oldest = ""] = this.byNeeds.keys();
    if (this.byNeeds.size >= limits.classesWithKeysMax) this.byNeeds.delete(oldest);
    this.byNeeds.set(this.nameOf(spec), absences);
    return absences;
  }

  private nameOf(spec: ClassSpec): string {
    const name = this.names.get(spec) ?? needsOfNode(spec);
    this.names.set(spec, name);
    return name;
  }
}

/** A copy stays due while its own node is away (H26). */
function waitsForNode(state: State, copy: number, isUsable: (session: number) => boolean): boolean {
  const node = readyNodeOf(state, copy);
  return node === undefined || !isUsable(node.session);
}
