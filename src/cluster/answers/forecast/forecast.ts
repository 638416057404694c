// Forecasts how many jobs are due in each minute of the coming days, working in short steps so it doesn't block the event loop.
// (F1) Jobs are grouped by cron expression, or by interval and phase, in a single table scan. Each schedule is then expanded only once.
// - A dependent job is counted in the minute when the head of its chain is due.
// - Paused jobs, runs that a user has skipped and those beyond `max_executions` are excluded. An overlap's skips can't be predicted.

import { MINUTE_MS } from "../../../base/duration.ts";
import { isSeriesJob } from "../../../jobs/schedules/events.ts";
import { runCountOf } from "../../../jobs/schedules/run-counts.ts";
import { ScheduleBook } from "../../../planner/schedulebook.ts";
import { withDays } from "../../../planner/schedules/calendars.ts";
import { scheduleOnce, type DueTimes } from "../../../schedule/schedule.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import type { SharedSchedule } from "../../../definition/stored.ts";
import type { State } from "../../../jobs/state.ts";
import type { Space } from "../../../jobs/tables/groups.ts";
import { matchesDemand, needOf, type Wanted } from "../../../jobs/views/demand.ts";
import { limits } from "../../../limits.ts";
import { countingEnds } from "../../../definition/spec.ts";
import { delayOf } from "../../../definition/jitter.ts";
import { hasOwnAnchor, withWindow, type InternedSchedule, type Window } from "../../../definition/per-job.ts";

/** Table rows scanned per step. Kept small because steps are ten times slower just after startup. */
const STEP_ROWS = 256;
/**
 * In one step, the forecast may compute this many cron times, begin this many cron expressions, and update this many minutes for interval
 * jobs.
 */
const STEP_TIMES = 4;
const STEP_CRONS = 1;
const STEP_MINUTES = 256;
const STEP_GROUPS = 128;
/** A step follows up to `STEP_EDGES` dependency edges per job. A dependent job counts as `FOLLOWER_ROWS` extra rows of work. */
const STEP_EDGES = 16;
const FOLLOWER_ROWS = 8;
/** How many times of one series, and of another job with its own times, are computed. Each takes a step, because a search can be slow. */
const SERIES_TIMES_MAX = 2_048;
const OWN_TIMES_MAX = 256;
const LARGEST = 256;

/** Jobs that share a cron expression. `job` is one of them. `followers` counts their downstream jobs, and is part of `count`. */
export type ScheduleGroup = {
  readonly ref: number;
  readonly schedule: SharedSchedule | undefined;
  readonly job: number;
  readonly count: number;
  readonly followers: number;
};

/** How many runs are due in each minute, starting at `fromMs`. */
export type ComputedForecast = {
  readonly fromMs: number;
  readonly perMinute: Float64Array;
  /** False if some schedules were left out because there were too many due times to compute. */
  readonly isWhole: boolean;
  /** The largest groups in descending order, used to explain busy minutes. */
  readonly largest: readonly ScheduleGroup[];
  /** One example job that is due in each minute, or 0. This covers jobs that `largest` leaves out, such as one-off jobs. */
  readonly examples: Uint32Array;
  /** One example of a job that runs more than once a minute, or 0 if there is none. */
  readonly steadyExample: number;
};

