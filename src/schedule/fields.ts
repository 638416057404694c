// A parsed cron expression.

import type { DayRules } from "./days.ts";

/** The values of each field, in no particular order. */
export type CronFields = {
  readonly seconds: readonly number[];
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  /** 1 to 12. */
  readonly months: readonly number[];
  readonly rules: DayRules;
  /** The day masks that days.ts precomputes from `rules`. */
  readonly days: Int32Array;
  readonly elapsed: boolean;
};

export const firstAliases: ReadonlyMap<string, string> = new Map([
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
  ["@monthly", "0 0 1 * *"],
  ["@weekly", "0 0 * * 0"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@hourly", "0 * * * *"],
  ["@minutely", "* * * * *"],
  ["@secondly", "* * * * * *"],
  ["@weekdays", "0 0 * * 1-5"],
  ["@weekends", "0 0 * * 0,6"],
]);

const LONG_MONTHS = [1, 3, 5, 7, 8, 10, 12];

/**
 * Whether a cron expression follows elapsed time rather than fixed times of day. It does if its minute or hour field contains `*`, `?` or a
 * step. Plain numbers, lists and ranges mean fixed times. The seconds field makes no difference.
 */
export function elapses(minute: string, hour: string): boolean {
  return /[*?/]/.test(minute + hour);
}

/** Builds a bit mask in which bit 0 stands for `lowest`. */
export function maskOf(values: readonly number[], lowest: number): number {
  return values.reduce((mask, value) => mask | (1 << (value - lowest)), 0);
}

/** Whether two expressions always have the same due times, in every time zone. */
export function sameTimes(a: CronFields, b: CronFields): boolean {
  const isSame = (one: readonly number[], other: readonly number[]): boolean =>
    one.every((value) => other.includes(value)) && other.every((value) => one.includes(value));
  const isSameTime = isSame(a.seconds, b.seconds) && isSame(a.minutes, b.minutes) && isSame(a.hours, b.hours);
  if (!isSameTime || a.elapsed !== b.elapsed || !isSame(a.months, b.months)) return false;
  const lengths = new Set(a.months.flatMap((month) => (month === 2 ? [28, 29] : [LONG_MONTHS.includes(month) ? 31 : 30])));
  return a.days.every((mask, shape) => mask === b.days[shape] || !lengths.has(28 + Math.floor(shape / 7)));
}
