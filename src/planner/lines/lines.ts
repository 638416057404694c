// The leader's in-memory lists of waiting runs. Each due item is read from the wheel once and joins a line of items with the same policies.
// Lines with the same queue, priority and requirements form a flow, and flows take turns starting runs (shares.ts).
// - If its jobs have concurrency keys, the items of each key also form a key line (key-lines.ts, planner/lines/line.ts).
// - A line is ordered by due time. An item whose proposal had no effect returns to the front.
// - Ready executions go before due jobs. Within a flow, the line whose first item is due earliest goes first (tickets.ts).
// (L3) A key line is set aside ("parked") while its key is full. A single run is parked while its job is at its concurrency limit.
//      Both are rechecked when an execution of that key or job ends. The first few parked entries are also polled, in case a wakeup is
//      missed or a limit changes.

import { keepsKeyOrder, placeMs } from "../../jobs/keys/order.ts";
import { stepsObstacle } from "../../jobs/workflows/rules.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import type { KeyId } from "../../jobs/keys/ids.ts";
import type { State } from "../../jobs/state.ts";
import { limits } from "../../limits.ts";
import { KeyLine, KeyLines } from "./key-lines.ts";
import { jobOf, LineIndex } from "./line-index.ts";
import { Line, WaitList, type RunLine } from "./line.ts";
import { ranksBefore, type Rank } from "./place-heaps.ts";
import { Tickets } from "./tickets.ts";
import { Turns } from "./turns.ts";
import { Places } from "./places.ts";
import { Shares } from "./shares.ts";
import { hasRunRoomIn } from "../../jobs/run-room.ts";
import { isBounded } from "../../jobs/tables/classes.ts";
import { planLimits } from "../../limits/planning.ts";

/** A run without an arrival number is numbered as it joins its key line, from a range below all real ones. */
const UNNUMBERED = -(2 ** 52);

export class Lines {
  readonly shares: Shares;
  readonly turns: Turns;
  private readonly state: State;
  private places: Places;
  private tickets: Tickets;
  private readonly index: LineIndex;
  /** Due runs and queued executions whose job is at its concurrency limit. */
  private readonly full = new WaitList(1);
  /** Made when the first job with a key is due. */
  private madeKeyLines: KeyLines | undefined;
  private polledRow = 0;
  private keysFreed = 0;
  private fairnessChanges: number;
  private nowMs = 0;
  private splitsLeft = 0;
  private keyRowsLeft = 0;
  private dropsLeft = 0;
  private joined = 0;
  /** The lines whose backlogs may have runs that keep their key's order. */
  private readonly backlogged = new Set<Line>();

  private readonly isDue: (item: number) => boolean;

  constructor(state: State, isDue: (item: number) => boolean) {
    this.state = state;
    this.isDue = isDue;
    this.places = new Places(state.memory.items);
    this.tickets = new Tickets(state);
    this.shares = new Shares((place) => this.sinceAt(place));
    this.turns = new Turns(state);
    this.fairnessChanges = state.groups.fairnessChanges;
    this.index = new LineIndex(state, this.shares, this.full);
  }

  private get keyLines(): KeyLines {
    return (this.madeKeyLines ??= new KeyLines(
      this.state.memory.items,
      (place) => this.index.lines[this.places.line[place] as number] as Line,
      (place) => this.tickets.numberAt(place),
    ));
  }

  get opensAtMs(): number {
    const { madeKeyLines: rows } = this;
    return rows === undefined || rows.throttled.size === 0 ? Number.POSITIVE_INFINITY : (rows.order[rows.throttled.first] as number);
  }

  get hasParked(): boolean {
    return this.full.count > 0 || (this.madeKeyLines?.parked.size ?? 0) > 0;
  }

  /** The line that a job would join if it were due, unless a run with its key or policies is waiting already. */
  emptyLineFor(job: number): RunLine | undefined {
    const line = this.index.lineFor(job);
    const key = this.state.keyOf(job);
    if (key === undefined) return line.count === 0 ? line : undefined;
    if (line.next !== 0 || this.keyLines.parked.has(key) || this.keyLines.find(line, key) !== 0) return undefined;
    return { shared: line.shared, needs: line.needs, flow: line.flow, key, first: 0, startedAtMs: 0, claim: undefined };
  }