export class ForecastBuilder {
  private readonly state: State;
  private readonly spaces: ReadonlySet<Space> | undefined;
  private readonly queue: string | undefined;
  private readonly wanted: Wanted | undefined;
  private readonly fromMs: number;
  private readonly perMinute: Float64Array;
  /** The run rates of jobs that run more than once a minute. Each job's rate is added to the minute of its next run. */
  private readonly steady: Float64Array;
  /** The number of runs per minute for jobs that have jitter. Each element holds the change from the previous minute. */
  private readonly spread: Float64Array;
  /**
   * The job count, an example job and the next due time for each cron expression. We use arrays, because resizing a large Map would block
   * the event loop.
   */
  private readonly counts: Uint32Array;
  private readonly examples: Uint32Array;
  private readonly followers: Uint32Array;
  /** A job with this cron expression that starts a chain, or 0. It makes a better example than a job that merely shares the schedule. */
  private readonly chainExamples: Uint32Array;
  private readonly firstMs: Float64Array;
  private readonly byMinute: Uint32Array;
  private steadyExample = 0;
  /** Undefined when forecasting the demand for slots. Later jobs in a chain don't need a slot while its first job runs. */
  private readonly heads: ChainHeads | undefined;
  /** Jobs that run at an interval. They are grouped by schedule, and then by the minute when they are next due. */
  private readonly intervals = new Map<number, Map<number, { count: number; readonly job: number }>>();
  private readonly windows: WindowGroups;
  private job = 0;
  /** Cron expressions, bucketed by job count on a log scale: eight buckets for each power of two. */
  private readonly sizes: number[][] = [];
  private sized = 0;
  private largest: readonly ScheduleGroup[] = [];
  private playing: { readonly schedule: DueTimes; readonly count: number; readonly jitterMs: number; afterMs: number } | undefined;
  private played = 0;
  private readonly book: ScheduleBook;
  private ownTimes = 0;
  /** The jobs with their own times that the last rows had. */
  private readonly walks: Generator<void, void>[] = [];
  private isCut = false;
  private stage: "rows" | "intervals" | "sizes" | "crons" = "rows";

  /** `spaces`, `queue` and `wanted` filter the jobs by namespace, queue and worker tags. */
  constructor(state: State, fromMs: number, minutes: number, spaces?: ReadonlySet<Space>, queue?: string, wanted?: Wanted) {
    this.state = state;
    this.book = new ScheduleBook(state);
    this.spaces = spaces;
    this.queue = queue;
    this.wanted = wanted;
    this.fromMs = Math.floor(fromMs / MINUTE_MS) * MINUTE_MS;
    this.perMinute = new Float64Array(minutes);
    this.steady = new Float64Array(minutes);
    this.spread = new Float64Array(minutes + 1);
    this.windows = new WindowGroups(state, this.fromMs, this.fromMs + minutes * MINUTE_MS);
    const { end } = this.windows;
    [this.counts, this.examples, this.firstMs] = [new Uint32Array(end), new Uint32Array(end), new Float64Array(end)];
    [this.followers, this.byMinute] = [new Uint32Array(end), new Uint32Array(minutes)];
    this.chainExamples = new Uint32Array(end);
    this.heads = wanted === undefined ? new ChainHeads(state) : undefined;
  }

  /** Does the next piece of work, which takes tens of microseconds. Returns true once the forecast is complete. */
  step(): boolean {
    const [walk] = this.walks;
    if (walk !== undefined) {
      if (walk.next().done === true) this.walks.shift();
    } else if (this.stage === "rows") this.count();
    else if (this.stage === "intervals") this.playIntervals();
    else if (this.stage === "sizes") this.bySize();
    else return this.playCrons();
    return false;
  }

  result(): ComputedForecast {
    const isWhole = this.sizes.length === 0 && this.playing === undefined && this.windows.isWhole && !this.isCut;
    const { fromMs, perMinute, largest, byMinute, steadyExample } = this;
    return { fromMs, perMinute, isWhole, largest, examples: byMinute, steadyExample };
  }

  /** Groups the next batch of rows by schedule (F1). */
  private count(): void {
    const { spaces, queue, wanted, heads } = this;
    const { jobs } = this.state;
    const { flags, dueAtMs } = jobs;
    let end = Math.min(this.job + STEP_ROWS, jobs.rows.rowCount());
    const untilMs = this.fromMs + this.perMinute.length * MINUTE_MS;
    let { job } = this;
    for (; job < end && this.walks.length === 0; job++) {
      const dueMs = dueAtMs[job] as number;
      const has = (flags[job] as number) & (jobFlags.used | jobFlags.paused | jobFlags.deleted | jobFlags.follows);
      const follows = has === (jobFlags.used | jobFlags.follows);
      if (!follows && (has !== jobFlags.used || dueMs === 0 || dueMs >= untilMs)) continue;
      if (spaces !== undefined && !spaces.has(this.state.spaceOf(job))) continue;
      if (wanted !== undefined && !matchesDemand(needOf(this.state.classOf(job).spec), wanted)) continue;
      if (queue !== undefined && this.state.classOf(job).queue.name !== queue) continue;
      const head = follows && heads !== undefined ? heads.of(job, STEP_EDGES) : 0;
      if (head === undefined) break;
      if (follows) end -= FOLLOWER_ROWS;
      if (dueMs !== 0 && dueMs < untilMs) this.due(job, job);
      const isVisible = head !== 0 && jobs.pool.has(head) && spaces?.has(this.state.spaceOf(head)) !== false;
      if (isVisible && dueAtMs[head] !== 0 && (dueAtMs[head] as number) < untilMs) this.due(job, head);
    }
    this.job = job;
    if (job >= jobs.rows.rowCount()) this.stage = "intervals";
  }

