// Expands an iCalendar recurrence rule (RFC 5545, 3.3.10), like "the fourth Thursday in November", into days since 1970-01-01.
// The iterator of ical.js can't replace this: it moves February 29 to March 1, misreads BYDAY=20MO, and never returns for February 30.

import { DAY_MS } from "../../../base/duration.ts";
import type { PawlError } from "../../../base/errors.ts";

export type RecurrenceBounds = {
  /** The day of DTSTART. */
  readonly first: number;
  /** The first day of interest. The result may omit earlier days. */
  readonly from: number;
  readonly to: number;
  /** Returns the last day that an UNTIL value allows, or undefined if it isn't a valid date. */
  readonly untilOf: (text: string) => number | undefined;
};

/** `isCut` is true if the rule continues after `to`. */
export type RecurringDays = { readonly days: readonly number[]; readonly isCut: boolean };

type Refused = (why: string) => PawlError;
type Span = readonly [begin: number, end: number];
type Weekday = { readonly weekday: number; readonly nth: number };
type Rule = {
  readonly frequency: string;
  readonly weekStart: number;
  readonly months: readonly number[] | undefined;
  readonly dates: readonly number[] | undefined;
  readonly yearDays: readonly number[] | undefined;
  readonly weekdays: readonly Weekday[] | undefined;
  readonly positions: readonly number[] | undefined;
};

const WEEKDAYS = ["SU", "MO", "TU", "WE", "TH", "FR", "SA"];
const FREQUENCIES = ["DAILY", "WEEKLY", "MONTHLY", "YEARLY"];
const KNOWN = ["FREQ", "INTERVAL", "COUNT", "UNTIL", "BYMONTH", "BYMONTHDAY", "BYYEARDAY", "BYDAY", "BYSETPOS", "WKST"];

export function recurringDays(text: string, { first, from, to, untilOf }: RecurrenceBounds, refused: Refused): RecurringDays {
  const parts = new Map(
    text
      .trim()
      .toUpperCase()
      .split(";")
      .filter(Boolean)
      .map((part) => {
        const [name = "", value = ""] = part.split("=");
        return [name, value];
      }),
  );
  const rule = ruleOf(parts, first, refused);
  const [interval = 1] = numbersOf(parts, "INTERVAL", [1, 999_999], refused) ?? [];
  const [count] = numbersOf(parts, "COUNT", [1, 999_999], refused) ?? [];
  const untilText = parts.get("UNTIL");
  const until = untilText === undefined ? Number.POSITIVE_INFINITY : untilOf(untilText);
  if (until === undefined) throw refused(`UNTIL is ${untilText}; expected a date like 20301231`);
  const last = Math.min(until, to);
  const days: number[] = [];
  let left = count ?? Number.POSITIVE_INFINITY;
  for (let index = 0; left > 0; index += interval) {
    const period = periodOf(rule, first, index);
    if (!(period[0] <= last)) break;
    if (count === undefined && period[1] <= from) continue;
    const found = daysIn(period, rule)
      .filter((day) => day >= first && day <= last)
      .slice(0, left);
    left -= found.length;
    days.push(...found.filter((day) => day >= from));
  }
  return { days, isCut: left > 0 && until > to };
}

function ruleOf(parts: ReadonlyMap<string, string>, first: number, refused: Refused): Rule {
  const frequency = parts.get("FREQ") ?? "";
  if (!FREQUENCIES.includes(frequency)) throw refused(`the rule has FREQ=${frequency}; expected DAILY, WEEKLY, MONTHLY or YEARLY`);
  const odd = [...parts.keys()].find((name) => !KNOWN.includes(name));
  if (odd !== undefined) throw refused(`the rule has ${odd}, which Pawl can't read; list the days in RDATE instead`);
  const months = numbersOf(parts, "BYMONTH", [1, 12], refused);
  const dates = numbersOf(parts, "BYMONTHDAY", [-31, 31], refused);
  const yearDays = numbersOf(parts, "BYYEARDAY", [-366, 366], refused);
  const weekdays = parts
    .get("BYDAY")
    ?.split(",")
    .map((text) => weekdayOf(text, "BYDAY", refused));
  if (["DAILY", "WEEKLY"].includes(frequency) && weekdays?.some(({ nth }) => nth !== 0)) {
    throw refused("BYDAY has a number, which only a monthly or yearly rule can have");
  }
  // If the rule doesn't specify any days, use the day from DTSTART.
  const isPlain = (dates ?? yearDays ?? weekdays) === undefined;
  const start = new Date(first * DAY_MS);
  return {
    frequency,
    weekStart: weekdayOf(parts.get("WKST") ?? "MO", "WKST", refused).weekday,
    months: months ?? (isPlain && frequency === "YEARLY" ? [start.getUTCMonth() + 1] : undefined),
    dates: isPlain && ["YEARLY", "MONTHLY"].includes(frequency) ? [start.getUTCDate()] : dates,
    yearDays,
    weekdays: isPlain && frequency === "WEEKLY" ? [{ weekday: start.getUTCDay(), nth: 0 }] : weekdays,
    positions: numbersOf(parts, "BYSETPOS", [-366, 366], refused),
  };
}

