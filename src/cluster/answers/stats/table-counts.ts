// Counts jobs and unfinished runs by namespace, type, queue and state (H42). Each row remembers what it was counted as, so a query recounts
// only the rows that changed or became due since the last one. Nothing is kept until the first query.

import { lastErrorOf } from "../../../jobs/alerts/messages.ts";
import { endings } from "../../../jobs/history.ts";
import type { State } from "../../../jobs/state.ts";
import { logOf } from "../../../jobs/workflows/rules.ts";
import type { ShardClass } from "../../../jobs/tables/classes.ts";
import type { ColumnTable } from "../../../jobs/tables/columns.ts";
import { placeKey, type CountPlace } from "../../../jobs/places.ts";
import { isFailure, jobFlags } from "../../../jobs/tables/jobtable.ts";
import { sparseColumn } from "../../../base/sparse.ts";
import { lastStep } from "../../../jobs/workflows/step-logs.ts";
import { countOfJob, countOfRun } from "../../../jobs/counted.ts";
import { RowHeap, type HeapColumns } from "../../../base/row-heap.ts";
import type { System } from "../../../system.ts";
import type { Read, Slices } from "../slices.ts";
import { textMeans } from "../../../migrations/old-errors.ts";

/** A row's cell is `number * CELLS + kind`, plus the flags below, or 0 if it is unused. The number is an index in `byNumber`. */
const kinds = { idle: 0, scheduled: 1, due: 2, paused: 3, queued: 4, running: 5, retrying: 6, sleeping: 7 } as const;
const KIND_MASK = 7;
const FAILING = 8;
const PAUSED_LETTER = 16;
const UNKNOWN = 32;
const PAUSED = 64;
const DELETED = 128;
const CELLS = 256;

/** As in `ColumnTable.watch`. */
const BLOCK_ROWS = 32;
/** The work of one step, and what its parts cost. The unit is one unchanged block. */
const STEP_WORK = 32_768;
const ROW_WORK = 32;
const PLACE_WORK = 128;
const READ_WORK = 4_096;
/** Rows change between the steps of a pass, so passes repeat until one had little to do. The last one is never interrupted. */
const PASSES_MAX = 4;

/** Rows by a number, lowest first. */
export class Ranking {
  private readonly order: Float64Array;
  private readonly heap: RowHeap;

  constructor(columns: HeapColumns) {
    this.order = columns.order;
    this.heap = new RowHeap(columns);
  }

  first(): { readonly row: number; readonly key: number } | undefined {
    const row = this.heap.first;
    return row === 0 ? undefined : { row, key: this.order[row] as number };
  }

  add(row: number, key: number): void {
    this.order[row] = key;
    this.heap.add(row);
  }

  remove(row: number): void {
    if (this.heap.has(row)) this.heap.remove(row);
  }
}

/** A class's scheduled and paused jobs without a run, a chain or a dead letter. Their class alone says whether they can run on time. */
export type OrdinaryJobs = {
  readonly number: number;
  readonly tally: PlaceTally;
  readonly shared: ShardClass;
  scheduled: number;
  paused: number;
};

/** Every job is either counted in `ordinary`, or has its bit set in `others`, 32 rows to an element. */
export type JobPartition = { readonly ordinary: readonly OrdinaryJobs[]; readonly others: Int32Array };

export class PlaceTally {
  readonly place: CountPlace;
  readonly number: number;
  jobs = 0;
  runs = 0;
  /** Jobs whose last run failed, or has an unknown outcome. */
  failing = 0;
  unknown = 0;
  /** Also those that are only kept for their dependents. */
  paused = 0;
  /** Jobs that are only kept for their last attempts. */
  deleted = 0;
  pausedLetters = 0;
  readonly counts = Array<number>(KIND_MASK + 1).fill(0);
  readonly ordinary = new Map<ShardClass, OrdinaryJobs>();
  /** Wheel items, by when they began to wait and by when they began to fail. */
  readonly waitingSince: Ranking;
  readonly retryingSince: Ranking;
  /** Live rows, with the one whose attempt started last first. */
  readonly latestRetries: Ranking;

  constructor(place: CountPlace, number: number, { since, latest }: Columns) {
    this.place = place;
    this.number = number;
    this.waitingSince = new Ranking(since);
    this.retryingSince = new Ranking(since);
    this.latestRetries = new Ranking(latest);
  }

  count(kind: keyof typeof kinds): number {
    return this.counts[kinds[kind]] as number;
  }
}

