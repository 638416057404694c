// Owns: how many jobs are due in each minute of the coming days, by their schedules as they are now.
// (F1) One pass over the table counts jobs by schedule: all jobs of a cron expression are due together, those of an interval by where in it
//      they are. Then each schedule is played once, however many jobs have it.
// - It is made in steps that hold no turn for long, and kept for a while: who looks again looks at the same one.
// - A job that runs after others is counted with the first job of its chain (chainheads.ts), in the minute in which that one is due.
// - Paused jobs are not in it, nor runs that will be skipped because an earlier one is not over: nobody can know those.

import { withDays } from "../../../planner/calendars.ts";
import { scheduleOnce, type DueTimes } from "../../../schedule/schedule.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import type { SharedSchedule } from "../../../definition/stored.ts";
import type { State } from "../../../jobs/state.ts";
import type { Space } from "../../../jobs/tables/groups.ts";
import { isWanted, needOf, type Wanted } from "../../../jobs/views/demand.ts";
import { limits } from "../../../limits.ts";
import { ChainHeads } from "./chainheads.ts";

const MINUTE_MS = 60_000;
/** Of the first looks after a start each step takes ten times as long as later: they are short enough for those. */
const STEP_ROWS = 256;
/** Due times that one step asks cron expressions for, how many of these it begins with, and minutes that it adds jobs of intervals to. */
const STEP_TIMES = 8;
const STEP_CRONS = 2;
const STEP_MINUTES = 256;
const STEP_GROUPS = 128;
/** Edges that one step follows for one job, and how many rows such a job counts for. */
const STEP_EDGES = 16;
const FOLLOWER_ROWS = 8;
/** Of the groups of jobs that are due together, so many of the largest are remembered. */
const LARGEST = 256;

/** Jobs that are due together, by their cron expression: one of them, as an example, and how many there are, with their followers. */
export type ScheduleGroup = { readonly ref: number; readonly job: number; readonly count: number; readonly followers: number };

/** Due times by minute from `fromMs` on. */
export type ComputedForecast = {
  readonly fromMs: number;
  readonly perMinute: Float64Array;
  /** False where some schedules were left out, because there are too many due times to play them all. */
  readonly isWhole: boolean;
  /** The largest groups, largest first, for telling what makes a minute busy. */
  readonly largest: readonly ScheduleGroup[];
  /** By minute: a job that is due then, or 0. Groups leave out one-shots, intervals and rare expressions. */
  readonly examples: Uint32Array;
  /** A job with an interval below a minute, or 0. */
  readonly steadyExample: number;
};

export class ForecastMaker {
  private readonly state: State;
  private readonly spaces: ReadonlySet<Space> | undefined;
  private readonly queue: string | undefined;
  /** By class: 1 for those whose jobs are wanted. */
  private readonly classes: Uint8Array | undefined;
  private readonly fromMs: number;
  private readonly perMinute: Float64Array;
  /** Jobs of intervals shorter than a minute, per minute, from the one in which they are due next. */
  private readonly steady: Float64Array;
  /** Jobs whose due times are spread over some time, as what changes from one minute to the next. */
  private readonly spread: Float64Array;
  /** By cron expression: how many jobs have it, one of them, and when they are due next. A Map would hold a turn whenever it grows. */
  private readonly counts: Uint32Array;
  private readonly examples: Uint32Array;
  private readonly followers: Uint32Array;
  private readonly firstMs: Float64Array;
  private readonly byMinute: Uint32Array;
  private steadyExample = 0;
  /** Undefined in a forecast of slots: followers don't need theirs at the same time. */
  private readonly heads: ChainHeads | undefined;
  /** By schedule: jobs by the minute in which they are due next. */
  private readonly intervals = new Map<number, Map<number, { count: number; readonly job: number }>>();
  private job = 0;
  /** Cron expressions by how many jobs have them, in steps of about an eighth. */
  private readonly sizes: number[][] = [];
  private sized = 0;
  private largest: readonly ScheduleGroup[] = [];
  private playing: { readonly schedule: DueTimes; readonly count: number; readonly jitterMs: number; afterMs: number } | undefined;
  private played = 0;
  private stage: "rows" | "intervals" | "sizes" | "crons" = "rows";

