// Owns: due times for the planner: interned schedules compiled once, and what many jobs of one schedule ask again and again kept for
// the next who asks. Cron and zones are evaluated here, on the leader, and nowhere in apply.
// (B1) A due time in a row may be none of its schedule: it was computed with other zone data. It stands for the nearest one that the
//      schedule has, of two that are as near for the earlier; so a time that moved by an hour fires once, not a second time an hour later.
// (B3) A series is in its job's definition, which is read and compiled only when the job is due or changes (series.ts).
// (B2) A job with jitter is due so much later than its schedule says. All that is kept is in the schedule's own time, which its jobs share.

import { compileSchedule, scheduleOfJob } from "../schedule/schedule.ts";
import type { DueTimes } from "../schedule/schedule.ts";
import { IntervalSchedule } from "../schedule/interval.ts";
import { newestOf, rangeOf, type DueRange } from "../schedule/ranges.ts";
import { delayOf } from "../schedule/spread.ts";
import { Later } from "../schedule/together.ts";
import { isSeries, isTimed } from "../definition/spec.ts";
import { withWindow } from "../definition/per-job.ts";
import type { Window } from "../definition/per-job.ts";
import type { EventSpan, ScheduleSpec, WhenSpec } from "../definition/spec.ts";
import type { State } from "../jobs/state.ts";
import type { CalendarRow } from "../jobs/schedules/calendars.ts";
import { limits } from "../limits.ts";
import { calendarFor, withDays } from "./schedules/calendars.ts";
import { afterEndOf, dueAfterEnd } from "../definition/afterend.ts";
import { NEXT_RUN } from "../jobs/schedules/skips.ts";
import { isRecorded, isSeriesJob, mayHaveEvents } from "../jobs/schedules/events.ts";
import { Series, ZONE_SHIFT_MAX_MS } from "../schedule/series.ts";
import { Slice } from "./slice.ts";
import { seriesOf } from "./schedules/series.ts";
import { afterEndRule } from "../jobs/schedules/after-end.ts";

type Compiled = {
  readonly text: string;
  /** As it was then: a changed one is another object. */
  readonly calendar: CalendarRow | undefined;
  /** Of the job that asked last, where jobs have their own. */
  readonly window: Window | undefined;
  /** As without the calendar, if there is one. */
  readonly unmoved: DueTimes | undefined;
  readonly schedule: DueTimes | undefined;
  readonly everyMs: number;
  readonly jitterMs: number;
  missed: { fromMs: number; toMs: number; range: DueRange } | undefined;
  /** The last due time that was asked for what follows it, and what followed. */
  askedMs: number;
  nextMs: number;
  /** Between these two there is no due time of the schedule; the second is one. */
  emptyFromMs: number;
  emptyToMs: number;
};

export class ScheduleBook {
  private readonly state: State;
  private readonly compiled: (Compiled | undefined)[] = [];

  /** How much work counting one range may take. */
  stepsMax: number = limits.rangeStepsMax;
  /** Of the job that asked last. */
  private last: { readonly job: number; readonly index: number; readonly series: Series } | undefined;
  private lastSkipped: { readonly job: number; readonly index: number; readonly times: readonly number[] } | undefined;
  readonly slice: Slice;

  constructor(state: State, monotonicMs: () => number = () => 0) {
    this.state = state;
    this.slice = new Slice(monotonicMs);
  }

  /** Undefined for a job whose due times follow from its shared schedule alone (B3). */
  series(job: number): Series | undefined {
    const { state, last } = this;
    if (state.jobs.schedule[job] === 0 || !mayHaveEvents(state, job) || afterEndRule(state, job) !== undefined) return undefined;
    if (last?.job === job && last.index === state.appliedIndex) return last.series;
    this.last = { job, index: state.appliedIndex, series: seriesOf(state, job) };
    return this.last.series;
  }

