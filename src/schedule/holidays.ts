// Wraps a schedule to skip or move the due times that fall on a calendar's days off (holidays and weekends).
// (D1) Due times on working days are unchanged. A due time on a day off is dropped ("skip"), or moves to the same local time on the "next"
//      or "previous" working day. Due times that then coincide count once. A moved cron time follows the DST rules (cron.ts) on its new
//      day. If an interval's due time moves into a DST gap, the end of the gap is used. If it moves to a local time that occurs twice, the
//      first occurrence is used.
// (D2) Days run from midnight to midnight in the schedule's time zone.
// (D3) Every query takes bounded time: searches stop at scheduleHorizonYears, and never scan a day off one second at a time.

import { limits } from "../limits.ts";
import { DAY_SECONDS } from "./civil.ts";
import { CronSchedule } from "./cron.ts";
import { LongestGap } from "./longest-gap.ts";
import type { DueTimes } from "./next.ts";
import type { CalendarDays, HolidayPolicy } from "../definition/spec.ts";
import { searches } from "./steps.ts";
import { instantOfLocal, zoneOf, type Zone } from "./zone.ts";

export type { CalendarDays, HolidayPolicy };
export const holidayPolicies = ["skip", "next", "previous"] as const satisfies readonly HolidayPolicy[];

export const weekdayNames = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"] as const;
export type WeekdayName = (typeof weekdayNames)[number];

const DAY_MS = DAY_SECONDS * 1000;
const HORIZON_DAYS = limits.scheduleHorizonYears * 366;
/** The range that time zone lookups support: 1900-01-01 to 9900-01-01. */
const EARLIEST_MS = -2_208_988_800_000;
const LATEST_MS = 250_249_132_800_000;
const THURSDAY = 4;

/** `dates` look like 2026-12-25, and `weekend` holds values from `weekdayNames`. */
export function calendarDays(dates: Iterable<string>, weekend: Iterable<string>): CalendarDays {
  return {
    dates: new Set(Array.from(dates, (date) => Date.parse(`${date}T00:00:00Z`) / DAY_MS)),
    weekend: new Set(Array.from(weekend, (name) => weekdayNames.indexOf(name as WeekdayName))),
  };
}

/** Like `calendarDays`, but keeps the holidays' names for display. */
export function namedCalendarDays(
  dates: readonly { readonly date: string; readonly name?: string | undefined }[],
  weekend: Iterable<string>,
): CalendarDays {
  const names = dates.flatMap(({ date, name }) => (name === undefined ? [] : [[Date.parse(`${date}T00:00:00Z`) / DAY_MS, name] as const]));
  return {
    ...calendarDays(
      dates.map(({ date }) => date),
      weekend,
    ),
    names: new Map(names),
  };
}

/** Days off in a row. */
type Stretch = { readonly first: number; readonly last: number };

const stretches = new WeakMap<CalendarDays, ReadonlyMap<number, Stretch>>();

/** The stretch around each of a calendar's dates. There is none if all seven weekdays are off. */
export function stretchesOf(days: CalendarDays): ReadonlyMap<number, Stretch> {
  const known = stretches.get(days);
  if (known !== undefined) return known;
  const found = new Map<number, Stretch>();
  for (const date of days.weekend.size < 7 ? days.dates : []) {
    if (found.has(date)) continue;
    const stretch = { first: date, last: date };
    while (isOff(days, stretch.first - 1)) stretch.first--;
    while (isOff(days, stretch.last + 1)) stretch.last++;
    for (let day = stretch.first; day <= stretch.last; day++) if (days.dates.has(day)) found.set(day, stretch);
  }
  stretches.set(days, found);
  return found;
}

function isOff({ dates, weekend }: CalendarDays, day: number): boolean {
  return dates.has(day) || weekend.has((((day + THURSDAY) % 7) + 7) % 7);
}

/** A day off that has due times, and the working day that they move to. Both are in days since 1970-01-01. */
export type DayOff = { readonly day: number; readonly to: number | undefined };

export type AroundHolidays = DueTimes & Pick<WorkingDays, "daysOff">;

export function aroundHolidays(schedule: DueTimes, timezone: string, days: CalendarDays, onHoliday: HolidayPolicy): AroundHolidays {
  const zone = zoneOf(timezone);
  if (!(schedule instanceof CronSchedule) || timezone === "UTC") return new WorkingDays(schedule, zone, days, onHoliday);
  const local = new WorkingDays(schedule.inLocalTime(), zoneOf("UTC"), days, onHoliday);
  const due = schedule.withLocalTimes(local);
  const localOf = (atMs: number): number => atMs + zone.periodAt(Math.floor(atMs / 1000)).offset * 1000;
  return {
    nextAfter: (afterMs) => due.nextAfter(afterMs),
    daysOff: (afterMs, lastMs, max) => local.daysOff(localOf(afterMs), localOf(lastMs), max),
  };
}

