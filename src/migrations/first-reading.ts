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

/** Parses a normalized expression. Returns undefined if version 1 rejected it. */
export function firstReading(text: string): CronFields | undefined {
  const raw = (firstAliases.get(text) ?? text).split(" ");
  if (raw.length === 5) raw.unshift("0");
  // cron-parser would fill in missing fields, and pick a random value for H.
  if (raw.length !== 6 || text.replaceAll(/thu/gi, "").includes("H")) return undefined;
  // This stays outside `orElse`: a package that fails to load must not pass for a rejected expression.
  const { CronExpressionParser } = cronParser();
  const fields = orElse(() => CronExpressionParser.parse(raw.join(" "), { currentDate: 0, tz: "UTC" }).fields, undefined);
  if (fields === undefined) return undefined;
  const rules = rulesOf(fields);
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

function rulesOf({ dayOfMonth, dayOfWeek }: CronFieldCollection): DayRules {
  const dates = dayOfMonth.values.filter((date) => typeof date === "number");
  const weekdays = weekdayMask(dayOfWeek.values.filter((day) => typeof day === "number"));
  return {
    ...noDays,
    dates: dayOfMonth.isWildcard ? everyDate : maskOf(dates, 1),
    fromEnd: Number(dayOfMonth.hasLastChar),
    ...(dayOfWeek.nthDay === 0 ? { weekdays } : { partly: [{ weekdays, within: sevenDays(dayOfWeek.nthDay) }] }),
    lastWeekdays: weekdayMask(dayOfWeek.values.filter((day) => typeof day === "string")),
    both: dayOfMonth.isWildcard || dayOfWeek.isWildcard,
  };
}

/** Takes days like 5 and "5L". Sunday is 0 or 7. */
function weekdayMask(days: readonly (number | string)[]): number {
  const numbers = days.map((day) => Number.parseInt(String(day), 10) % 7);
  return maskOf(numbers, 0);
}
