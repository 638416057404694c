// Owns: which days of a month match the two day fields of a cron expression, laid out for every month that there can be. A month has one of
// four lengths and begins on one of seven weekdays, so that 28 masks say all; bit d - 1 of a mask stands for its day d.

/** What both fields ask for. Dates: bit d - 1 for the d-th. Weekdays: bit 0 for Sunday. Counted from the end: bit 0 for the last day. */
export type DayRules = {
  readonly dates: number;
  readonly fromEnd: number;
  /** The weekday that is nearest to such a day, within the month. */
  readonly nearDates: number;
  readonly nearFromEnd: number;
  readonly weekdays: number;
  /** The last of their kind in the month. */
  readonly lastWeekdays: number;
  /** Weekdays that match within a part of the month only, as the second Monday does within its second seven days. */
  readonly partly: readonly { readonly weekdays: number; readonly within: number }[];
  /** Date and weekday must both match; else one is enough. */
  readonly both: boolean;
};

export const everyDate = 0x7fff_ffff;
export const everyWeekday = 0x7f;
const SHORTEST = 28;
const SHAPES = 28;

// oxfmt-ignore
/** Nothing at all. */
export const noDays: DayRules = {
  dates: 0, fromEnd: 0, nearDates: 0, nearFromEnd: 0, weekdays: 0, lastWeekdays: 0, partly: [], both: false,
};

/** The place of a month's mask: by its length, and the weekday of its first day (0 = Sunday). */
export function shapeOf(length: number, first: number): number {
  return (length - SHORTEST) * 7 + first;
}

/** The n-th seven days of a month, as a mask of days. */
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

/** Friday for a Saturday, Monday for a Sunday, unless that is in another month. */
function nearestWorkday(date: number, length: number, first: number): number {
  const weekday = (first + date - 1) % 7;
  if (weekday === 6) return date === 1 ? 3 : date - 1;
  if (weekday === 0) return date === length ? date - 2 : date + 1;
  return date;
}

/** Weekdays laid out over a month whose first day has the weekday given. */
function everyWeek(weekdays: number, first: number): number {
  const week = ((weekdays >>> first) | (weekdays << (7 - first))) & everyWeekday;
  return week | (week << 7) | (week << 14) | (week << 21) | (week << 28);
}