  /** The runs that go next. */
  next(): RunLine | undefined {
    for (let line = this.shares.next(); line !== undefined; line = this.shares.next()) {
      if (!line.shared.hasKey) return line;
      if (line.next !== line.backlog.first) return new KeyLine(this.keyLines, line, line.keyLines?.first as number);
      if (this.splitsLeft-- > 0) this.split(line);
      else this.shares.close(line.flow.share);
    }
    return undefined;
  }

  /** Whether a queue had to stop in this plan, because its next run is deep in a backlog. */
  get isSplitting(): boolean {
    return this.splitsLeft < 0;
  }

  /** Gives the first run of the line's backlog its key line. */
  private split(line: Line): void {
    const { first: place } = line.backlog;
    const item = this.places.item[place] as number;
    if (!this.isDue(item)) return this.leaveFrom(place);
    if (this.index.lineFor(item, line.needs.target) !== line) return this.enter(item);
    line.backlog.first = this.places.after[place] as number;
    this.joinKey(line, this.state.keyOf(jobOf(this.state, item)) as KeyId, place, false);
    this.placed(line);
  }

  keepsOrder(item: number): boolean {
    return keepsKeyOrder(this.state, jobOf(this.state, item), this.state.liveOfItem(item));
  }

  private rankOf(item: number, inFront = false): Rank {
    const arrival = this.state.keys.arrivals[jobOf(this.state, item)] as number;
    // A schedule that has just had its turn goes last. If it went by its time, one that is behind would always be first.
    const goesLast = !inFront && this.isSchedule(item) && this.state.jobs.liveCount[item] !== 0;
    const sinceMs = Math.max(this.waitingSinceMs(item), goesLast ? this.nowMs : 0);
    return { sinceMs, arrival: arrival || UNNUMBERED + (inFront ? -1 : 1) * ++this.joined };
  }

  private isSchedule(item: number): boolean {
    return this.state.liveOfItem(item) === 0 && !this.state.jobs.has(item, jobFlags.oneShot);
  }

  /** Takes the runs that go before the line's first one out of the backlogs. Returns false if they are too many for this plan. */
  splitBefore({ first, key }: RunLine, counts: (line: Line) => boolean): boolean {
    if (this.isBehindStopped(first) && this.splitKey(key as KeyId)) return true;
    const rank = this.keyLines.heaps.rankAt(first);
    for (const line of this.backlogged) {
      if (line.backlog.first === 0) this.backlogged.delete(line);
      while (line.backlog.first !== 0) {
        const item = this.places.item[line.backlog.first] as number;
        if ((this.isDue(item) && this.keepsOrder(item) && !ranksBefore(this.rankOf(item), rank)) || !counts(line)) break;
        if (this.splitsLeft-- <= 0) return false;
        this.split(line);
      }
    }
    return true;
  }

  /** Whether the run is new since a cancellation or pause began, and another line has a long backlog (H22m). */
  private isBehindStopped(place: number): boolean {
    const { operations, clockMs } = this.state;
    if (operations.cohortOf(jobOf(this.state, this.places.item[place] as number), clockMs) === 0) return false;
    const isLong = ({ id, backlog, count }: Line): boolean =>
      backlog.first !== 0 && count > limits.openKeyLinesMax && id !== this.places.line[place];
    return this.backlogged.values().some(isLong);
  }