  /** Counts a run of `job` each time `head` is due. For a job without upstream jobs, `head` is the job itself. */
  private due(job: number, head: number): void {
    const { state } = this;
    if (!this.hasOwnTimes(head)) return this.dueWithSchedule(job, head);
    if (this.ownTimes < limits.forecastSeriesTimesMax)
      return void this.walks.push(this.addOwnTimes(job, head, state.jobs.generation[head] as number));
    // Past the limit, only the first run of a series counts.
    this.isCut = true;
    if (isSeriesJob(state, head)) this.add(this.minuteOf(state.jobs.dueAtMs[head] as number), 1);
    else this.dueWithSchedule(job, head);
  }

  private minuteOf(atMs: number): number {
    return Math.max(0, Math.floor((atMs - this.fromMs) / MINUTE_MS));
  }

  private dueWithSchedule(job: number, head: number): void {
    const { jobs, schedules } = this.state;
    const dueMs = jobs.dueAtMs[head] as number;
    const minute = this.minuteOf(dueMs);
    const ref = jobs.schedule[head] as number;
    if (ref !== 0 && this.windows.simplyRepeats(head, schedules.value(ref))) return this.phase(ref, minute, job);
    if (ref === 0) this.add(minute, 1);
    else this.grouped(this.windows.numberOf(head), job, dueMs, head);
    // A cron job that is due in the forecast's first two minutes may simply run every minute, so don't use it as an example.
    if (job === head && (ref === 0 || minute > 1)) this.byMinute[minute] ||= job;
  }

  /** Whether the job's runs differ from those of others with its schedule. */
  private hasOwnTimes(job: number): boolean {
    const { state } = this;
    return isSeriesJob(state, job) || state.skips.has(job) || state.jobs.has(job, jobFlags.counted);
  }

  /** If it has too many, only the first runs of a series count, and any other job counts with its schedule. */
  private *addOwnTimes(job: number, head: number, generation: number): Generator<void, void> {
    const { state, book } = this;
    const { jobs } = state;
    const untilMs = this.fromMs + this.perMinute.length * MINUTE_MS;
    const revision = jobs.revision[head] as number;
    // Entries are applied between steps.
    const isGone = (): boolean => !jobs.is(head, generation, revision) || !jobs.enabled(head);
    if (isGone()) return;
    const isSeries = isSeriesJob(state, head);
    const { made = 0, most = Infinity } = runCountOf(state, head) ?? {};
    const skipped = book.skipped(head);
    const minutes: number[] = [];
    let dueMs = jobs.dueAtMs[head] as number;
    const hasMore = (): boolean => dueMs !== 0 && dueMs < untilMs && made + minutes.length < most;
    for (let left = isSeries ? SERIES_TIMES_MAX : OWN_TIMES_MAX; left > 0 && hasMore(); left--, this.ownTimes++) {
      yield;
      if (isGone()) break;
      if (!skipped.includes(dueMs)) minutes.push(this.minuteOf(dueMs));
      dueMs = book.next(head, dueMs);
    }
    this.isCut ||= hasMore() && !isGone();
    const nextMs = jobs.dueAtMs[head] as number;
    if (hasMore() && !isSeries && !isGone() && nextMs !== 0 && nextMs < untilMs) return this.dueWithSchedule(job, head);
    for (const minute of minutes) {
      this.add(minute, 1);
      this.byMinute[minute] ||= job;
    }
  }

  private add(minute: number, count: number): void {
    this.perMinute[minute] = (this.perMinute[minute] as number) + count;
  }

