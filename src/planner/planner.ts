// Owns: the leader's decisions about what is due: which due times become executions, which executions start, and where. Reads the
// state and the wheel's due lists, returns packed items for the next entry. What the items do is decided again by apply (src/jobs).
// (P1) Nothing is taken out of the wheel here: an item that was proposed is remembered as in flight until its entry is applied or
//      lost, and takes its place again if it is still due (H3).
// (P2) What was proposed and not yet applied counts as taken: free slots are those of the rows less those in flight (H1e). A slot is free
//      again for the entry that holds the result of what had it, and for those behind: apply comes to the result first.
// (P3) All memory here is the leader's: made at election, dropped at step-down.
// (P4) Who is next is told by lines and shares (lines.ts, shares.ts). What was proposed to be queued, since no slot at all was free, stands
//      nowhere until it is applied: no due time of its queue, at its priority or a lower one, starts before.
// (P5) What many wait for in vain is asked for once in a plan, however many they are: none starves behind them (gates.ts).
// (P6) Whether a due time was missed is judged by the moment from which on somebody has looked after due times without a break: what waited
//      since then waited for a slot or its turn, which is no misfire (H9), and may wait in the wheel for as long as it takes. To queue it
//      before it counted as missed took three quarters of the throughput of a cluster that had more to do than it could.
// (P7) When there is no slot left a plan is over. What needs none, since it was missed or is to be queued, is asked for all the time, but
//      not in each plan: with a thousand queues that wait, most of the leader's time would go there.

import { isFull, isOnHold, runsMost, sharedObstacle, awaitsReplaced, runAhead } from "../jobs/apply/admission.ts";
import type { Obstacle } from "../jobs/apply/admission.ts";
import { ResultCursor } from "../jobs/items.ts";
import { pauseOf, relaxQueue } from "../jobs/tables/classes.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import { lane } from "../jobs/state.ts";
import type { State } from "../jobs/state.ts";
import { countedAttempts } from "../jobs/workflows/rules.ts";
import { spareSlotsInUse } from "../jobs/alerts/spare-slots.ts";
import { isSuspect } from "../jobs/suspects.ts";
import type { Waits } from "../jobs/views.ts";
import { sparseColumn } from "../base/sparse.ts";
import { limits } from "../limits.ts";
import { Claims } from "./lines/claims.ts";
import { Deadlines } from "./deadlines.ts";
import { Intake, type DueLists } from "./lines/intake.ts";
import { KeyOrder } from "./lines/key-order.ts";
import { jobOf } from "./lines/line-index.ts";
import { Lines } from "./lines/lines.ts";
import type { Flow, RunLine } from "./lines/line.ts";
import { staysDue } from "./schedules/misfire.ts";
import { DueJobs, NodeBreaks } from "./due-jobs.ts";
import type { Planned } from "./planned.ts";
import { Pools } from "./placement/pools.ts";
import { Reserved } from "./placement/reserved.ts";
import { releasedBy } from "./unblocked.ts";
import type { ScheduleBook } from "./schedulebook.ts";
import { earliestTurnsIn } from "./lines/turns.ts";
import { waitsIn, type WaitsQuery } from "./lines/waits.ts";
import { SkipAwareWriter } from "./schedules/skips.ts";
import { takeSlot } from "./placement/spare-slots.ts";
import { Suspects } from "./placement/suspects.ts";
import { ALL_TARGETS, SlowTargets } from "./placement/slow-targets.ts";
import { Targets } from "./targets.ts";
import { isUnanswered, unansweredAt } from "../jobs/targets/unanswered.ts";
import { planLimits } from "../limits/planning.ts";
import { fitnessLimits } from "../limits/fitness.ts";
import { holdForNode, holdForQueue, holdForRoom, type Gates } from "./lines/gates.ts";
import { LateRuns } from "./schedules/late-runs.ts";
import type { Slice } from "./slice.ts";
import { searches } from "../schedule/steps.ts";
import { Withheld } from "./lines/withheld.ts";