/** `cells` and `since` are by wheel item. The others have the earliest time at which a job of each block is due or a run wakes, or 0. */
type Columns = {
  readonly cells: Uint32Array;
  readonly since: HeapColumns;
  readonly latest: HeapColumns;
  readonly nextDueAtMs: Float64Array;
  readonly nextWakeAtMs: Float64Array;
};

export class TableCounts {
  private readonly state: State;
  private readonly slices: Slices;
  private readonly system: Pick<System, "wallMs">;
  private counter: Counter | undefined;

  constructor(state: State, slices: Slices, system: Pick<System, "wallMs">) {
    this.state = state;
    this.slices = slices;
    this.system = system;
  }

  /** The state's clock stands still while nothing can start. */
  nowMs(): number {
    return Math.max(this.state.clockMs, this.system.wallMs());
  }

  /** Does most of the work of the next `tallies` in short steps. */
  async catchUp(read = this.slices.begin(Number.POSITIVE_INFINITY)): Promise<void> {
    const counter = (this.counter ??= new Counter(this.state));
    for (let passes = 0; passes < PASSES_MAX; passes++) {
      const [pass, before] = [counter.pass(this.nowMs()), counter.rowWork];
      await read.run(() => pass.next().done === true);
      if (counter.rowWork - before < STEP_WORK) return;
    }
  }

  /** Exact until the next entry is applied. Call `catchUp` first, or this can take long. */
  tallies(): PlaceTally[] {
    const counter = (this.counter ??= new Counter(this.state));
    for (const pass = counter.pass(this.nowMs()); pass.next().done !== true;);
    return [...counter.byPlace.values()];
  }

  /**
   * Shows each tally once as it is at the moment of the call, in short steps. Call `catchUp` first. A tally that another query is about to
   * recount is shown ahead of its turn, so the rows that it names may have changed by then.
   */
  async visit(show: (tally: PlaceTally) => void, read: Read = this.slices.begin(Number.POSITIVE_INFINITY)): Promise<void> {
    const tallies = this.tallies();
    const { visitors, numbers } = this.counter as Counter;
    const isLeft = new Uint8Array(numbers).fill(1);
    const visitor = (tally: PlaceTally): void => {
      // An empty one is new, and may have the number of one that was shown.
      if (isLeft[tally.number] === 1 && tally.jobs + tally.runs > 0) show(tally);
      isLeft[tally.number] = 0;
    };
    visitors.add(visitor);
    await read.each(tallies, visitor).finally(() => visitors.delete(visitor));
  }

  /** A copy, which later entries don't change. Call `catchUp` first. `show` gets the same tallies. */
  async partition(show: (tally: PlaceTally) => void): Promise<JobPartition> {
    const ordinary: OrdinaryJobs[] = [];
    const visited = this.visit((tally) => {
      show(tally);
      for (const group of tally.ordinary.values()) ordinary.push({ ...group });
    });
    const others = this.others();
    await visited;
    return { ordinary, others };
  }

  /** A copy of the partition's bits, as of the last `tallies`. */
  others(): Int32Array {
    return (this.counter as Counter).others.slice(0, blocksOf(this.state.jobs.rows));
  }
}

class Counter {
  readonly byPlace = new Map<string, PlaceTally>();
  /** All work so far, except on unchanged blocks, which no further pass would save. */
  rowWork = 0;
  readonly others: Int32Array;
  /** Each is called before a tally changes. */
  readonly visitors = new Set<(tally: PlaceTally) => void>();
  private readonly state: State;
  private readonly columns: Columns;
  private readonly touchedJobs: Int32Array;
  private readonly touchedRuns: Int32Array;
  /** Number 0 stays unused. */
  private readonly byNumber: (PlaceTally | OrdinaryJobs | undefined)[] = [undefined];
  private readonly freeNumbers: number[] = [];
  /** The tally that each class was last counted in. */
  private readonly byClass = new WeakMap<ShardClass, PlaceTally>();
  private nowMs = 0;
  private version = 0;
  private knownSpacesUpTo: number;
  private work = 0;

  constructor(state: State) {
    const { jobs, live, memory } = state;
    this.state = state;
    this.touchedJobs = jobs.rows.watch();
    this.touchedRuns = live.rows.watch();
    this.others = sparseColumn<Int32Array>(Int32Array, this.touchedJobs.length);
    this.knownSpacesUpTo = spacesKnownUpTo(state);
    this.columns = {
      cells: sparseColumn<Uint32Array>(Uint32Array, memory.items),
      since: heapColumns(memory.items),
      latest: heapColumns(live.rows.capacity + 1),
      nextDueAtMs: sparseColumn<Float64Array>(Float64Array, this.touchedJobs.length),
      nextWakeAtMs: sparseColumn<Float64Array>(Float64Array, this.touchedRuns.length),
    };
  }