  private phase(ref: number, minute: number, job: number): void {
    let phases = this.intervals.get(ref);
    if (phases === undefined) this.intervals.set(ref, (phases = new Map()));
    const phase = phases.get(minute);
    if (phase === undefined) phases.set(minute, { count: 1, job });
    else phase.count++;
  }

  /** Adds a job to its schedule's group, unless the schedule was created after the forecast started. */
  private grouped(ref: number, job: number, dueMs: number, head: number): void {
    const { counts, firstMs } = this;
    const count = counts[ref];
    if (count === undefined) return;
    counts[ref] = count + 1;
    if (count === this.followers[ref]) this.examples[ref] = job;
    if (count === 0 || dueMs < (firstMs[ref] as number)) firstMs[ref] = dueMs;
    if (job === head) return;
    this.followers[ref] = (this.followers[ref] as number) + 1;
    if (this.queue === undefined || this.state.classOf(head).queue.name === this.queue) this.chainExamples[ref] ||= head;
  }

  private playIntervals(): void {
    const next = this.intervals.entries().next().value;
    if (next === undefined) {
      this.spreadSteady();
      this.stage = "sizes";
      return;
    }
    const [ref, phases] = next;
    const shared = this.windows.scheduleOf(ref);
    const rule = shared?.kind === "any" ? shared.of[0] : shared;
    if (rule?.kind !== "every") return void this.intervals.delete(ref);
    const { everyMs } = rule;
    let added = 0;
    for (const [minute, { count, job }] of phases) {
      if (added >= STEP_MINUTES) return;
      phases.delete(minute);
      added++;
      if (everyMs <= MINUTE_MS) this.steadyExample = job;
      if (everyMs < MINUTE_MS) {
        this.steady[minute] = (this.steady[minute] as number) + (count * MINUTE_MS) / everyMs;
        continue;
      }
      for (let at = minute; at < this.perMinute.length; at = minute + this.later(at - minute, everyMs), added++) {
        this.add(at, count);
        if (everyMs > MINUTE_MS) this.byMinute[at] ||= job;
      }
    }
    this.intervals.delete(ref);
  }

  /** Returns the minute of the next run after `sinceMinutes`. The result and `sinceMinutes` are both relative to the first run. */
  private later(sinceMinutes: number, everyMs: number): number {
    const times = Math.floor((sinceMinutes * MINUTE_MS) / everyMs) + 1;
    return Math.max(sinceMinutes + 1, Math.floor((times * everyMs) / MINUTE_MS));
  }

  private spreadSteady(): void {
    let sum = 0;
    for (let minute = 0; minute < this.perMinute.length; minute++) {
      sum += this.steady[minute] as number;
      this.add(minute, sum);
    }
  }

  /** Buckets the cron expressions by job count, because fully sorting hundreds of thousands of them would block the event loop. */
  private bySize(): void {
    const { counts, sizes } = this;
    const end = Math.min(this.sized + STEP_GROUPS, this.windows.used);
    for (let ref = this.sized; ref < end; ref++) {
      const count = counts[ref] as number;
      if (count === 0) continue;
      const size = Math.floor(8 * Math.log2(count));
      while (sizes.length <= size) sizes.push([]);
      sizes[size]?.push(ref);
    }
    this.sized = end;
    if (end < this.windows.used) return;
    this.largest = this.largestGroups();
    this.stage = "crons";
  }

  private largestGroups(): ScheduleGroup[] {
    const refs: number[] = [];
    for (let size = this.sizes.length - 1; size >= 0 && refs.length < LARGEST; size--) {
      refs.push(...(this.sizes[size] ?? []).slice(0, LARGEST - refs.length));
    }
    const groups = refs.map((ref) => {
      const job = this.chainExamples[ref] || (this.examples[ref] as number);
      const schedule = this.windows.scheduleOf(ref);
      return { ref: this.windows.refOf(ref), schedule, job, count: this.counts[ref] as number, followers: this.followers[ref] as number };
    });
    return groups.sort((a, b) => b.count - a.count);
  }