export type { DueLists, Planned };

const READS_OF_FLOOD = 12_000;
const STARTS_OF_DRAIN = 256;
/** Starting a run is about as much work as this many steps of a search. */
const STEPS_OF_START = 100;

export class Planner {
  private readonly state: State;
  private readonly due: DueLists;
  private readonly dueJobs: DueJobs;
  private readonly usable: (session: number) => boolean;
  private readonly lines: Lines;
  private readonly order: KeyOrder;
  private readonly suspects: Suspects;
  /** 1: proposed; 2: proposed, and read again since then: it was armed anew, perhaps for another time (P1). */
  private readonly inFlight: Uint8Array;
  /** (P2) */
  private readonly reserved = new Reserved();
  readonly pools = new Pools(this.reserved);
  readonly nodeBreaks: NodeBreaks;
  private readonly claims: Claims;
  readonly deadlines: Deadlines;
  readonly targets: Targets;
  readonly withheld: Withheld;
  /** The run in question: its line, and since when it has waited. */
  private asking: RunLine | undefined;
  private sinceMs = 0;
  /** Whether somebody found no free slot in the last plan. */
  private isOut = false;
  /** Whether the last plan used up its scans and planned nothing. Polling would bring back what it has parked (H46g). */
  private isParking = false;
  private readonly intake: Intake;
  readonly lateRuns: LateRuns;
  /** Whether the lines lack some runs that could start. Until they have them, a fair queue can't tell whose turn it is (H36). */
  isReading = false;
  private nowMs = 0;
  /** Whether the last plan used up its scans. */
  private isCutShort = false;
  private readonly gates: Gates;
  /** When a plan last started many, and whether that was a moment ago. */
  private drainedAtMs = Number.NEGATIVE_INFINITY;
  private isDraining = false;
  private lookedAgainAtMs = Number.NEGATIVE_INFINITY;
  /** Whether also those are asked for who can become something without a slot, though there is none (P7). */
  private asksAll = false;
  private readonly writer: SkipAwareWriter;
  private readonly slice: Slice;
  private items: number[] = [];
  private seen: number[] = [];
  private taken: number[] = [];
  private takenBy: RunLine[] = [];
  private freed: number[] = [];
  private ended: number[] = [];
  private toQueue: Flow[] = [];

  constructor(
    state: State,
    due: DueLists,
    book: ScheduleBook,
    electedAtMs: number,
    usable: (session: number) => boolean,
    random: () => number,
    servedSinceMs: (withinMs: number) => number = () => Number.POSITIVE_INFINITY,
  ) {
    this.state = state;
    this.due = due;
    this.writer = new SkipAwareWriter(state, book);
    this.slice = book.slice;
    this.usable = usable;
    this.targets = new Targets(state, usable, electedAtMs, new SlowTargets(state, this.reserved, (item) => this.inFlight[item] !== 0));
    this.nodeBreaks = new NodeBreaks(state, this.pools);
    this.lines = new Lines(state, (item) => due.isDue(item));
    const { lines } = this;
    this.withheld = new Withheld(state, lines, (item) => due.isDue(item) && this.inFlight[item] === 0);
    this.order = new KeyOrder(state, lines, this.pools, this.withheld);
    this.gates = lines.shares.gates;
    const heads = { head: lines.head.bind(lines), turnOf: lines.turnOf.bind(lines), waitingSinceMs: this.headSinceMs.bind(this) };
    this.claims = new Claims(state, { ...heads, wake: (flow) => this.gates.wake(flow) }, this.pools, this.reserved);
    const items = { due, isProposed: this.isProposed.bind(this), note: this.note.bind(this) };
    this.deadlines = new Deadlines(state, items, electedAtMs, random);
    this.dueJobs = new DueJobs(state, book, this.writer, {
      pools: this.pools, targets: this.targets, claims: this.claims, nodeBreaks: this.nodeBreaks, usable, note: items.note,
      lookedAfterSinceMs: servedSinceMs,
      isDraining: () => this.isDraining,
      waitsForOwn: (line) => this.waitsForOwn(line),
      place: (line) => this.place(line),
      park: (line) => this.park(line),
      queued: (flow) => this.toQueue.push(flow),
    });
    this.inFlight = sparseColumn<Uint8Array>(Uint8Array, state.memory.items);
    this.suspects = new Suspects(state, (slot) => this.inFlight[state.itemOfLive(slot)] !== 0);
    this.lateRuns = new LateRuns(state, (item) => due.isDue(item));
    this.intake = new Intake(due, (item) => this.take(item), (item) => state.jobs.prefetch(jobOf(state, item)));
  }