  private of(job: number): Compiled | undefined {
    const ref = this.state.jobs.schedule[job] as number;
    if (ref === 0) return undefined;
    const text = this.state.schedules.text(ref);
    const known = this.compiled[ref];
    const shared = this.state.schedules.value(ref);
    const calendar = calendarFor(this.state, shared);
    const window = shared.own === undefined ? undefined : this.state.windows.of(job);
    if (known && known.text === text && known.calendar === calendar && isSameWindow(known.window, window)) return known;
    // Like a one-shot, it has one due time to plan. Apply sets the next one.
    if (afterEndOf(shared) !== undefined) return undefined;
    const isEvery = shared.kind === "every";
    const own = window === undefined ? shared : withWindow(shared, window);
    const fresh: Compiled = {
      text,
      calendar,
      window,
      unmoved: calendar === undefined || isEvery ? undefined : compileSchedule(own as ScheduleSpec),
      schedule: isEvery ? undefined : compileSchedule(withDays(this.state, own) as ScheduleSpec),
      everyMs: isEvery ? shared.everyMs : 0,
      jitterMs: shared.kind === "any" ? (shared.jitterMs ?? 0) : 0,
      missed: undefined,
      askedMs: 0,
      nextMs: 0,
      emptyFromMs: 0,
      emptyToMs: 0,
    };
    this.compiled[ref] = fresh;
    return fresh;
  }

  /** How much later than its schedule says the job is due (B2). */
  private delay(job: number, { jitterMs }: Compiled): number {
    return jitterMs === 0 ? 0 : delayOf(this.state.jobs.idHash[job] as number, jitterMs);
  }

  /** The due time after `atMs`, itself a due time of this job; 0 for none. */
  next(job: number, atMs: number): number {
    const series = this.series(job);
    if (series !== undefined) return series.following(atMs);
    const compiled = this.of(job);
    if (!compiled) return 0;
    if (compiled.schedule === undefined) return atMs + compiled.everyMs;
    const delayMs = this.delay(job, compiled);
    return later(following(compiled, compiled.schedule, atMs - delayMs), delayMs);
  }

  /** What the schedule has in place of `dueMs`, a due time ahead that may not be its own (B1); `lastMs` was the one before, or 0. */
  standIn(job: number, dueMs: number, lastMs: number, nowMs: number): number {
    const compiled = mayHaveEvents(this.state, job) ? undefined : this.of(job);
    if (compiled?.schedule === undefined) return dueMs;
    const delayMs = this.delay(job, compiled);
    return standInOf(compiled, compiled.schedule, dueMs - delayMs, later(lastMs, -delayMs), nowMs - delayMs) + delayMs;
  }

  /** The first due time after `afterMs`; `dueMs` is a later one of this job. */
  firstAfter(job: number, dueMs: number, afterMs: number): number {
    const series = this.series(job);
    if (series !== undefined) return series.firstFrom(afterMs + 1) || dueMs;
    const compiled = this.of(job);
    const afterEnd = afterEndRule(this.state, job);
    if (afterEnd !== undefined) return dueAfterEnd(afterEnd, afterMs) ?? dueMs;
    if (!compiled) return dueMs;
    if (compiled.schedule === undefined) return dueMs - Math.floor((dueMs - afterMs - 1) / compiled.everyMs) * compiled.everyMs;
    const delayMs = this.delay(job, compiled);
    return (compiled.schedule.nextAfter(afterMs - delayMs) ?? dueMs - delayMs) + delayMs;
  }

  /** The first due time after `afterMs` by the schedule as it is now; 0 for none. */
  first(job: number, afterMs: number): number {
    const series = this.series(job);
    if (series !== undefined) return series.firstFrom(afterMs + 1);
    const compiled = this.of(job);
    const delayMs = compiled === undefined ? 0 : this.delay(job, compiled);
    return later(compiled?.schedule?.nextAfter(afterMs - delayMs) ?? 0, delayMs);
  }

