// Finds the local times that an RRULE matches, by calendar arithmetic alone. A search allocates almost nothing, and tests each day between
// its start and its result at most once. Times are in seconds and days since 1970, as if their zone were UTC.

import { civilOf, DAY_SECONDS, monthLength, monthStart } from "./civil.ts";
import type { LocalTimes } from "./cron.ts";
import { NEVER } from "./matcher.ts";
import { ascending, countBelow, firstOf } from "./sorted.ts";
import { searches } from "./steps.ts";

/** The parts of an RRULE by name, such as BYDAY. Their values have been checked. */
export type RuleParts = ReadonlyMap<string, string>;

/** In the order of `Date.getDay`. */
export const RULE_WEEKDAYS = ["SU", "MO", "TU", "WE", "TH", "FR", "SA"];

const HOUR_SECONDS = 3_600;
const EVERY_HOUR = Array.from({ length: 24 }, (_, hour) => hour);
const DAY_PARTS = ["BYDAY", "BYMONTHDAY", "BYYEARDAY"];

/** Numbers the years, months, weeks or days that a rule's FREQ and INTERVAL count. */
type Periods = { of(day: number): number; startOf(period: number): number };

export class RuleMatcher implements LocalTimes {
  private readonly startSecond: number;
  private readonly lastSecond: number;
  private readonly periods: Periods;
  private readonly firstPeriod: number;
  private readonly firstHour: number;
  private readonly interval: number;
  /** An hourly rule goes through all days, and its INTERVAL counts hours. */
  private readonly hourInterval: number;
  private readonly days: DayFilter;
  /** The times of day, in order. */
  private readonly times: readonly number[];
  /** BYSETPOS, if a period has several days. Otherwise it is already applied to `times`. */
  private readonly positions: readonly number[] | undefined;
  /** What BYSETPOS picks from a period, by the period's number of matching days. */
  private readonly picks = new Map<number, readonly number[]>();
  /** For BYSETPOS, the matching days of the period that was searched last. */
  private matching: { readonly firstDay: number; readonly days: number[] } = { firstDay: NEVER, days: [] };

  /** DTSTART supplies what the rule leaves out. It is a result only if it matches. */
  constructor(parts: RuleParts, startSecond: number, lastSecond: number) {
    const frequency = parts.get("FREQ");
    const startDay = Math.floor(startSecond / DAY_SECONDS);
    const weekStart = RULE_WEEKDAYS.indexOf(parts.get("WKST") ?? "MO");
    const interval = Number(parts.get("INTERVAL") ?? 1);
    this.startSecond = startSecond;
    this.lastSecond = lastSecond;
    this.periods = periodsOf(frequency, weekStart);
    this.firstPeriod = this.periods.of(startDay);
    this.firstHour = Math.floor(startSecond / HOUR_SECONDS);
    [this.interval, this.hourInterval] = frequency === "HOURLY" ? [1, interval] : [interval, 1];
    this.days = new DayFilter(parts, startDay, weekStart);
    this.times = timesOfDay(parts, startSecond - startDay * DAY_SECONDS);
    this.positions = frequency === "HOURLY" || frequency === "DAILY" ? undefined : numbersOf(parts, "BYSETPOS");
  }

  firstFrom(second: number): number {
    const { periods, interval, lastSecond } = this;
    const from = Math.max(second, this.startSecond);
    if (from > lastSecond || this.times.length === 0) return NEVER;
    for (let day = Math.floor(from / DAY_SECONDS); ;) {
      const current = periods.of(this.firstCandidate(day));
      const period = current + modulo(this.firstPeriod - current, interval);
      const firstDay = periods.startOf(period);
      if (firstDay * DAY_SECONDS > lastSecond) return NEVER;
      const endDay = periods.startOf(period + 1);
      const found = this.positions ? this.firstPicked(firstDay, endDay, from) : this.firstIn(firstDay, endDay, from);
      if (found !== NEVER) return found <= lastSecond ? found : NEVER;
      day = endDay;
    }
  }

  /** Passes over the days that an hourly rule's INTERVAL leaves out, and over the months that BYMONTH does. */
  private firstCandidate(day: number): number {
    const hour = day * 24 + modulo(this.firstHour - day * 24, this.hourInterval);
    return this.days.firstInMonths(Math.floor(hour / 24));
  }