  /** Returns how many lines were made for the item. */
  private take(item: number): number {
    const { linesMade } = this.lines.shares;
    this.lateRuns.watch(item);
    if (this.isProposed(item)) this.order.readAgain(item);
    else this.lines.enter(item);
    return this.lines.shares.linesMade - linesMade;
  }

  /**
   * Plans up to `budget` items for an entry whose clock is `nowMs` and which begins with `results`; undefined when there is nothing to do.
   */
  plan(nowMs: number, monotonicMs: number, budget: number, results?: Uint8Array): Planned | undefined {
    const { rows } = this.state.nodes;
    this.reserved.spareInUse = spareSlotsInUse(this.state);
    this.reserved.unanswered = unansweredAt(this.state, nowMs);
    this.targets.begin(nowMs, results);
    const up = rows.filter(({ session, halt }) => session !== 0 && halt === undefined);
    const usable = up.filter(({ session }) => this.usable(session));
    this.pools.begin(usable, usable.length === up.length ? [] : up.filter(({ session }) => !this.usable(session)));
    this.nodeBreaks.begin(nowMs);
    if (results && (this.lines.hasParked || this.pools.free < budget)) this.freeBy(results, nowMs);
    this.slice.begin();
    if (monotonicMs - this.lookedAgainAtMs >= limits.rereadMs) this.writer.skipWaiting(nowMs);
    const hasOpenedAll = this.lines.begin((this.nowMs = nowMs));
    this.lines.shares.begin(nowMs, this.lookAgain(monotonicMs) ? limits.parkedLooksMax : 0);
    const read = this.intake.read(budget);
    this.withheld.begin();
    this.isReading = !hasOpenedAll || !this.intake.isComplete || this.withheld.isReturning;
    // Few start while a flood is read, so that the processors are free for that.
    const most = read >= READS_OF_FLOOD ? Math.min(budget, limits.entryItemsMin) : budget;
    this.isDraining = monotonicMs - this.drainedAtMs < limits.rereadMs;
    this.claims.begin(nowMs);
    this.suspects.begin();
    const expired = this.lateRuns.plan(nowMs, this.expire, (count) => count >= most / 2 || (count > 0 && this.slice.isOver));
    const left = this.deadlines.plan(nowMs, monotonicMs, most - expired);
    this.serve(nowMs, results && this.state.links.count > 0 ? left - this.startReleased(results, nowMs, left) : left);
    this.isReading ||= this.lines.isSplitting;
    if (this.taken.length >= STARTS_OF_DRAIN) this.drainedAtMs = monotonicMs;
    return this.finish();
  }

  private readonly expire = (item: number): void => {
    const { live } = this.state;
    const slot = this.state.liveOfItem(item);
    if (slot === 0) this.dueJobs.expire(item, this.nowMs);
    else this.writer.expire(slot, live.sequence[slot] as number, live.attempt[slot] as number);
  };

  waits(nowMs: number, query: WaitsQuery = {}): Waits {
    return waitsIn(this.state, this.lines, nowMs, query);
  }

  /** Whether a budget ended the last plan, so that the next may find more to do at once. */
  get isBehind(): boolean {
    if (this.targets.isBehind) return true;
    return this.isReading || this.isCutShort || this.gates.isBehind || this.withheld.isBehind || this.lateRuns.nextAtMs <= this.nowMs;
  }