  /** One more than the highest number of a tally. */
  get numbers(): number {
    return this.byNumber.length;
  }

  private beforeChange(tally: PlaceTally): PlaceTally {
    if (this.visitors.size > 0) for (const visitor of this.visitors) visitor(tally);
    return tally;
  }

  *pass(nowMs: number): Generator<void> {
    const { jobs, live, version } = this.state;
    const upTo = spacesKnownUpTo(this.state);
    // No row changes when the clock is set back, the state version rises, or the namespaces of version 1 jobs become unknown or known.
    if (nowMs < this.nowMs) this.touchedJobs.fill(-1, 0, blocksOf(jobs.rows));
    if (nowMs < this.nowMs || version !== this.version) this.touchedRuns.fill(-1, 0, blocksOf(live.rows));
    if (upTo !== this.knownSpacesUpTo) {
      const [from, to] = [Math.min(upTo, this.knownSpacesUpTo), Math.max(upTo, this.knownSpacesUpTo)];
      this.touchedJobs.fill(-1, from / BLOCK_ROWS, Math.min(blocksOf(jobs.rows), to / BLOCK_ROWS + 1));
      this.knownSpacesUpTo = upTo;
    }
    this.nowMs = nowMs;
    this.version = version;
    this.work = 0;
    yield* this.recount(jobs.rows, this.touchedJobs, this.columns.nextDueAtMs, (job) => this.recountJob(job));
    yield* this.recount(live.rows, this.touchedRuns, this.columns.nextWakeAtMs, (slot) => this.recountRun(slot));
  }

  /** Recounts the rows that have changed, and the blocks whose time has come. */
  private *recount(rows: ColumnTable, touched: Int32Array, nextAtMs: Float64Array, recountRow: (row: number) => void): Generator<void> {
    const step = (from: number): number => {
      const { nowMs } = this;
      let block = from;
      for (const end = blocksOf(rows); block < end && this.work < STEP_WORK; block++, this.work++) {
        const atMs = nextAtMs[block] as number;
        const hasDue = atMs !== 0 && atMs <= nowMs;
        if (hasDue) nextAtMs[block] = 0;
        else if (touched[block] === 0) continue;
        let bits = hasDue ? -1 : (touched[block] as number);
        touched[block] = 0;
        for (; bits !== 0; bits &= bits - 1) recountRow(lowestRow(block, bits));
      }
      return block;
    };
    for (let block = step(0); block < blocksOf(rows); block = step(block)) yield void (this.work = 0);
  }