  /** `spaces`, `queue`, `wanted`: of the jobs in these namespaces, in this queue, and for machines with such tags alone. */
  constructor(state: State, fromMs: number, minutes: number, spaces?: ReadonlySet<Space>, queue?: string, wanted?: Wanted) {
    this.state = state;
    this.spaces = spaces;
    this.queue = queue;
    this.classes = wanted && state.classes.fitting(({ spec }) => isWanted(needOf(spec), wanted));
    this.fromMs = Math.floor(fromMs / MINUTE_MS) * MINUTE_MS;
    this.perMinute = new Float64Array(minutes);
    this.steady = new Float64Array(minutes);
    this.spread = new Float64Array(minutes + 1);
    const { end } = state.schedules;
    [this.counts, this.examples, this.firstMs] = [new Uint32Array(end), new Uint32Array(end), new Float64Array(end)];
    [this.followers, this.byMinute] = [new Uint32Array(end), new Uint32Array(minutes)];
    this.heads = wanted === undefined ? new ChainHeads(state) : undefined;
  }

  /** Goes on for some tens of microseconds; true when it is done. */
  step(): boolean {
    if (this.stage === "rows") this.count();
    else if (this.stage === "intervals") this.playIntervals();
    else if (this.stage === "sizes") this.bySize();
    else return this.playCrons();
    return false;
  }

  result(): ComputedForecast {
    const isWhole = this.sizes.length === 0 && this.playing === undefined;
    const { fromMs, perMinute, largest, byMinute, steadyExample } = this;
    return { fromMs, perMinute, isWhole, largest, examples: byMinute, steadyExample };
  }

  /** (F1) */
  private count(): void {
    const { spaces, queue, classes, heads } = this;
    const { jobs } = this.state;
    const { flags, dueAtMs } = jobs;
    let end = Math.min(this.job + STEP_ROWS, jobs.rows.rowCount());
    const untilMs = this.fromMs + this.perMinute.length * MINUTE_MS;
    let { job } = this;
    for (; job < end; job++) {
      const dueMs = dueAtMs[job] as number;
      const has = (flags[job] as number) & (jobFlags.used | jobFlags.paused | jobFlags.deleted | jobFlags.follows);
      const follows = has === (jobFlags.used | jobFlags.follows);
      if (!follows && (has !== jobFlags.used || dueMs === 0 || dueMs >= untilMs)) continue;
      if (spaces !== undefined && !spaces.has(this.state.spaceOf(job))) continue;
      if (classes !== undefined && classes[jobs.class[job] as number] !== 1) continue;
      if (queue !== undefined && this.state.classOf(job).queue.name !== queue) continue;
      const head = follows && heads !== undefined ? heads.of(job, STEP_EDGES) : 0;
      if (head === undefined) break;
      if (follows) end -= FOLLOWER_ROWS;
      if (dueMs !== 0 && dueMs < untilMs) this.due(job, job);
      const isSeen = head !== 0 && jobs.pool.has(head) && spaces?.has(this.state.spaceOf(head)) !== false;
      if (isSeen && dueAtMs[head] !== 0 && (dueAtMs[head] as number) < untilMs) this.due(job, head);
    }
    this.job = job;
    if (job >= jobs.rows.rowCount()) this.stage = "intervals";
  }