  /** Whether the plan starts every run that is due. With a key, a start that apply refuses must still keep its place (H29). */
  startsAllDue({ count, items, lines }: Planned): boolean {
    return lines.length === count && this.intake.isAll(items) && lines.every(({ key }) => key === undefined);
  }

  get queueOpensAtMs(): number {
    return this.gates.opensAtMs;
  }

  /** When the rate of a waiting key next allows a start. */
  get keyOpensAtMs(): number {
    return this.lines.opensAtMs;
  }

  earliestTurns(): ReadonlyMap<number, number> | undefined {
    if (!this.due.hasDue) return new Map();
    if (this.isReading || this.nowMs === 0) return undefined;
    return earliestTurnsIn(this.lines.all, (line) => this.pools.suited(line.needs).length > 0);
  }

  /** An entry's items are applied or will never be: what is still due of them is found again (P1). */
  settled(planned: Planned): void {
    const { items, seen, sessions, freed, lines, queueing, ended } = planned;
    for (const [i, line] of lines.entries()) this.reserved.start(sessions[i] as number, line, -1);
    for (const line of lines) this.lines.settled(line);
    for (const { shared } of lines) relaxQueue(shared);
    for (const session of freed) this.reserved.slot(session, 1);
    for (const { share, priority } of queueing) share.queueing[priority] = (share.queueing[priority] as number) - 1;
    for (let i = items.length - 1; i >= 0; i--) this.backInLine(items[i] as number, seen[i] as number);
    for (const job of ended) this.lines.ended(job);
  }

  private backInLine(item: number, seen: number): void {
    const wasRead = this.inFlight[item] === 2;
    this.inFlight[item] = 0;
    this.order.settled(item);
    if (!this.due.isDue(item) || !(wasRead || this.unchanged(item, seen))) return;
    if (this.state.memory.lanes[item] === lane.deadline) this.deadlines.werePassed = true;
    else this.lines.enter(item, !wasRead);
  }

  /** (P2) A copy of a result in another entry frees a slot twice: apply then finds none, and what was to start in it is queued. */
  private freeBy(results: Uint8Array, nowMs: number): void {
    const { live } = this.state;
    const item = new ResultCursor(results);
    while (item.next()) {
      const slot = live.find(item.sequence);
      if (slot === 0 || live.token[slot] !== item.token || !this.state.occupies(slot)) continue;
      const session = live.session[slot] as number;
      // An alert in a spare slot frees none for other runs, and nor does a request that has freed its own already (H58).
      if (this.reserved.spareInUse.has(session) && this.state.alerts.rows.has(live.job[slot] as number)) continue;
      if (this.reserved.unanswered.has(session) && isUnanswered(this.state, slot, nowMs)) continue;
      this.reserved.slot(session, -1);
      this.freed.push(session);
      if (this.lines.hasParked) this.ended.push(live.job[slot] as number);
    }
    this.pools.count();
  }

  /** Who runs after what has completed starts with its result, where nobody waits before it. Returns how many do. */
  private startReleased(results: Uint8Array, nowMs: number, budget: number): number {
    const { state, writer } = this;
    const { jobs } = state;
    const item = new ResultCursor(results);
    const before = writer.count;
    while (!this.isOut && writer.count - before < budget && item.next()) {
      for (const job of releasedBy(state, item)) {
        const line = this.lines.emptyLineFor(job);
        if (line === undefined || !this.targets.ignores(line.needs) || this.withheld.stopOf(job) !== undefined) continue;
        const { shared, flow: { share } } = line;
        const isBehind = share.isFair || ((shared.queue.settings ?? shared.own?.settings) !== undefined && share.isOpen);
        this.sinceMs = nowMs;
        if (isBehind || this.inFlight[job] !== 0 || (this.obstacleOf(line, nowMs) ?? this.claims.obstacle(line, nowMs))) continue;
        const session = this.place(line);
        if (session === 0) return writer.count - before;
        const dueMs = Math.max(nowMs, (jobs.lastAtMs[job] as number) + 1);
        writer.due(job, jobs.generation[job] as number, jobs.revision[job] as number, dueMs, 0, session);
        this.note(job, dueMs);
        this.lines.shares.started(line.flow, nowMs);
      }
    }
    return writer.count - before;
  }