  private recountJob(job: number): void {
    const { state } = this;
    const { jobs } = state;
    const { cells, nextDueAtMs } = this.columns;
    if (job === 0 || job > jobs.rows.capacity) return;
    const wasPaused = ((cells[job] as number) & PAUSED) !== 0;
    const before = this.uncount(job, 0);
    if (!jobs.has(job, jobFlags.used)) return this.dropIfEmpty(before);
    const tally = this.beforeChange(this.tallyOf(job, state.classOf(job).spec.jobType));
    const kind = kinds[countOfJob(state, job, this.nowMs) ?? "idle"];
    cells[job] = this.classify(job, kind, tally) * CELLS + kind + flagsOf(state, job);
    addCell(tally, cells[job], 0, 1);
    const dueMs = jobs.dueAtMs[job] as number;
    if (kind === kinds.due) tally.waitingSince.add(job, dueMs);
    if (kind === kinds.scheduled && dueMs !== 0) recountAt(nextDueAtMs, job, dueMs);
    if (tally === before && wasPaused === jobs.has(job, jobFlags.paused)) return;
    this.dropIfEmpty(before);
    // Its runs move or pause with it, though their rows are unchanged.
    for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = state.live.nextOfJob[slot] as number) {
      this.touchedRuns[slot >>> 5] = (this.touchedRuns[slot >>> 5] as number) | (1 << slot);
    }
  }

  private recountRun(slot: number): void {
    const { state } = this;
    const { live } = state;
    if (slot === 0 || slot > live.rows.capacity) return;
    const item = state.itemOfLive(slot);
    const before = this.uncount(item, slot);
    const name = countOfRun(state, slot, this.nowMs);
    const job = live.job[slot] as number;
    if (name !== undefined) {
      if (live.version[slot] !== state.jobs.revision[job]) this.spend(READ_WORK);
      const tally = this.beforeChange(this.tallyOf(job, state.classOfLive(slot).jobType));
      this.columns.cells[item] = tally.number * CELLS + kinds[name];
      addCell(tally, kinds[name], slot, 1);
      if (name === "queued") tally.waitingSince.add(item, waitingSinceMs(state, slot));
      if (name === "sleeping") recountAt(this.columns.nextWakeAtMs, slot, live.timerAtMs[slot] as number);
      if (name === "retrying") {
        if (live.needsSteps(slot) || mayFollowStop(state, slot)) this.spend(READ_WORK);
        const { sinceMs, hasOwnError } = troubleOf(state, slot);
        if (sinceMs !== undefined) tally.retryingSince.add(item, sinceMs);
        if (hasOwnError) tally.latestRetries.add(slot, -(live.token[slot] as number));
      }
    }
    this.dropIfEmpty(before);
    if (name === undefined) return;
    // With a run, a job stops being ordinary, and a dependent job stops being scheduled, though its own row may be unchanged.
    if (state.jobs.has(job, jobFlags.follows) || ((this.others[job >>> 5] as number) & (1 << job)) === 0) this.recountJob(job);
  }

  /** Adds the job to its side of the partition, and returns the number for its cell. */
  private classify(job: number, kind: number, tally: PlaceTally): number {
    const { state, byNumber, others } = this;
    if ((kind !== kinds.scheduled && kind !== kinds.paused) || !standsAlone(state, job)) {
      others[job >>> 5] = (others[job >>> 5] as number) | (1 << job);
      return tally.number;
    }
    const shared = state.classOf(job);
    let group = tally.ordinary.get(shared);
    if (group === undefined) {
      group = { number: this.freeNumbers.pop() ?? byNumber.length, tally, shared, scheduled: 0, paused: 0 };
      tally.ordinary.set(shared, (byNumber[group.number] = group));
    }
    if (kind === kinds.paused) group.paused++;
    else group.scheduled++;
    return group.number;
  }

  private leave(group: OrdinaryJobs, kind: number): PlaceTally {
    if (kind === kinds.paused) group.paused--;
    else group.scheduled--;
    if (group.scheduled + group.paused === 0) {
      group.tally.ordinary.delete(group.shared);
      this.byNumber[group.number] = undefined;
      this.freeNumbers.push(group.number);
    }
    return group.tally;
  }

  private spend(work: number): void {
    this.work += work;
    this.rowWork += work;
  }

  /** `slot` is 0 for a job. Returns the tally that the item was in. */
  private uncount(item: number, slot: number): PlaceTally | undefined {
    this.spend(ROW_WORK);
    const cell = this.columns.cells[item] as number;
    if (cell === 0) return undefined;
    const holder = this.byNumber[Math.floor(cell / CELLS)] as PlaceTally | OrdinaryJobs;
    const kind = cell & KIND_MASK;
    this.beforeChange(holder instanceof PlaceTally ? holder : holder.tally);
    const tally = holder instanceof PlaceTally ? holder : this.leave(holder, kind);
    if (slot === 0) this.others[item >>> 5] = (this.others[item >>> 5] as number) & ~(1 << item);
    this.columns.cells[item] = 0;
    addCell(tally, cell, slot, -1);
    if (kind === kinds.due || kind === kinds.queued) tally.waitingSince.remove(item);
    if (kind === kinds.retrying) tally.retryingSince.remove(item);
    if (kind === kinds.retrying) tally.latestRetries.remove(slot);
    return tally;
  }

  private tallyOf(job: number, jobType: string): PlaceTally {
    const { state, byNumber } = this;
    const shared = state.classOf(job);
    const namespace = state.spaceOf(job).name;
    let tally = this.byClass.get(shared);
    if (tally?.place.jobType === jobType && tally.place.namespace === namespace && byNumber[tally.number] === tally) return tally;
    const place = { namespace, jobType, queue: shared.queue.name };
    this.spend(PLACE_WORK);
    tally = this.byPlace.get(placeKey(place)) ?? new PlaceTally(place, this.freeNumbers.pop() ?? byNumber.length, this.columns);
    this.byPlace.set(placeKey(place), (byNumber[tally.number] = tally));
    this.byClass.set(shared, tally);
    return tally;
  }

  private dropIfEmpty(tally: PlaceTally | undefined): void {
    if (tally === undefined || tally.jobs + tally.runs > 0) return;
    this.byPlace.delete(placeKey(tally.place));
    this.byNumber[tally.number] = undefined;
    this.freeNumbers.push(tally.number);
  }
}

