// A parsed cron expression.

/** The values of each field, in no particular order. */
export type CronFields = {
  readonly seconds: readonly number[];
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  /** 1 to 12. */
  readonly months: readonly number[];
  readonly rules: DayRules;
  /** The day masks that are precomputed from `rules`. */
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

// Precomputes which days of a month match a cron expression's two day fields. A month has one of four lengths and starts on one of seven
// weekdays, so 28 masks cover every case. Bit d - 1 stands for day d.

/** The two day fields, as bit masks. Depending on the mask, bit 0 stands for the 1st, the last day of the month, or Sunday. */
export type DayRules = {
  readonly dates: number;
  readonly fromEnd: number;
  /** Matches the weekday (Monday to Friday) nearest to each of these dates, within the same month. */
  readonly nearDates: number;
  readonly nearFromEnd: number;
  readonly weekdays: number;
  /** Weekdays that match only on their last occurrence in the month. */
  readonly lastWeekdays: number;
  /** Weekdays that match only in part of the month. For example, the second Monday is a Monday within days 8 to 14. */
  readonly partly: readonly { readonly weekdays: number; readonly within: number }[];
  /** If true, both the date and the weekday must match. Otherwise, either is enough. */
  readonly both: boolean;
};

export const everyDate = 0x7fff_ffff;
export const everyWeekday = 0x7f;
const SHORTEST = 28;
const SHAPES = 28;

// oxfmt-ignore
export const noDays: DayRules = {
  dates: 0, fromEnd: 0, nearDates: 0, nearFromEnd: 0, weekdays: 0, lastWeekdays: 0, partly: [], both: false,
};

/** The index of a month's mask, given its length and the weekday that it starts on (0 = Sunday). */
export function shapeOf(length: number, first: number): number {
  return (length - SHORTEST) * 7 + first;
}

/** Returns a bit mask for seven days of the month: days 1 to 7 if `n` is 1, days 8 to 14 if it is 2, and so on. */
export function sevenDays(n: number): number {
  return everyWeekday << (7 * (n - 1));
}

export function dayMasks(rules: DayRules): Int32Array {
  return Int32Array.from({ length: SHAPES }, (_, shape) => daysOf(rules, SHORTEST + Math.floor(shape / 7), shape % 7));
}

function daysOf(rules: DayRules, length: number, first: number): number {
  const all = everyDate >>> (31 - length);
  let dates = rules.dates;
  for (let date = 1; date <= length; date++) {
    const [bit, bitFromEnd] = [1 << (date - 1), 1 << (length - date)];
    if ((rules.fromEnd & bitFromEnd) !== 0) dates |= bit;
    if ((rules.nearDates & bit) !== 0 || (rules.nearFromEnd & bitFromEnd) !== 0) dates |= 1 << (nearestWorkday(date, length, first) - 1);
  }
  let weekdays = everyWeek(rules.weekdays, first) | (everyWeek(rules.lastWeekdays, first) & (everyWeekday << (length - 7)));
  for (const part of rules.partly) weekdays |= everyWeek(part.weekdays, first) & part.within;
  return (rules.both ? dates & weekdays : dates | weekdays) & all;
}

/** Moves a Saturday to Friday and a Sunday to Monday. If that would leave the month, moves the other way. */
function nearestWorkday(date: number, length: number, first: number): number {
  const weekday = (first + date - 1) % 7;
  if (weekday === 6) return date === 1 ? 3 : date - 1;
  if (weekday === 0) return date === length ? date - 2 : date + 1;
  return date;
}

/** Expands a weekday mask to a mask of days, for a month that starts on weekday `first`. */
function everyWeek(weekdays: number, first: number): number {
  const week = ((weekdays >>> first) | (weekdays << (7 - first))) & everyWeekday;
  return week | (week << 7) | (week << 14) | (week << 21) | (week << 28);
}