  private lookAgain(monotonicMs: number): boolean {
    if (monotonicMs - this.lookedAgainAtMs < limits.rereadMs) return false;
    this.lookedAgainAtMs = monotonicMs;
    this.asksAll = true;
    if (!this.isParking) this.lines.lookAgain();
    this.deadlines.lookAgain();
    return true;
  }

  private unchanged(item: number, seen: number): boolean {
    const slot = this.state.liveOfItem(item);
    return slot === 0 ? this.state.jobs.dueAtMs[item] === seen : this.state.live.timerAtMs[slot] === seen;
  }

  private finish(): Planned | undefined {
    const { timeouts } = this.deadlines;
    const count = this.writer.count + timeouts.count;
    if (count + this.freed.length === 0) return undefined;
    const planned: Planned = {
      plan: this.writer.count > 0 ? this.writer.take() : undefined,
      timeouts: timeouts.count > 0 ? timeouts.take() : undefined,
      count,
      items: Uint32Array.from(this.items),
      seen: Float64Array.from(this.seen),
      sessions: Uint32Array.from(this.taken),
      freed: Uint32Array.from(this.freed),
      lines: this.takenBy,
      queueing: this.toQueue,
      ended: this.ended,
    };
    this.items = [];
    this.seen = [];
    this.taken = [];
    this.takenBy = [];
    this.freed = [];
    this.toQueue = [];
    if (this.ended.length > 0) this.ended = [];
    return planned;
  }

  private note(item: number, seen: number): void {
    this.inFlight[item] = 1;
    this.items.push(item);
    this.seen.push(seen);
  }

  private serve(nowMs: number, budget: number): void {
    let left = budget;
    this.isOut = this.isParking = this.isCutShort = false;
    const { asksAll } = this;
    this.asksAll = false;
    for (let looks = 0; left > 0 && looks < planLimits.scans; looks++) {
      const line = this.lines.next();
      if (line === undefined) return;
      const { steps } = searches;
      const used = this.planHead(line, line.flow, nowMs);
      this.gates.passOn(line.flow);
      left -= used;
      const searched = searches.steps - steps;
      if (searched > limits.ordinaryJobStepsMax) this.lines.shares.charge(line.flow, searched / STEPS_OF_START);
      if ((searched > 0 && this.slice.isOver) || this.withheld.isSpent) return void (this.isCutShort = true);
      this.isOut ||= used === 0 && this.pools.free <= 0;
      if (this.isOut && !asksAll) return;
      // There may be more of them.
      this.asksAll ||= asksAll && (left <= 0 || (this.isOut && used > 0));
    }
    this.isParking = budget > 0 && left === budget;
    this.isCutShort = left > 0;
    this.asksAll ||= asksAll;
  }