  /** As `between`, without the skipped ones at its end: the last one is the one that catches up. */
  missed(job: number, fromMs: number, toMs: number): DueRange {
    const range = this.between(job, fromMs, toMs);
    const skipped = range.count > 1 && this.state.skips.has(job) ? this.skipped(job) : [];
    if (!skipped.includes(range.lastMs)) return range;
    const lastMs = this.newest(job, fromMs, toMs, skipped.length + 1).findLast((atMs) => !skipped.includes(atMs));
    return this.between(job, fromMs, lastMs ?? fromMs);
  }

  /** The newest due times in [fromMs, toMs], of which fromMs is one. Of a very costly schedule, there may be fewer than `count`. */
  newest(job: number, fromMs: number, toMs: number, count: number): number[] {
    const secondMs = this.next(job, fromMs);
    if (secondMs === 0 || secondMs > toMs) return [fromMs];
    const later = newestOf(this.timesOf(job, fromMs), secondMs - 1, toMs, count, 2 * this.stepsMax);
    return later.length < count && later[0] === secondMs ? [fromMs, ...later] : later;
  }

  private timesOf(job: number, fromMs: number): DueTimes {
    const series = this.series(job);
    if (series !== undefined) return series;
    const compiled = this.of(job) as Compiled;
    return compiled.schedule ? new Later(compiled.schedule, this.delay(job, compiled)) : new IntervalSchedule(compiled.everyMs, fromMs);
  }

  /** For `work` that counts `count` ranges of one job, such as those of its copies. They share the bound of one. */
  sharedBy<T>(count: number, work: () => T): T {
    const { stepsMax } = this;
    this.stepsMax = stepsMax / count;
    try {
      return work();
    } finally {
      this.stepsMax = stepsMax;
    }
  }

  /** The due times that the job's skips name. Those of a series name events. */
  skipped(job: number): readonly number[] {
    const { appliedIndex: index } = this.state;
    if (this.lastSkipped?.job !== job || this.lastSkipped.index !== index) this.lastSkipped = { job, index, times: this.findSkipped(job) };
    return this.lastSkipped.times;
  }

  private findSkipped(job: number): number[] {
    const { skips, jobs } = this.state;
    const dueMs = jobs.dueAtMs[job] as number;
    const series = isSeriesJob(this.state, job) ? this.series(job) : undefined;
    const dueOf = (atMs: number): number => {
      if (series === undefined) return atMs;
      if (atMs === series.eventOf(dueMs)) return dueMs;
      return series.events.nextAfter(atMs - 1) === atMs && series.dueOf(atMs) > dueMs ? series.dueOf(atMs) : 0;
    };
    return skips.of(job).map(({ atMs }) => (atMs === NEXT_RUN ? dueMs : dueOf(atMs)));
  }

  /** Due times in [fromMs, toMs], of which fromMs is one. */
  between(job: number, fromMs: number, toMs: number): DueRange {
    const series = this.series(job);
    if (series !== undefined) return rangeOf(series, fromMs, series.following(fromMs), toMs, this.stepsMax);
    const compiled = this.of(job);
    if (!compiled) return { count: 1, isEstimate: false, lastMs: fromMs, beforeLastMs: 0 };
    if (compiled.schedule === undefined) return missedInterval(compiled.everyMs, fromMs, toMs);
    const delayMs = this.delay(job, compiled);
    const range = missedOf(compiled, compiled.schedule, fromMs - delayMs, toMs - delayMs, this.stepsMax);
    if (delayMs === 0) return range;
    return { ...range, lastMs: range.lastMs + delayMs, beforeLastMs: later(range.beforeLastMs, delayMs) };
  }
}

function isSameWindow(one: Window | undefined, other: Window | undefined): boolean {
  return one?.startMs === other?.startMs && one?.endMs === other?.endMs && one?.anchorMs === other?.anchorMs;
}

/** 0 stands for none. */
function later(atMs: number, byMs: number): number {
  return atMs === 0 ? 0 : atMs + byMs;
}