/** `time` is the day's first due time from `fromTime` on. Both are local times of day. */
type MovedDay = { readonly day: number; fromTime: number; time: number };

export class WorkingDays implements DueTimes {
  private readonly schedule: DueTimes;
  private readonly zone: Zone;
  private readonly days: CalendarDays;
  private readonly onHoliday: HolidayPolicy;
  /** The last result is cached. It can be reused for any time in [askedMs, untilMs). See C5 in cron.ts. */
  private askedMs = 0;
  private untilMs = 0;
  private answerMs: number | undefined;
  private readonly gap = new LongestGap();
  /** For the working day that was searched last. */
  private moved: { readonly working: number; readonly days: readonly MovedDay[] } | undefined;

  constructor(schedule: DueTimes, zone: Zone, days: CalendarDays, onHoliday: HolidayPolicy) {
    this.schedule = schedule;
    this.zone = zone;
    this.days = days;
    this.onHoliday = onHoliday;
  }

  nextAfter(afterMs: number): number | undefined {
    if (afterMs >= this.askedMs && afterMs < this.untilMs) return this.answerMs;
    const fromMs = Math.max(afterMs, EARLIEST_MS);
    // All queries on the same day search up to the same limit. If one finds nothing, that result can be cached for the whole day.
    const dayMs = Math.floor(fromMs / DAY_MS) * DAY_MS;
    const limitMs = Math.min(dayMs + HORIZON_DAYS * DAY_MS, LATEST_MS);
    const foundMs = this.onHoliday === "skip" ? this.firstKept(fromMs, limitMs) : this.firstMoved(fromMs, limitMs);
    this.answerMs = foundMs !== undefined && foundMs <= limitMs ? foundMs : undefined;
    this.askedMs = afterMs;
    this.untilMs = this.answerMs ?? dayMs + DAY_MS;
    return this.answerMs;
  }

  /** Returns up to `max` days off that affect due times in (afterMs, lastMs], in order. */
  daysOff(afterMs: number, lastMs: number, max: number): DayOff[] {
    const working = this.workingDay(this.dayOf(afterMs), 1);
    const isMovedHere = this.onHoliday === "next" && working !== undefined && this.movedTo(working, afterMs) !== Number.POSITIVE_INFINITY;
    const found: DayOff[] = [];
    const lastDay = this.onHoliday === "previous" ? this.sourcesOf(this.dayOf(lastMs)).last : this.dayOf(lastMs);
    let dueMs = this.schedule.nextAfter(isMovedHere ? this.startOf(this.sourcesOf(working).first) - 1 : afterMs);
    while (dueMs !== undefined && found.length < max) {
      const day = this.dayOf(dueMs);
      if (day > lastDay) break;
      const to = this.onHoliday === "skip" ? undefined : this.workingDay(day, this.onHoliday === "next" ? 1 : -1);
      if (this.workingDay(day, 1) !== day) found.push({ day, to });
      dueMs = this.schedule.nextAfter(this.startOf(day + 1) - 1);
    }
    return found;
  }

  private firstKept(afterMs: number, limitMs: number): number | undefined {
    let dueMs = this.schedule.nextAfter(afterMs);
    while (dueMs !== undefined && dueMs <= limitMs) {
      if (this.gap.has(dueMs) && dueMs < this.gap.endMs) {
        dueMs = this.gap.endMs;
        continue;
      }
      const day = this.dayOf(dueMs);
      const working = this.workingDay(day, 1);
      if (working === day) return this.gap.note(afterMs + 1, dueMs);
      if (working === undefined) return undefined;
      dueMs = this.schedule.nextAfter(Math.max(dueMs, this.startOf(working) - 1));
    }
    if (dueMs !== undefined) this.gap.note(afterMs + 1, dueMs);
    return undefined;
  }

  /** Steps through working days to find the first due time after `afterMs`. Times that were moved from days off count too. */
  private firstMoved(afterMs: number, limitMs: number): number | undefined {
    let working = this.workingDay(this.dayOf(afterMs), 1);
    while (working !== undefined) {
      const dueMs = this.schedule.nextAfter(this.startOf(this.sourcesOf(working).first) - 1);
      if (dueMs === undefined || dueMs > limitMs + DAY_MS) return undefined;
      const day = this.workingDay(this.dayOf(dueMs), this.onHoliday === "next" ? 1 : -1);
      if (day === undefined) return undefined;
      working = Math.max(working, day);
      const found = Math.min(this.ownOn(working, afterMs), this.movedTo(working, afterMs));
      if (found !== Number.POSITIVE_INFINITY) return found;
      working = this.workingDay(working + 1, 1);
    }
    return undefined;
  }