  /** Counts a job at the due times of `head`, which is the job itself unless it runs after others. */
  private due(job: number, head: number): void {
    const { jobs, schedules } = this.state;
    const dueMs = jobs.dueAtMs[head] as number;
    const minute = Math.max(0, Math.floor((dueMs - this.fromMs) / MINUTE_MS));
    const ref = jobs.schedule[head] as number;
    if (ref !== 0 && schedules.value(ref).kind === "every") return this.phase(ref, minute, job);
    if (ref === 0) this.add(minute, 1);
    else this.grouped(ref, job, dueMs, job !== head);
    // In the first two minutes, the next due time of an expression may be that of a job that runs all the time.
    if (job === head && (ref === 0 || minute > 1)) this.byMinute[minute] ||= job;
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

  /** One that is newer than the forecast is left out. */
  private grouped(ref: number, job: number, dueMs: number, isFollower: boolean): void {
    const { counts, firstMs } = this;
    const count = counts[ref];
    if (count === undefined) return;
    counts[ref] = count + 1;
    if (count === this.followers[ref]) this.examples[ref] = job;
    if (isFollower) this.followers[ref] = (this.followers[ref] as number) + 1;
    if (count === 0 || dueMs < (firstMs[ref] as number)) firstMs[ref] = dueMs;
  }

  private playIntervals(): void {
    const next = this.intervals.entries().next().value;
    if (next === undefined) {
      this.spreadSteady();
      this.stage = "sizes";
      return;
    }
    const [ref, phases] = next;
    const shared = this.scheduleOf(ref);
    if (shared?.kind !== "every") return void this.intervals.delete(ref);
    const { everyMs } = shared;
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

  /** Minutes from the first due time to the first one that lies in a later minute than `sinceMinutes`. */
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

  /** There may be hundreds of thousands: to sort them would hold the turn. */
  private bySize(): void {
    const { counts, sizes } = this;
    const end = Math.min(this.sized + STEP_GROUPS, counts.length);
    for (let ref = this.sized; ref < end; ref++) {
      const count = counts[ref] as number;
      if (count === 0) continue;
      const size = Math.floor(8 * Math.log2(count));
      while (sizes.length <= size) sizes.push([]);
      sizes[size]?.push(ref);
    }
    this.sized = end;
    if (end < counts.length) return;
    this.largest = this.largestGroups();
    this.stage = "crons";
  }

  private largestGroups(): ScheduleGroup[] {
    const refs: number[] = [];
    for (let size = this.sizes.length - 1; size >= 0 && refs.length < LARGEST; size--) {
      refs.push(...(this.sizes[size] ?? []).slice(0, LARGEST - refs.length));
    }
    const groups = refs.map((ref) => {
      return { ref, job: this.examples[ref] as number, count: this.counts[ref] as number, followers: this.followers[ref] as number };
    });
    return groups.sort((a, b) => b.count - a.count);
  }

  /** The largest groups first; beyond a bound the small ones are left out. */
  private playCrons(): boolean {
    const untilMs = this.fromMs + this.perMinute.length * MINUTE_MS;
    for (let times = 0, begun = 0; times < STEP_TIMES; times++) {
      if (this.playing === undefined && begun++ === STEP_CRONS) return false;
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

  /** Ids are spread evenly, so in each minute from then on as many of them are due. */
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
      // What is left of fractions is no job.
      this.add(minute, Math.max(0, Math.round(sum * 1000) / 1000));
    }
    return true;
  }

  /** It may have gone since the table was looked through. */
  private scheduleOf(ref: number): SharedSchedule | undefined {
    const { schedules } = this.state;
    return schedules.text(ref) === "" ? undefined : schedules.value(ref);
  }

  private nextCron(): ForecastMaker["playing"] {
    while (this.sizes.length > 0) {
      const ref = this.sizes.at(-1)?.pop();
      if (ref === undefined) {
        this.sizes.pop();
        continue;
      }
      const shared = this.scheduleOf(ref);
      if (shared === undefined || shared.kind === "every") continue;
      const jitterMs = shared.kind === "any" ? (shared.jitterMs ?? 0) : 0;
      const afterMs = Math.max(this.fromMs, this.firstMs[ref] as number) - jitterMs - 1;
      return { schedule: scheduleOnce(withDays(this.state, shared)), count: this.counts[ref] as number, jitterMs, afterMs };
    }
    return undefined;
  }
}