  /** Takes only this key's runs out of the backlogs, which it finds through the job table. Returns false if that would take too long. */
  private splitKey(key: KeyId): boolean {
    const { jobs, live, keys } = this.state;
    const { end } = jobs.pool;
    if (this.keyRowsLeft <= 0 || end > planLimits.keyRowsMax || keys.interned > 0) return false;
    this.keyRowsLeft -= end;
    let left: number = planLimits.keyJobs;
    for (let job = keys.firstRowWith(key, 1, end); job !== 0; job = keys.firstRowWith(key, job + 1, end)) {
      left -= 1 + (jobs.liveCount[job] as number);
      // Without an arrival number, only its place in the backlog ranks a run.
      if (left < 0 || keys.arrivals[job] === 0) return false;
      this.splitOut(job);
      for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number)
        this.splitOut(this.state.itemOfLive(slot));
    }
    return true;
  }

  private splitOut(item: number): void {
    const [line, place] = [this.listOf(item), this.places.of(item)];
    if (!(line instanceof Line) || !line.shared.hasKey || this.keyLines.rowOf[place] !== 0 || !this.keepsOrder(item)) return;
    this.leaveFrom(place);
    this.enter(item, true, line.needs.target);
  }

  /** Whether another line has a run with this key that goes first. The runs that `isWithheld` accepts leave their lines. */
  hasEarlier({ first, key }: RunLine, counts: (line: Line) => boolean, isWithheld: (item: number) => boolean): boolean {
    const { keyLines: rows } = this;
    const isEarlier = (place: number): boolean => ranksBefore(rows.heaps.rankAt(place), rows.heaps.rankAt(first));
    return rows.allOf(key as KeyId).some((row) => {
      for (let place = rows.first[row] as number; place !== 0; place = rows.first[row] as number) {
        const item = this.places.item[place] as number;
        if (this.isDue(item) && !(isEarlier(place) && counts(rows.lineOf(row)))) return false;
        if (this.dropsLeft <= 0 || (this.isDue(item) && !isWithheld(item))) return true;
        this.dropsLeft--;
        this.leaveFrom(place);
      }
      return false;
    });
  }

  /** For each line, how many of its runs wait for another run with their key, and aren't throttled. */
  countBlockedByKeys(): ReadonlyMap<Line, number> {
    return this.madeKeyLines?.countBlocked(this.state.keys.running) ?? new Map();
  }

  /** Returns all wait lists, for statistics. All but one are Lines. The other holds runs blocked by a job's concurrency limit. */
  get all(): readonly WaitList[] {
    return this.index.lines;
  }

  /** Yields the first items in a line. Skips any item that is no longer due, because its job may have been deleted. */
  *firstOf(line: WaitList, max: number): Generator<number> {
    const { item, after } = this.places;
    for (let place = line.first, left = max; place !== 0 && left > 0; left--) {
      if (this.isDue(item[place] as number)) yield item[place] as number;
      place = after[place] as number;
    }
  }

  /** The item that goes next, if one can and it is still due. */
  nextOf(line: Line): number | undefined {
    const item = this.places.item[line.next] as number;
    return line.next !== 0 && this.isDue(item) ? item : undefined;
  }

  /** Whether the line's runs must wait for room, either to be created or to begin their first step. */
  lacksRoom({ needs, shared, flow }: RunLine): boolean {
    if (flow.needsRunRoom) return !hasRunRoomIn(this.state, shared.space, flow.inFlight + 1);
    return needs.needsRoom === true && stepsObstacle(this.state, shared.space, flow.inFlight) !== undefined;
  }

  head(line: RunLine): number {
    return this.places.item[line.first] as number;
  }

  /** Adds a due item to the back of its class's line, or to the front with `inFront`. Does nothing if it is already in that line. */
  enter(item: number, inFront = false, target?: string): void {
    let line = this.index.lineFor(item, target);
    const present = this.places.of(item);
    const key = line.shared.hasKey ? this.state.keyOf(jobOf(this.state, item)) : undefined;
    if (present !== 0 && this.keepsPlace(line, key, present)) return;
    if (present !== 0) {
      this.leaveFrom(present);
      // That may have freed the line.
      line = this.index.lineFor(item, target);
    }
    const place = this.places.take(item);
    this.tickets.issue(place, item, inFront);
    const isLong = line.backlog.first !== 0 || (line.keyLines?.size ?? 0) >= limits.openKeyLinesMax;
    const rank = isLong && this.keepsOrder(item) ? this.rankOf(item) : undefined;
    const isLast = !inFront && line.backlog.accepts(rank);
    if (isLast) this.append(line, place);
    else this.prepend(line, place);
    if (isLong && isLast) line.backlog.add(place, this.sinceAt(place), rank);
    else if (key !== undefined) this.joinKey(line, key, place, inFront);
    if (rank !== undefined) this.backlogged.add(line);
    this.placed(line);
    // The runs that waited for its backoff are parked, perhaps in the key line that it has joined.
    if (key !== undefined && this.state.keptPlaces.of(this.state.liveOfItem(item)) !== undefined) this.reopen(key);
  }

  /** Where a due item waits. Undefined if it hasn't been read yet, or is in flight. */
  listOf(item: number): WaitList | undefined {
    const place = this.places.of(item);
    return place === 0 || !this.isDue(item) ? undefined : this.index.lines[this.places.line[place] as number];
  }

  /** A run with a key moves if its rank has changed. In a fair queue, so does one that is now due last, and would delay its line's turn. */
  private keepsPlace(line: Line, key: KeyId | undefined, place: number): boolean {
    if (this.places.line[place] !== line.id || !this.tickets.isHeldBy(place, this.places.item[place] as number)) return false;
    if (key === undefined) return !line.flow.share.isFair || this.sinceAt(place) <= this.sinceAt(line.last);
    const row = this.keyLines.rowOf[place] as number;
    if (row === 0 || this.keyLines.keyOf(row) !== key) return false;
    if (this.isSchedule(this.places.item[place] as number)) return true;
    const [before, now] = [this.keyLines.heaps.rankAt(place), this.rankOf(this.places.item[place] as number)];
    return before.sinceMs === now.sinceMs && (now.arrival < 0 || before.arrival === now.arrival);
  }

  private joinKey(line: Line, key: KeyId, place: number, inFront: boolean): void {
    const { keyLines } = this;
    const known = keyLines.find(line, key);
    const rank = this.rankOf(this.places.item[place] as number, inFront);
    if (known !== 0) {
      keyLines.add(known, place, rank);
      return keyLines.first[known] === place ? this.reorder(known) : undefined;
    }
    const row = keyLines.create(line, key, place, rank, this.turnAt(line, key, place));
    // A new leader may find millions of keys that wait for their rates. It mustn't look at each before it gets to one that can start.
    const opensAtMs = this.state.keys.opensAtMs(key, line.shared);
    if (opensAtMs > this.nowMs) keyLines.throttle(row, opensAtMs);
  }

  private sinceAt(place: number): number {
    return this.waitingSinceMs(this.places.item[place] as number);
  }

  /** The turn of the run at `place`. An item that is no longer due comes first, so that it is dropped and hides nothing. */
  private turnAt(line: Pick<RunLine, "shared" | "flow">, key: KeyId | undefined, place: number): number {
    const sinceMs = this.sinceAt(place);
    const { isFair } = line.flow.share;
    if (!isFair && key === undefined) return sinceMs;
    if (!this.isDue(this.places.item[place] as number)) return 0;
    return isFair ? Math.max(sinceMs, this.turns.lastStartMs(line, key)) : sinceMs;
  }

  turnOf(line: RunLine): number {
    return this.turnAt(line, line.key, line.first);
  }

  /**
   * Moves the line back if its turn has become later: its job was changed, or its key started a run from another line. Returns whether it
   * did.
   */
  fallsBack(line: RunLine): boolean {
    const whole = this.wholeOf(line);
    if (this.turnOf(line) <= whole.turnMs) return false;
    if (line instanceof KeyLine) this.reorder(line.row);
    this.placed(whole);
    return true;
  }

  wholeOf(line: RunLine): Line {
    return line instanceof KeyLine ? line.whole : (line as Line);
  }

  /** Lets the other lines of its flow go first, until `rejoin` or until its first run changes. */
  stepAside(line: Line): void {
    this.shares.removed(line);
  }

  rejoin(line: Line): void {
    if (line.count > 0) this.placed(line, true);
  }

  private rowTurn(row: number): number {
    const { keyLines } = this;
    return this.turnAt(keyLines.lineOf(row), keyLines.keyOf(row), keyLines.first[row] as number);
  }

  private reorder(row: number): void {
    if (this.keyLines.isOpen(row)) this.keyLines.open(row, this.rowTurn(row));
  }

  /** When an item began waiting. A due run keeps its age when it becomes a queued execution. */
  waitingSinceMs(item: number): number {
    const { live, memory } = this.state;
    const slot = this.state.liveOfItem(item);
    const wasDueTime =
      slot !== 0 &&
      (live.attempt[slot] === 0 ? !live.isOfPast(slot) : this.isDue(item) && live.awaitsAttempt(slot) && this.keepsOrder(item));
    return wasDueTime ? placeMs(this.state, slot) : (memory.dueAtMs[item] as number);
  }

  private append(line: WaitList, place: number): void {
    const { after, before } = this.places;
    before[place] = line.last;
    after[place] = 0;
    if (line.last === 0) line.first = place;
    else after[line.last] = place;
    line.last = place;
    this.places.line[place] = line.id;
    line.count++;
  }

  private prepend(line: WaitList, place: number): void {
    const { after, before } = this.places;
    after[place] = line.first;
    before[place] = 0;
    if (line.first === 0) line.last = place;
    else before[line.first] = place;
    line.first = place;
    this.places.line[place] = line.id;
    line.count++;
  }

  shift(line: RunLine): void {
    this.leaveFrom(line.first);
  }

  private leaveFrom(place: number): void {
    const { after, before } = this.places;
    const line = this.index.lines[this.places.line[place] as number] as WaitList;
    const row = line instanceof Line && line.shared.hasKey ? this.keyLines.remove(line, place) : 0;
    const next = after[place] as number;
    const last = before[place] as number;
    if (last === 0) line.first = next;
    else after[last] = next;
    if (next === 0) line.last = last;
    else before[next] = last;
    this.places.leave(place);
    line.count--;
    if (!(line instanceof Line)) return;
    if (line.backlog.first === place) line.backlog.first = next;
    if (row !== 0) this.reorder(row);
    this.placed(line);
    if (line.isOver && line.count === 0) this.index.free(line);
  }

  /** Called when a line's first item may have changed. */
  private placed(line: Line, hasWaited = false): void {
    const row = line.keyLines?.first;
    line.next = row === undefined ? line.first : (this.keyLines.first[row] as number);
    if (line.next !== 0) {
      line.headDueAtMs = this.sinceAt(line.next);
      line.turnMs = row === undefined ? this.turnAt(line, undefined, line.next) : (this.keyLines.order[row] as number);
    }
    if (line.backlog.first !== 0) this.placeBacklog(line);
    line.ticket = this.tickets.numberAt(line.next);
    this.shares.placed(line, hasWaited);
  }

  /** The backlog goes next if it might have a run that goes before every open key line. */
  private placeBacklog(line: Line): void {
    const { backlog } = line;
    const sinceMs = this.sinceAt(backlog.first);
    const earliestMs = line.flow.share.isFair ? backlog.earliestTurnMs(sinceMs) : sinceMs;
    const turnMs = this.isDue(this.places.item[backlog.first] as number) ? earliestMs : 0;
    if (line.next === 0 || turnMs < line.turnMs) Object.assign(line, { next: backlog.first, headDueAtMs: sinceMs, turnMs });
  }

  /** Parks the line's first item because its job is at its concurrency limit (L3). */
  park(line: RunLine): void {
    const { key } = line;
    const item = this.head(line);
    this.shift(line);
    this.append(this.full, this.places.take(item));
    // Polling brings this item back along with the runs that it held back, so they must get their turn now (H46g).
    if (key !== undefined && this.state.keys.runningWith(key) === 0) this.reopen(key);
  }

  /** Parks the key line because its key is at its limit (L3), or an earlier run goes first (key-order.ts). */
  parkKey(line: RunLine): void {
    const { row, whole } = line as KeyLine;
    this.keyLines.park(row);
    this.placed(whole);
  }

  /** Sets the key line aside until its rate allows a start. Starts in flight may be lost, so they delay it only until the next plan. */
  throttle(line: RunLine): void {
    const { row, whole, key, shared } = line as KeyLine;
    const { keys, jobsMax } = this.state;
    const retryMs = keys.lacksRateRoom(key, shared, jobsMax) ? limits.rateRoomRetryMs : 0;
    this.keyLines.throttle(row, Math.max(keys.opensAtMs(key, shared), this.nowMs + retryMs));
    this.placed(whole);
  }

  private open(row: number): void {
    this.keyLines.open(row, this.rowTurn(row));
    this.placed(this.keyLines.lineOf(row), true);
  }

  /** Called at the start of each plan. Returns false if some key lines that can start a run are still throttled. */
  begin(nowMs: number): boolean {
    this.nowMs = nowMs;
    this.splitsLeft = this.dropsLeft = planLimits.splits;
    this.keyRowsLeft = planLimits.keyRows;
    if (this.fairnessChanges !== this.state.groups.fairnessChanges) this.followFairness();
    const { madeKeyLines: rows } = this;
    const { keys } = this.state;
    if (rows !== undefined && rows.parked.size > 0)
      for (const key of keys.freedSince(this.keysFreed) ?? rows.parked.keys()) this.reopen(key);
    this.keysFreed = keys.freedCount;
    for (let left: number = planLimits.opens; left > 0; left--) {
      const row = rows?.throttled.first ?? 0;
      if (row === 0 || (rows?.order[row] as number) > nowMs) return true;
      this.open(row);
    }
    return false;
  }

  /** Reorders the queues that have become fair, or stopped being so. */
  private followFairness(): void {
    this.fairnessChanges = this.state.groups.fairnessChanges;
    const isChanged = (line: WaitList): line is Line => line instanceof Line && line.flow.share.isFair !== line.flow.share.queue.isFair;
    const changed = this.index.lines.filter(isChanged);
    for (const line of changed) this.shares.removed(line);
    for (const { flow } of changed) flow.share.isFair = flow.share.queue.isFair;
    for (const line of changed) {
      line.keyLines?.reorder((row) => this.rowTurn(row));
      this.placed(line, true);
    }
  }

  /** Unparks a job's runs after one of its executions ends or frees its slot. */
  ended(job: number): void {
    if (this.full.count === 0) return;
    this.back(this.places.of(job));
    const { jobs, live } = this.state;
    // A job without a concurrency limit may have a million sleeping runs, which is too many to scan here. Its runs are rarely
    // parked, so leave any parked runs to the polling in `lookAgain`.
    if ((jobs.liveCount[job] as number) > limits.parkedLooksMax && !isBounded(this.state.classOf(job))) return;
    let oldest = 0;
    for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
      const place = this.places.of(this.state.itemOfLive(slot));
      if (this.places.line[place] === this.full.id && place !== 0) oldest = place;
    }
    this.back(oldest);
  }

  /** Returns a parked item to its line, if it is still due. */
  private back(place: number): void {
    if (place === 0 || this.places.line[place] !== this.full.id) return;
    const item = this.places.item[place] as number;
    this.leaveFrom(place);
    if (this.isDue(item)) this.enter(item);
  }

  /** A start was applied or lost. If it was lost, its key may have been parked for nothing. */
  settled(line: RunLine): void {
    this.turns.settled(line);
    const { key, shared } = line;
    if (key !== undefined && this.state.keys.runningWith(key) < (shared.spec.maxConcurrent ?? 1)) this.reopen(key);
  }

  /** Unparks a key's lines after one of its executions ends or frees its slot. */
  reopen(key: KeyId): void {
    for (const row of this.madeKeyLines?.parked.get(key) ?? []) this.open(row);
  }

  /** Rechecks the first few parked items and keys (L3). */
  lookAgain(): void {
    if (this.places.isWasteful) this.release();
    for (let left = Math.min(this.full.count, limits.parkedLooksMax); left > 0; left--) this.back(this.full.first);
    const { madeKeyLines: rows } = this;
    if (rows === undefined) return;
    let left: number = limits.parkedLooksMax;
    for (const key of rows.parked.keys()) {
      if (left-- === 0) break;
      this.reopen(key);
    }
    for (left = Math.min(rows.end - 1, limits.parkedLooksMax); left > 0 && rows.throttled.size > 0; left--) {
      this.polledRow = (this.polledRow % (rows.end - 1)) + 1;
      if (rows.first[this.polledRow] !== 0 && rows.isThrottled(this.polledRow)) this.poll(this.polledRow);
    }
  }

  /** A throttled key line can wait for days. Meanwhile its jobs may be deleted, or the clock set back. */
  private poll(row: number): void {
    const { keyLines, places } = this;
    const opensAtMs = this.state.keys.opensAtMs(keyLines.keyOf(row), keyLines.lineOf(row).shared);
    if (opensAtMs <= this.nowMs) return this.open(row);
    for (let left: number = limits.parkedLooksMax, place = 0; left > 0 && (place = keyLines.first[row] as number) !== 0; left--) {
      if (this.isDue(places.item[place] as number)) return;
      this.leaveFrom(place);
    }
  }

  /** Gives back the memory of a large backlog that has gone. */
  private release(): void {
    this.places = new Places(this.state.memory.items);
    this.tickets = new Tickets(this.state);
    this.madeKeyLines = undefined;
    for (const line of this.index.lines) if (line instanceof Line) line.keyLines = undefined;
  }
}
