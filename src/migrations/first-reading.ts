// Reads expressions that are stored without a version marker as state version 1 did: with cron-parser. The others use expression.ts.
// - Every leader must read stored text the same way (H14), so test/schedule/readings.test.ts holds the package to recorded readings.
// - If both day fields are restricted, a day needs to match only one of them. Only a bare `*` or `?` is unrestricted.

import type { CronFieldCollection } from "cron-parser";
import { cronParser } from "../base/cron-parser.ts";
import { orElse } from "../base/values.ts";
import {
  dayMasks,
  elapses,
  everyDate,
  firstAliases,
  maskOf,
  noDays,
  sevenDays,
  type CronFields,
  type DayRules,
} from "../schedule/fields.ts";

const MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const WEEKDAYS = "sun mon tue wed thu fri sat".split(" ");

/** Parses a normalized expression. Returns undefined if version 1 rejected it. */
export function firstReading(text: string): CronFields | undefined {
  const raw = (firstAliases.get(text) ?? text).split(" ");
  if (raw.length === 5) raw.unshift("0");
  // cron-parser would fill in missing fields.
  const plain = raw.length === 6 ? inPlainTerms(raw) : undefined;
  if (plain === undefined) return undefined;
  // This stays outside `orElse`: a package that fails to load must not pass for a rejected expression.
  const { CronExpressionParser } = cronParser();
  const fields = orElse(() => CronExpressionParser.parse(plain.text, { currentDate: 0, tz: "UTC" }).fields, undefined);
  if (fields === undefined) return undefined;
  const rules = rulesOf(fields, plain.nth);
  return {
    seconds: fields.second.values,
    minutes: fields.minute.values,
    hours: fields.hour.values,
    months: fields.month.values,
    rules,
    days: dayMasks(rules),
    elapsed: elapses(raw[1] as string, raw[2] as string),
  };
}

/**
 * The cron-parser of version 1 put a number in a name's place wherever it stood, took any JavaScript number after `#`, and had no `W`.
 * Today's differs in all three, so it gets none of them. Nor does it get an H, for which it would pick a random value.
 * `nth` is the number after `#`, or 0.
 */
function inPlainTerms(raw: readonly string[]): { readonly text: string; readonly nth: number } | undefined {
  const [month = "", dayOfWeek = ""] = raw.slice(4);
  const [days = "", nthText, ...more] = dayOfWeek.split("#");
  const nth = Number(nthText ?? 0);
  if (nthText !== undefined && (more.length > 0 || /[,\-/L]/.test(dayOfWeek) || !(nth >= 1 && nth <= 5))) return undefined;
  const fields = [...raw.slice(0, 4), numbered(month, MONTHS, 1), numbered(days, WEEKDAYS, 0)];
  return /[^\d,*?/L -]/.test(fields.join(" ")) ? undefined : { text: fields.join(" ") + (nth === 0 ? "" : "#1"), nth };
}

function numbered(field: string, names: readonly string[], first: number): string {
  return field.replaceAll(/[a-z]{3}/gi, (name) => {
    const at = names.indexOf(name.toLowerCase());
    return at === -1 ? "unknown" : String(first + at);
  });
}

function rulesOf({ dayOfMonth, dayOfWeek }: CronFieldCollection, nth: number): DayRules {
  const dates = dayOfMonth.values.filter((date) => typeof date === "number");
  const weekdays = weekdayMask(dayOfWeek.values.filter((day) => typeof day === "number"));
  return {
    ...noDays,
    dates: dayOfMonth.isWildcard ? everyDate : maskOf(dates, 1),
    fromEnd: Number(dayOfMonth.hasLastChar),
    ...(nth === 0 ? { weekdays } : { partly: [{ weekdays, within: sevenDays(nth) }] }),
    lastWeekdays: weekdayMask(dayOfWeek.values.filter((day) => typeof day === "string")),
    both: dayOfMonth.isWildcard || dayOfWeek.isWildcard,
  };
}

/** Takes days like 5 and "5L". Sunday is 0 or 7. */
function weekdayMask(days: readonly (number | string)[]): number {
  const numbers = days.map((day) => Number.parseInt(String(day), 10) % 7);
  return maskOf(numbers, 0);
}