function recountAt(nextAtMs: Float64Array, row: number, atMs: number): void {
  const block = Math.floor(row / BLOCK_ROWS);
  nextAtMs[block] = Math.min(atMs, nextAtMs[block] || atMs);
}

function heapColumns(rows: number): HeapColumns {
  return { order: sparseColumn<Float64Array>(Float64Array, rows), heapIndex: sparseColumn<Uint32Array>(Uint32Array, rows) };
}

function spacesKnownUpTo({ hasFirstJobs, firstSpaces }: State): number {
  return hasFirstJobs ? firstSpaces.upTo : Number.POSITIVE_INFINITY;
}

/** Whether the job has no run, no chain and no failure that needs attention. */
export function standsAlone(state: State, job: number): boolean {
  const { jobs } = state;
  return jobs.liveHead[job] === 0 && ((jobs.flags[job] as number) & (jobFlags.follows | jobFlags.followed | jobFlags.dead)) === 0;
}

function flagsOf({ jobs }: State, job: number): number {
  const [last, isPaused] = [jobs.lastEnding(job), jobs.has(job, jobFlags.paused)];
  const letter = isPaused && jobs.has(job, jobFlags.dead) ? PAUSED_LETTER : 0;
  if (jobs.has(job, jobFlags.deleted)) return letter + DELETED;
  const failure = isFailure(last) ? FAILING + (endings[last] === "unknown" ? UNKNOWN : 0) : 0;
  return letter + failure + (isPaused ? PAUSED : 0);
}

function addCell(tally: PlaceTally, cell: number, slot: number, by: 1 | -1): void {
  tally.counts[cell & KIND_MASK] = (tally.counts[cell & KIND_MASK] as number) + by;
  if (slot === 0) tally.jobs += by;
  else tally.runs += by;
  if ((cell & FAILING) !== 0) tally.failing += by;
  if ((cell & UNKNOWN) !== 0) tally.unknown += by;
  if ((cell & PAUSED) !== 0) tally.paused += by;
  if ((cell & DELETED) !== 0) tally.deleted += by;
  if ((cell & PAUSED_LETTER) !== 0) tally.pausedLetters += by;
}

function blocksOf(rows: ColumnTable): number {
  return Math.ceil(rows.rowCount() / BLOCK_ROWS);
}

export function lowestRow(block: number, bits: number): number {
  return block * BLOCK_ROWS + 31 - Math.clz32(bits & -bits);
}

/** A run that somebody asked for later, or that has had an attempt, hasn't been waiting since its scheduled time. */
export function waitingSinceMs({ live }: State, slot: number): number {
  const isFirstWait = live.attempt[slot] === 0 && !live.isOfPast(slot);
  return (isFirstWait ? live.scheduledAtMs[slot] : live.timerAtMs[slot]) as number;
}

/** Spares reading the errors of most retrying runs. */
function mayFollowStop({ live, targetWaits }: State, slot: number): boolean {
  return live.lossesOf(slot) > 0 && targetWaits.rows.get(slot)?.attempt !== live.attempt[slot];
}

/** Since when a retrying run has failed without finishing a step. A worker that stops and hands it back is no failure. */
export function troubleOf(state: State, slot: number): { readonly sinceMs: number | undefined; readonly hasOwnError: boolean } {
  const { live, failedNodes, targetWaits, handBacks } = state;
  const hasOwnError = !mayFollowStop(state, slot) || !textMeans("stopping", lastErrorOf(state, live.sequence[slot] as number));
  const stored = [failedNodes.of(slot)?.sinceMs, targetWaits.rows.get(slot)?.sinceAtMs].filter((atMs) => atMs !== undefined);
  if (stored.length === 0 && !hasOwnError) return { sinceMs: undefined, hasOwnError };
  const attemptAtMs = handBacks.before(slot, (live.attempt[slot] as number) + 1)?.sinceMs ?? live.startedAtMs[slot];
  const firstMs = stored.length > 0 ? Math.min(...stored) : attemptAtMs || live.queuedAtMs(slot);
  const log = logOf(state, slot);
  return { sinceMs: Math.max(firstMs, (log && lastStep(log)?.endAtMs) ?? 0), hasOwnError };
}