  private firstIn(firstDay: number, endDay: number, from: number): number {
    for (let day = Math.max(firstDay, Math.floor(from / DAY_SECONDS)); day < endDay; day++) {
      const found = this.days.has(day) ? this.firstOn(day * DAY_SECONDS, from) : NEVER;
      if (found !== NEVER) return found;
    }
    return NEVER;
  }

  private firstOn(midnight: number, from: number): number {
    for (let found = midnight + firstOf(this.times, from - midnight); found !== NEVER;) {
      const hour = Math.floor(found / HOUR_SECONDS);
      const hoursLeft = modulo(this.firstHour - hour, this.hourInterval);
      if (hoursLeft === 0) return found;
      found = midnight + firstOf(this.times, (hour + hoursLeft) * HOUR_SECONDS - midnight);
    }
    return NEVER;
  }

  private firstPicked(firstDay: number, endDay: number, from: number): number {
    const { times, positions = [] } = this;
    if (this.matching.firstDay !== firstDay) {
      this.matching = { firstDay, days: [] };
      for (let day = firstDay; day < endDay; day++) if (this.days.has(day)) this.matching.days.push(day);
    }
    const { days } = this.matching;
    const picks = this.picks.getOrInsertComputed(days.length, (count) => indexesOf(positions, count * times.length));
    const fromDay = Math.floor(from / DAY_SECONDS);
    const daysBefore = countBelow(days, fromDay);
    const timesBefore = days[daysBefore] === fromDay ? countBelow(times, from - fromDay * DAY_SECONDS) : 0;
    const pick = firstOf(picks, daysBefore * times.length + timesBefore);
    return pick === NEVER
      ? NEVER
      : (days[Math.floor(pick / times.length)] as number) * DAY_SECONDS + (times[pick % times.length] as number);
  }
}

/** The parts of a rule that choose days. Each set holds places from the start, like 1, and from the end, like -1. */
class DayFilter {
  private readonly months: ReadonlySet<number> | undefined;
  private readonly monthDays: ReadonlySet<number> | undefined;
  private readonly yearDays: ReadonlySet<number> | undefined;
  private readonly weeks: ReadonlySet<number> | undefined;
  /** Each is `7 * place + weekday`. Place 0 means every such weekday. */
  private readonly weekdays: ReadonlySet<number> | undefined;
  private readonly countsWeekdaysInYear: boolean;
  private readonly weekStart: number;

  constructor(parts: RuleParts, startDay: number, weekStart: number) {
    const setOf = (name: string, fallback?: number): ReadonlySet<number> | undefined => {
      const numbers = numbersOf(parts, name) ?? (fallback === undefined ? undefined : [fallback]);
      return numbers && new Set(numbers);
    };
    const frequency = parts.get("FREQ");
    const lacksDays = !DAY_PARTS.some((name) => parts.has(name));
    const usesWeekday = lacksDays && (frequency === "WEEKLY" || parts.has("BYWEEKNO"));
    const usesDate = lacksDays && !usesWeekday && (frequency === "MONTHLY" || frequency === "YEARLY");
    const start = civilOf(startDay);
    const weekdays = parts.get("BYDAY") ?? (usesWeekday ? RULE_WEEKDAYS[weekdayOf(startDay)] : undefined);
    const codes = weekdays?.split(",").map((text) => 7 * Number(text.slice(0, -2)) + RULE_WEEKDAYS.indexOf(text.slice(-2)));
    this.months = setOf("BYMONTH", usesDate && frequency === "YEARLY" ? ((start >> 5) % 12) + 1 : undefined);
    this.monthDays = setOf("BYMONTHDAY", usesDate ? (start & 31) + 1 : undefined);
    this.yearDays = setOf("BYYEARDAY");
    this.weeks = setOf("BYWEEKNO");
    this.weekdays = codes && new Set(codes);
    this.countsWeekdaysInYear = frequency === "YEARLY" && !parts.has("BYMONTH");
    this.weekStart = weekStart;
  }

  /** This day, or the first day of the next month that matches. */
  firstInMonths(day: number): number {
    if (this.months === undefined) return day;
    let month = civilOf(day) >> 5;
    while (!this.months.has((month % 12) + 1)) month++;
    searches.steps++;
    return Math.max(day, monthStart(month));
  }