  /** Expands cron expressions into due times. The most widely used go first, so that few jobs are left out if we hit the limit. */
  private playCrons(): boolean {
    const untilMs = this.fromMs + this.perMinute.length * MINUTE_MS;
    for (let times = 0, started = 0; times < STEP_TIMES; times++) {
      if (this.playing === undefined && started++ === STEP_CRONS) return false;
      const playing = (this.playing ??= this.nextCron());
      if (playing === undefined || this.played >= limits.forecastTimesMax) return this.addSpread();
      const dueMs = playing.schedule.nextAfter(playing.afterMs);
      this.played++;
      if (dueMs === undefined || dueMs >= untilMs) {
        this.playing = undefined;
        continue;
      }
      if (playing.jitterMs > 0) this.addOver(dueMs, playing);
      else this.add(Math.floor((dueMs - this.fromMs) / MINUTE_MS), playing.count);
      playing.afterMs = dueMs;
    }
    return false;
  }

  /** Spreads `count` runs equally over the minutes of the jitter window, since the jobs' jitter offsets are evenly distributed. */
  private addOver(dueMs: number, { count, jitterMs }: { readonly count: number; readonly jitterMs: number }): void {
    const { spread } = this;
    const minutes = Math.ceil((jitterMs + 1) / MINUTE_MS);
    const begin = Math.floor((dueMs - this.fromMs) / MINUTE_MS);
    const [first, end] = [Math.max(0, begin), Math.min(Math.max(0, begin + minutes), spread.length - 1)];
    spread[first] = (spread[first] as number) + count / minutes;
    spread[end] = (spread[end] as number) - count / minutes;
  }

  private addSpread(): true {
    let sum = 0;
    for (let minute = 0; minute < this.perMinute.length; minute++) {
      sum += this.spread[minute] as number;
      // Round away floating-point error.
      this.add(minute, Math.max(0, Math.round(sum * 1000) / 1000));
    }
    return true;
  }

  private nextCron(): ForecastBuilder["playing"] {
    while (this.sizes.length > 0) {
      const ref = this.sizes.at(-1)?.pop();
      if (ref === undefined) {
        this.sizes.pop();
        continue;
      }
      const shared = this.windows.scheduleOf(ref);
      if (shared === undefined || shared.kind === "every") continue;
      const jitterMs = shared.kind === "any" ? (shared.jitterMs ?? 0) : 0;
      const afterMs = Math.max(this.fromMs, this.firstMs[ref] as number) - jitterMs - 1;
      return { schedule: scheduleOnce(withDays(this.state, shared)), count: this.counts[ref] as number, jitterMs, afterMs };
    }
    return undefined;
  }
}

// Finds the head of a dependent job's chain, for forecasts. The head is the scheduled job that starts the chain.
// - Jobs downstream of a paused job are left out. So are jobs that only run on failure, because forecasts assume that runs succeed.
// - If a job has several heads, the head that is due last is used, since that head usually runs least often.

const ON_FAILURE = countingEnds.indexOf("failure");
const NONE = 0xffff_ffff;

class ChainHeads {
  private readonly state: State;
  /** The head of each job's chain, or 0 if it hasn't been looked up yet. */
  private heads: Uint32Array | undefined;
  private readonly open: { readonly job: number; edge: number; head: number }[] = [];

  constructor(state: State) {
    this.state = state;
  }

  /** Returns the head of the job's chain, or 0 if none. Returns undefined if it stopped at `edgesMax` edges; call again to resume. */
  of(job: number, edgesMax: number): number | undefined {
    const {
      open,
      state: { jobs, links },
    } = this;
    const heads = (this.heads ??= new Uint32Array(jobs.rows.rowCount()));
    if (open[0]?.job !== job) open.length = 0;
    if (open.length === 0 && heads[job] === 0) this.enter(heads, job);
    for (let left = edgesMax, top = open.at(-1); top !== undefined; top = open.at(-1)) {
      if (left-- === 0) return undefined;
      const edge = top.head === NONE ? undefined : links.edgesOf(top.job)[top.edge];
      if (edge === undefined) {
        heads[top.job] = top.head || NONE;
        open.pop();
        continue;
      }
      const head = edge.on === ON_FAILURE ? NONE : this.known(heads, edge.upstream);
      if (head === 0) {
        this.enter(heads, edge.upstream);
        continue;
      }
      top.edge++;
      if (head === NONE || top.head === 0 || (jobs.dueAtMs[head] as number) > (jobs.dueAtMs[top.head] as number)) top.head = head;
    }
    return heads[job] === NONE ? 0 : (heads[job] ?? 0);
  }