/** Returns the day, week, month or year that is `index` periods after the one containing `day`. */
function periodOf({ frequency, weekStart }: Pick<Rule, "frequency" | "weekStart">, day: number, index: number): Span {
  if (frequency === "DAILY") return [day + index, day + index + 1];
  const date = new Date(day * DAY_MS);
  if (frequency === "WEEKLY") {
    const begin = day - ((date.getUTCDay() + 7 - weekStart) % 7) + 7 * index;
    return [begin, begin + 7];
  }
  const [month, length] = frequency === "MONTHLY" ? [date.getUTCMonth() + index, 1] : [12 * index, 12];
  return [Date.UTC(date.getUTCFullYear(), month, 1) / DAY_MS, Date.UTC(date.getUTCFullYear(), month + length, 1) / DAY_MS];
}

function daysIn([begin, end]: Span, rule: Rule): number[] {
  const { positions } = rule;
  const days = Array.from({ length: end - begin }, (_, at) => begin + at).filter((day) => matches(day, rule));
  return positions === undefined ? days : days.filter((_, at) => isAmong(at, [0, days.length], positions));
}

function matches(day: number, { frequency, months, dates, yearDays, weekdays }: Rule): boolean {
  const date = new Date(day * DAY_MS);
  if (months !== undefined && !months.includes(date.getUTCMonth() + 1)) return false;
  const around = (unit: string): Span => periodOf({ frequency: unit, weekStart: 0 }, day, 0);
  if (dates !== undefined && !isAmong(day, around("MONTHLY"), dates)) return false;
  if (yearDays !== undefined && !isAmong(day, around("YEARLY"), yearDays)) return false;
  return (
    weekdays?.some(({ weekday, nth }) => {
      if (weekday !== date.getUTCDay()) return false;
      const [begin, end] = around(months === undefined ? frequency : "MONTHLY");
      return nth === 0 || nth === Math.ceil((day - begin + 1) / 7) || -nth === Math.ceil((end - day) / 7);
    }) ?? true
  );
}

/** Whether `at` is at one of these positions in the span, where 1 is the first and -1 is the last. */
function isAmong(at: number, [begin, end]: Span, positions: readonly number[]): boolean {
  return positions.includes(at - begin + 1) || positions.includes(at - end);
}

/** "TH" is every Thursday, "4TH" the fourth and "-1TH" the last. */
function weekdayOf(text: string, part: string, refused: Refused): Weekday {
  const [, nth = "0", name = ""] = /^([+-]?\d{1,2})?([A-Z]{2})$/.exec(text) ?? [];
  if (!WEEKDAYS.includes(name)) throw refused(`${part} has ${text}; expected a day like TH or 4TH`);
  return { weekday: WEEKDAYS.indexOf(name), nth: Number(nth) };
}

function numbersOf(parts: ReadonlyMap<string, string>, name: string, [min, max]: Span, refused: Refused): number[] | undefined {
  return parts
    .get(name)
    ?.split(",")
    .map((text) => {
      const number = /^[+-]?\d+$/.test(text) ? Number(text) : 0;
      if (number === 0 || number < min || number > max)
        throw refused(`${name} has ${text}; expected a number from ${min} to ${max}, not 0`);
      return number;
    });
}