  /** Returns how many items were written for the first one of a line: 0 when it has to wait, or stands there no longer. */
  private planHead(line: RunLine, from: Flow, nowMs: number): number {
    const { lines } = this;
    const item = lines.head(line);
    if (!this.due.isDue(item)) {
      this.withheld.remove(line);
      return 0;
    }
    if ((this.state.memory.dueAtMs[item] as number) > nowMs) this.gates.hold(from, from);
    else if (lines.lacksRoom(line)) holdForRoom(this.gates, line);
    else if (from.share.isFair && this.isReading) this.gates.hold(from, "reading", true);
    if (from.waiters !== undefined || this.withheld.takes(line, item)) return 0;
    this.sinceMs = lines.waitingSinceMs(item);
    // Its job was changed while it stood here. Held back by a claim, it would hide that claim's older run behind it.
    if (lines.fallsBack(line)) return 0;
    const slot = this.state.liveOfItem(item);
    if (slot === 0 && this.nodeBreaks.holdsBack(item)) return this.holdForNode(line);
    if (this.targets.consider(line, item, this.writer)) {
      this.note(item, this.state.memory.dueAtMs[item] as number);
      lines.shift(line);
      return 1;
    }
    if (this.isBarred(line, from, nowMs)) return 0;
    const isOrdered = line.key !== undefined && lines.keepsOrder(item) && !this.waitsForOwn(line);
    if (isOrdered && this.pools.mayPlace(line.needs) && this.order.holdsBack(line, this.isReading, nowMs)) return 0;
    const [taken, { free }] = [this.taken.length, this.pools];
    const used = slot === 0 ? this.dueJobs.planJob(line, item, nowMs) : this.planReady(line, item, slot);
    if (used > 0) {
      if (isOrdered && this.taken.length === taken) this.order.proposed(item);
      lines.shift(line);
      // A run is queued to be seen. It uses up a turn only when it starts, or a queue with old runs would get half its share.
      const isQueued = this.taken.length === taken && this.dueJobs.isToQueue(line, limits.queueAfterMs);
      const tookSpareSlot = this.taken.length > taken && this.pools.free === free;
      if (!isQueued && !tookSpareSlot) lines.shares.started(from, this.sinceMs);
    } else if (lines.head(line) === item) {
      const { busyTarget } = this.targets;
      if (busyTarget !== undefined) return this.waitForAnswers(line, item, busyTarget);
      this.holdForNode(line);
      if (from.share.isFair) from.share.limitedAtMs = nowMs;
      if (this.pools.free > 0 || line.needs.resources !== undefined) this.claims.lacks(line, "node");
    }
    return used;
  }

  /** The runs behind it may have other targets, so it moves to its target's own line (H58). */
  private waitForAnswers(line: RunLine, item: number, target: string): 0 {
    line.claim = undefined;
    if ((line.needs.target ?? ALL_TARGETS) === target) return this.holdForNode(line);
    this.lines.enter(item, false, target);
    return 0;
  }

  /** Whether something that others share is full, paused or claimed: the whole queue waits then, or all with this key. */
  private isBarred(line: RunLine, from: Flow, nowMs: number): boolean {
    const obstacle = this.obstacleOf(line, nowMs);
    const barrier = obstacle ?? this.claims.obstacle(line, this.sinceMs);
    if (barrier === undefined) return false;
    // What its own job holds it waits for aside, or stops: else it would hide those behind it, and `cancel_running` would never cancel.
    if (this.state.settings.halt === undefined && pauseOf(line.shared) === undefined && this.waitsForOwn(line)) return false;
    (barrier === "key" || barrier === "key_rate" ? from : from.share).limitedAtMs = nowMs;
    if (barrier === "rate" || barrier === "key_rate") (barrier === "rate" ? from.share : from).throttledAtMs = nowMs;
    if (barrier === "key") {
      this.claims.lacks(line, "key");
      this.lines.parkKey(line);
    } else if (barrier === "key_rate") this.lines.throttle(line);
    else holdForQueue(this.gates, line, obstacle, nowMs);
    return true;
  }

  private obstacleOf({ shared, key, flow: { share } }: RunLine, nowMs: number): Obstacle | undefined {
    const taken = { queue: share.inFlight, key: this.reserved.withKey(key), rate: this.reserved.withRate(key, shared.rate) };
    return sharedObstacle(this.state, shared, key, nowMs, taken);
  }