function standInOf(compiled: Compiled, schedule: DueTimes, dueMs: number, lastMs: number, nowMs: number): number {
  if (firstAhead(compiled, schedule, Math.max(nowMs, lastMs)) === dueMs) return dueMs;
  // The last one may have stood for the next that there is.
  const afterLastMs = lastMs === 0 ? 0 : following(compiled, schedule, lastMs);
  const firstMs = afterLastMs > nowMs ? afterLastMs : (schedule.nextAfter(nowMs) ?? dueMs);
  // Up to a later one there is none: that is in place of this, unless what this stands for has passed.
  return firstMs <= dueMs || standsForLater(compiled, schedule, dueMs, firstMs) ? firstMs : dueMs;
}

function missedOf(compiled: Compiled, schedule: DueTimes, fromMs: number, toMs: number, stepsMax: number): DueRange {
  const known = compiled.missed;
  if (known && known.fromMs === fromMs && known.toMs === toMs) return known.range;
  const range = rangeOf(schedule, fromMs, following(compiled, schedule, fromMs), toMs, stepsMax);
  compiled.missed = { fromMs, toMs, range };
  return range;
}

/** The due time after one that may not be the schedule's own (B1). */
function following(compiled: Compiled, schedule: DueTimes, atMs: number): number {
  if (compiled.askedMs === atMs) return compiled.nextMs;
  // What followed the last one is the schedule's own; it is mostly the next that is asked for.
  const ownMs = compiled.nextMs === atMs ? atMs : (schedule.nextAfter(atMs - 1) ?? atMs);
  const isOther = ownMs !== atMs && standsForLater(compiled, schedule, atMs, ownMs);
  const nextMs = schedule.nextAfter(isOther ? ownMs : atMs) ?? 0;
  compiled.askedMs = atMs;
  compiled.nextMs = nextMs;
  return nextMs;
}

/** The first due time after `atMs`. Millions of jobs with one schedule ask for it in a row, a little later each time. */
function firstAhead(compiled: Compiled, schedule: DueTimes, atMs: number): number | undefined {
  if (atMs >= compiled.emptyFromMs && atMs < compiled.emptyToMs) return compiled.emptyToMs;
  const nextMs = schedule.nextAfter(atMs);
  compiled.emptyFromMs = atMs;
  compiled.emptyToMs = nextMs ?? 0;
  return nextMs;
}

/** Of a time that is none of the schedule's: whether the next one is nearer than the last. */
function standsForLater({ unmoved }: Compiled, schedule: DueTimes, atMs: number, laterMs: number): boolean {
  // What only its calendar has taken away since stands for no other one.
  if (unmoved !== undefined && (laterMs - atMs > ZONE_SHIFT_MAX_MS || unmoved.nextAfter(atMs - 1) === atMs)) return false;
  return (schedule.nextAfter(2 * atMs - laterMs - 1) ?? laterMs) >= atMs;
}

function missedInterval(everyMs: number, fromMs: number, toMs: number): DueRange {
  const count = Math.floor((toMs - fromMs) / everyMs) + 1;
  const lastMs = fromMs + (count - 1) * everyMs;
  return { count, isEstimate: false, lastMs, beforeLastMs: count > 1 ? lastMs - everyMs : 0 };
}

/**
 * First due time of a definition, strictly after `afterMs` (a one-shot's only time, whenever it is, 1970 at the earliest); 0 for none, as
 * of what others make due. `idHash`: of the job's id. `recorded`: its events that must not run again.
 */
export function firstDue(schedule: WhenSpec, afterMs: number, idHash = 0, recorded: readonly EventSpan[] = []): number {
  if (!isTimed(schedule)) return 0;
  if (schedule.kind === "at") return isRecorded(recorded, schedule.atMs) ? 0 : Math.max(1, schedule.atMs);
  const hasEvents = isSeries(schedule) || (recorded.length > 0 && afterEndOf(schedule) === undefined);
  if (hasEvents) return new Series(schedule, idHash, recorded).firstFrom(afterMs + 1);
  return scheduleOfJob(schedule, idHash).nextAfter(afterMs) ?? 0;
}