  private ownOn(day: number, afterMs: number): number {
    const dueMs = this.schedule.nextAfter(Math.max(afterMs, this.startOf(day) - 1));
    return dueMs !== undefined && this.dayOf(dueMs) === day ? dueMs : Number.POSITIVE_INFINITY;
  }

  /** Returns the time of the first run after `afterMs` that a day off has moved to this working day. */
  private movedTo(working: number, afterMs: number): number {
    const fromTime = this.dayOf(afterMs) < working ? 0 : this.unseenAfter(afterMs) - working * DAY_MS;
    if (this.moved?.working !== working) this.moved = { working, days: this.daysWithTimes(working) };
    let earliest = Number.POSITIVE_INFINITY;
    for (const each of this.moved.days) {
      if (fromTime < each.fromTime || fromTime > each.time) [each.fromTime, each.time] = [fromTime, this.timeOn(each.day, fromTime)];
      earliest = Math.min(earliest, each.time);
    }
    searches.steps += this.moved.days.length >> 3;
    return earliest === Number.POSITIVE_INFINITY ? earliest : instantOfLocal(working * DAY_MS + earliest, this.zone.name);
  }

  /** The days off whose due times move to this working day. Of a schedule with the same times on each day, one stands for all. */
  private daysWithTimes(working: number): MovedDay[] {
    const { first, last } = this.sourcesOf(working);
    const hasSameTimes = this.schedule instanceof CronSchedule && this.schedule.hasSameTimesEachDay;
    const days: MovedDay[] = [];
    for (let day = first; day <= last && !(hasSameTimes && days.length > 0); day++) {
      const dueMs = this.schedule.nextAfter(this.startOf(day) - 1);
      if (dueMs === undefined) break;
      day = Math.max(day, this.dayOf(dueMs));
      if (day <= last && day !== working) days.push({ day, fromTime: 0, time: -1 });
    }
    return days;
  }

  /** Returns the day's first due time at or after `fromTime`, as a local time of day. This works even when the clocks go back. */
  private timeOn(day: number, fromTime: number): number {
    let earliest = Number.POSITIVE_INFINITY;
    const endMs = this.startOf(day + 1);
    let startMs = this.startOf(day);
    while (startMs < endMs) {
      const { until, offset } = this.zone.periodAt(Math.floor(startMs / 1000));
      const untilMs = Math.min(until * 1000, endMs);
      const midnightMs = day * DAY_MS - offset * 1000;
      const dueMs = this.schedule.nextAfter(Math.max(startMs, midnightMs + fromTime) - 1);
      if (dueMs !== undefined && dueMs < untilMs) earliest = Math.min(earliest, dueMs - midnightMs);
      startMs = untilMs;
    }
    return earliest;
  }

  /** Returns the first local time that hasn't occurred yet at `atMs`. When clocks go back, the repeated hour has already occurred. */
  private unseenAfter(atMs: number): number {
    const { start, offset, shiftAtStart } = this.zone.periodAt(Math.floor(atMs / 1000));
    return Math.max(atMs + offset * 1000 + 1, shiftAtStart < 0 ? (start + offset - shiftAtStart) * 1000 : 0);
  }

  /** Returns the range of days whose runs happen on this working day. That is the day itself, plus any days off whose runs move to it. */
  private sourcesOf(working: number): { readonly first: number; readonly last: number } {
    if (this.onHoliday === "next") return { first: (this.workingDay(working - 1, -1) ?? working - 1) + 1, last: working };
    return { first: working, last: (this.workingDay(working + 1, 1) ?? working + 1) - 1 };
  }

  /** The nearest working day in the direction of `step`, including `day` itself. Undefined if there is none. */
  private workingDay(day: number, step: 1 | -1): number | undefined {
    if (this.days.weekend.size === 7) return undefined;
    let each = day;
    for (; isOff(this.days, each); each += step) {
      searches.steps++;
      const stretch = stretchesOf(this.days).get(each);
      if (stretch !== undefined) return (step === 1 ? stretch.last : stretch.first) + step;
    }
    return each;
  }

  private dayOf(atMs: number): number {
    return Math.floor((atMs + this.zone.periodAt(Math.floor(atMs / 1000)).offset * 1000) / DAY_MS);
  }

  private startOf(day: number): number {
    return instantOfLocal(day * DAY_MS, this.zone.name);
  }
}