  /** Marks the job so the walk can't visit it twice, even if jobs change between steps. */
  private enter(heads: Uint32Array, job: number): void {
    heads[job] = NONE;
    this.open.push({ job, edge: 0, head: 0 });
  }

  private known(heads: Uint32Array, job: number): number {
    const { jobs } = this.state;
    if (job === 0 || !jobs.pool.has(job) || jobs.has(job, jobFlags.paused) || jobs.has(job, jobFlags.deleted)) return NONE;
    if (jobs.has(job, jobFlags.follows)) return heads[job] ?? NONE;
    return jobs.dueAtMs[job] === 0 ? NONE : job;
  }
}

// Groups the jobs that have their own windows. Most windows neither begin nor end within a forecast, so most such jobs stay in the group
// of their shared schedule. The others get numbers after those of the shared schedules.

class WindowGroups {
  /** False if some jobs were left out, because they would have made too many groups. */
  isWhole = true;
  /** How many group numbers there can be. */
  readonly end: number;
  private readonly state: State;
  private readonly fromMs: number;
  private readonly untilMs: number;
  private readonly first: number;
  private readonly numbers = new Map<string, number>();
  private readonly groups: (readonly [ref: number, window: Window])[] = [];

  constructor(state: State, fromMs: number, untilMs: number) {
    this.state = state;
    this.fromMs = fromMs;
    this.untilMs = untilMs;
    this.first = state.schedules.end;
    this.end = this.first + Math.min(state.jobs.pool.count, limits.forecastWindowsMax);
  }

  /** Whether the job repeats at one interval, from its next due time until the forecast ends. */
  simplyRepeats(job: number, shared: InternedSchedule): boolean {
    if (shared.kind !== "any") return shared.kind === "every";
    const isInterval = hasOwnAnchor(shared) && shared.of.length === 1 && shared.of[0]?.kind === "every" && shared.calendar === undefined;
    return isInterval && (shared.endMs === undefined || this.state.windows.of(job).endMs >= this.untilMs);
  }

  /** Returns `end` if the job has no group. */
  numberOf(job: number): number {
    const { jobs, schedules, windows } = this.state;
    const ref = jobs.schedule[job] as number;
    if (ref >= this.first) return this.end;
    const shared = schedules.value(ref);
    if (shared.own === undefined) return ref;
    const own = windows.of(job);
    const delayMs = shared.kind === "any" && shared.jitterMs !== undefined ? delayOf(jobs.idHash[job] as number, shared.jitterMs) : 0;
    // Every start up to the next run gives the same runs.
    const startMs = own.startMs <= this.fromMs ? 0 : Math.max(own.startMs, (jobs.dueAtMs[job] as number) - delayMs);
    const endMs = shared.kind === "any" && shared.endMs !== undefined ? Math.min(own.endMs, this.untilMs) : this.untilMs;
    if (startMs === 0 && endMs === this.untilMs && !hasOwnAnchor(shared)) return ref;
    const name = `${ref} ${startMs} ${endMs} ${own.anchorMs}`;
    const known = this.numbers.get(name);
    if (known !== undefined) return known;
    const number = this.first + this.groups.length;
    if (number === this.end) this.isWhole = false;
    else {
      this.groups.push([ref, { startMs, endMs, anchorMs: own.anchorMs }]);
      this.numbers.set(name, number);
    }
    return number;
  }

  /** One more than the highest number so far. */
  get used(): number {
    return this.first + this.groups.length;
  }

  /** The reference of the group's shared schedule. */
  refOf(number: number): number {
    return this.groups[number - this.first]?.[0] ?? number;
  }

  /** Returns undefined if the schedule was deleted after the table was scanned. */
  scheduleOf(number: number): SharedSchedule | undefined {
    const { schedules } = this.state;
    const [ref, window] = this.groups[number - this.first] ?? [number, { startMs: 0, endMs: this.untilMs, anchorMs: 0 }];
    return schedules.text(ref) === "" ? undefined : withWindow(schedules.value(ref), window);
  }
}