  has(day: number): boolean {
    searches.steps++;
    const civil = civilOf(day);
    const month = civil >> 5;
    if (this.months?.has((month % 12) + 1) === false) return false;
    const inMonth = civil & 31;
    if (!hasPlace(this.monthDays, inMonth, monthLength(month))) return false;
    const january = month - (month % 12);
    const inYear = day - monthStart(january);
    const yearLength = monthLength(january + 1) + 337;
    if (!hasPlace(this.yearDays, inYear, yearLength)) return false;
    const hasWeekday = this.countsWeekdaysInYear
      ? this.hasWeekday(day, inYear, yearLength)
      : this.hasWeekday(day, inMonth, monthLength(month));
    return hasWeekday && this.hasWeek(day);
  }

  /** The day has the place `index` in a month or year of `length` days. */
  private hasWeekday(day: number, index: number, length: number): boolean {
    const { weekdays } = this;
    const weekday = weekdayOf(day);
    if (weekdays === undefined || weekdays.has(weekday)) return true;
    return weekdays.has(7 * Math.ceil((index + 1) / 7) + weekday) || weekdays.has(-7 * Math.ceil((length - index) / 7) + weekday);
  }

  /** A week belongs to the year of its fourth day. */
  private hasWeek(day: number): boolean {
    if (this.weeks === undefined) return true;
    const fourthDay = day - modulo(weekdayOf(day) - this.weekStart, 7) + 3;
    const january = Math.floor((civilOf(fourthDay) >> 5) / 12) * 12;
    const index = Math.floor((fourthDay - monthStart(january)) / 7);
    return hasPlace(this.weeks, index, index + Math.ceil((monthStart(january + 12) - fourthDay) / 7));
  }
}

function hasPlace(places: ReadonlySet<number> | undefined, index: number, length: number): boolean {
  return places === undefined || places.has(index + 1) || places.has(index - length);
}

function periodsOf(frequency: string | undefined, weekStart: number): Periods {
  if (frequency === "YEARLY") return { of: (day) => Math.floor((civilOf(day) >> 5) / 12), startOf: (year) => monthStart(year * 12) };
  if (frequency === "MONTHLY") return { of: (day) => civilOf(day) >> 5, startOf: monthStart };
  if (frequency !== "WEEKLY") return { of: (day) => day, startOf: (day) => day };
  const firstDay = weekStart - weekdayOf(0);
  return { of: (day) => Math.floor((day - firstDay) / 7), startOf: (week) => firstDay + 7 * week };
}

function timesOfDay(parts: RuleParts, startTime: number): readonly number[] {
  const frequency = parts.get("FREQ");
  const positions = numbersOf(parts, "BYSETPOS");
  const picked = (times: number[], of: string): number[] =>
    positions === undefined || frequency !== of ? times : indexesOf(positions, times.length).map((at) => times[at] as number);
  const hours = numbersOf(parts, "BYHOUR") ?? (frequency === "HOURLY" ? EVERY_HOUR : [Math.floor(startTime / HOUR_SECONDS)]);
  const minutes = numbersOf(parts, "BYMINUTE") ?? [Math.floor(startTime / 60) % 60];
  const seconds = numbersOf(parts, "BYSECOND") ?? [startTime % 60];
  const inHour = picked(
    minutes.flatMap((minute) => seconds.map((second) => minute * 60 + second)),
    "HOURLY",
  );
  return picked(
    hours.flatMap((hour) => inHour.map((time) => hour * HOUR_SECONDS + time)),
    "DAILY",
  );
}

/** The indexes that BYSETPOS picks from a list of this length, in order. */
function indexesOf(positions: readonly number[], length: number): number[] {
  searches.steps += positions.length;
  return ascending(positions.map((place) => (place > 0 ? place - 1 : length + place)).filter((at) => at >= 0 && at < length));
}

export function numbersOf(parts: RuleParts, name: string): number[] | undefined {
  const text = parts.get(name);
  return text === undefined ? undefined : ascending(text.split(",").map(Number));
}

/** 1970-01-01 was a Thursday. */
function weekdayOf(day: number): number {
  return modulo(day + 4, 7);
}

function modulo(value: number, size: number): number {
  return ((value % size) + size) % size;
}