  /** Whether the first one of a line has to wait for another execution of its job. */
  private waitsForOwn(line: RunLine): boolean {
    const { state } = this;
    const item = this.lines.head(line);
    const slot = state.liveOfItem(item);
    const ahead = slot === 0 ? 0 : runAhead(state, slot);
    if (slot !== 0) return runsMost(state, slot, line.shared) || (ahead !== 0 && this.inFlight[state.itemOfLive(ahead)] === 0);
    const { spec } = line.shared;
    if (isOnHold(state, item) || awaitsReplaced(state, item)) return true;
    if (!isFull(state, item, spec)) return false;
    return spec.overlap !== "skip" || (state.jobs.dueAtMs[item] as number) <= this.dueJobs.servedSinceMs(line.shared, item);
  }

  private headSinceMs(line: RunLine): number | undefined {
    const item = this.lines.head(line);
    if (item === 0 || !this.due.isDue(item) || this.waitsForOwn(line) || this.lines.lacksRoom(line)) return undefined;
    return this.state.liveOfItem(item) === 0 && staysDue(this.state, item) ? undefined : this.lines.waitingSinceMs(item);
  }

  private readonly isClaimed = (node: NodeRow): boolean =>
    this.targets.avoids(node, this.asking) || this.claims.keepsNode(node, this.asking as RunLine, this.sinceMs);

  /** A session with a free slot and what those of the line need, taken in turn; 0 for none. */
  private place(line: RunLine, isBarred = this.isClaimed, slot = 0): number {
    if (line.flow.isBehindQueueing) return 0;
    this.asking = line;
    const session = takeSlot(this.pools, this.reserved, line, isBarred, slot && countedAttempts(this.state, slot));
    if (session === 0) return 0;
    this.claims.started(line);
    this.targets.started(line, session);
    this.lines.turns.proposed(line, this.nowMs);
    this.order.started(line, session, this.nowMs);
    this.taken.push(session);
    this.takenBy.push(line);
    return session;
  }

  private planReady(line: RunLine, item: number, slot: number): number {
    const { live } = this.state;
    if (!live.awaitsAttempt(slot) || this.waitsForOwn(line)) return this.park(line);
    const session = isSuspect(this.state, slot) ? this.placeSuspect(line, slot) : this.place(line, this.isClaimed, slot);
    if (session === 0 && line.needs.avoided !== undefined && this.hasWaitedInVain(line)) return this.waive(item, slot);
    if (session === 0 && this.targets.park(this.writer)) return (this.note(item, live.timerAtMs[slot] as number), 1);
    if (session === 0) return this.targets.isHeldBack && this.lines.head(line) === item ? this.park(line) : 0;
    this.writer.start(slot, live.sequence[slot] as number, live.attempt[slot] as number, session);
    this.note(item, live.timerAtMs[slot] as number);
    return 1;
  }

  /** The other nodes' handlers may be waiting for this very run (H57g). */
  private hasWaitedInVain({ flow, needs }: RunLine): boolean {
    const waitMs = Math.max(fitnessLimits.otherNodeWaitMs, needs.timeoutMs + limits.overrunGraceMs);
    return this.nowMs - Math.max(this.sinceMs, flow.startedAtMs) >= waitMs;
  }

  private waive(item: number, slot: number): 0 {
    this.state.failedNodes.waive(slot);
    this.lines.enter(item);
    return 0;
  }

  /** One that other suspects keep from a free slot waits aside, so that it holds up nobody behind it. */
  private placeSuspect(line: RunLine, slot: number): number {
    const crowded: NodeRow[] = [];
    const session = this.place(line, (node) => (this.suspects.fits(slot, node) ? this.isClaimed(node) : crowded.push(node) > 0), slot);
    if (session === 0) return crowded.length > 0 ? this.park(line) : 0;
    this.suspects.add(slot, session);
    return session;
  }

  private holdForNode(line: RunLine): 0 {
    holdForNode(this.gates, this.pools, line, this.nowMs);
    return 0;
  }

  private park(line: RunLine): 0 {
    this.lines.park(line);
    return 0;
  }

  private isProposed(item: number): boolean {
    if (this.inFlight[item] !== 0) this.inFlight[item] = 2;
    return this.inFlight[item] !== 0;
  }
}
