// The fields of a cron expression in English: "At 09:00, Monday to Friday". The dashboard bundles this file, so keep its imports small.

import { joinWithAnd } from "../base/values.ts";
import { everyDate, everyWeekday, sevenDays, type CronFields, type DayRules } from "./fields.ts";
import { WEEKDAYS } from "./expression.ts";

export const MONTHS = "January February March April May June July August September October November December".split(" ");
const NTHS = ["first", "second", "third", "fourth", "fifth"];
/** The most times of day that a description lists. If there are more, it describes their pattern instead. */
const TIMES_MAX = 6;

export function cronInWords({ seconds, minutes, hours, months, rules }: CronFields): string {
  const inMonths = months.length === 12 ? "" : `in ${listed(sorted(months), (month) => MONTHS[month - 1] as string)}`;
  return [timesText(sorted(seconds), sorted(minutes), sorted(hours)), daysText(rules), inMonths].filter((part) => part !== "").join(", ");
}

export function every(count: number, unit: string): string {
  return count === 1 ? `Every ${unit}` : `Every ${count} ${unit}s`;
}

function sorted(values: readonly number[]): number[] {
  return [...values].sort((a, b) => a - b);
}

function timesText(seconds: readonly number[], minutes: readonly number[], hours: readonly number[]): string {
  if (seconds.length * minutes.length * hours.length <= TIMES_MAX) {
    const times = hours.flatMap((hour) => minutes.flatMap((minute) => seconds.map((second) => clock(hour, minute, second))));
    return `At ${joinWithAnd(times)}`;
  }
  const [second = 0, minute = 0] = [seconds[0], minutes[0]];
  if (seconds.length > 1 || second !== 0) {
    const within = minutes.length === 60 ? "" : ` of ${unitsText(minutes, 60, "minute")}`;
    return `${head(seconds, "second")}${within}${hoursText(hours, 59)}`;
  }
  if (minutes.length > 1) return `${head(minutes, "minute")}${hoursText(hours, 59)}`;
  const step = stepOf(hours, 24);
  if (step !== undefined) return `${every(step, "hour")}${minute === 0 ? "" : ` at minute ${minute}`}`;
  const isRange = (hours.at(-1) as number) - (hours[0] as number) === hours.length - 1;
  return isRange ? `Every hour${hoursText(hours, minute, minute)}` : `At minute ${minute}${hoursText(hours, 59)}`;
}

/** Returns the opening words of a description, such as "Every 15 minutes" or "At minutes 5, 20 and 40". */
function head(values: readonly number[], unit: string): string {
  const step = stepOf(values, 60);
  return step === undefined ? `At ${unitsText(values, 60, unit)}` : every(step, unit);
}

function unitsText(values: readonly number[], size: number, unit: string): string {
  const step = stepOf(values, size);
  if (step !== undefined && values.length > 1) return `every ${step === 1 ? "" : `${ordinal(step)} `}${unit}`;
  return `${unit}${values.length === 1 ? "" : "s"} ${listed(values, String)}`;
}

/** For example, " from 09:00 to 17:59". Returns "" for the whole day. */
function hoursText(hours: readonly number[], lastMinute: number, firstMinute = 0): string {
  if (hours.length === 24) return "";
  const first = hours[0] as number;
  const last = hours.at(-1) as number;
  const isRange = last - first === hours.length - 1;
  if (isRange) return ` from ${clock(first, firstMinute, 0)} to ${clock(last, lastMinute, 0)}`;
  return ` of ${unitsText(hours, 24, "hour")}`;
}

export function clock(hour: number, minute: number, second: number): string {
  const parts = second === 0 ? [hour, minute] : [hour, minute, second];
  return parts.map((part) => String(part).padStart(2, "0")).join(":");
}

/** The step between the values, if they start at 0 and divide the cycle evenly. */
function stepOf(values: readonly number[], size: number): number | undefined {
  const step = size / values.length;
  return values.every((value, at) => value === at * step) ? step : undefined;
}

function daysText(rules: DayRules): string {
  const [dates, weekdays] = [datesText(rules), weekdaysText(rules)];
  if (dates === "" || weekdays === "") return rules.both ? dates + weekdays : "";
  return rules.both ? `${dates} if that is ${weekdays}` : `${dates}, and every ${weekdays.replace(/^the /, "")}`;
}

function datesText({ dates, fromEnd, nearDates, nearFromEnd }: DayRules): string {
  if (dates === everyDate) return "";
  const numbers = bitsOf(dates).map((bit) => bit + 1);
  const [first = 1, second = 1] = numbers;
  const step = second - first;
  const isToTheEnd = first + numbers.length * step > 31;
  const isStepped = numbers.length > TIMES_MAX && step > 1 && isToTheEnd && numbers.every((date, at) => date === first + at * step);
  const parts = isStepped ? [`every ${ordinal(step)} day of the month from the ${ordinal(first)}`] : [];
  if (!isStepped && numbers.length > 0) parts.push(`the ${listed(numbers, ordinal)}`);
  for (const before of bitsOf(fromEnd)) parts.push(`the ${endText(before)} of the month`);
  for (const bit of bitsOf(nearDates)) parts.push(`the weekday nearest to the ${ordinal(bit + 1)}`);
  for (const before of bitsOf(nearFromEnd)) {
    parts.push(before === 0 ? "the last weekday of the month" : `the weekday nearest to the ${endText(before)} of the month`);
  }
  return joinWithAnd(parts);
}

function endText(before: number): string {
  return before === 0 ? "last day" : `${ordinal(before)} day before the last`;
}

function weekdaysText({ weekdays, lastWeekdays, partly }: DayRules): string {
  if (weekdays === everyWeekday) return "";
  const each = sorted(bitsOf(weekdays).map((day) => (day + 6) % 7));
  const parts = each.length === 0 ? [] : [listed(each, (day) => nameOf(day + 1))];
  for (const days of new Set(partly.map((part) => part.weekdays))) {
    const isPart = (nth: number): boolean => partly.some((part) => part.weekdays === days && part.within === sevenDays(nth));
    const nths = NTHS.filter((_, at) => isPart(at + 1));
    parts.push(`the ${joinWithAnd(nths)} ${joinWithAnd(bitsOf(days).map(nameOf))} of the month`);
  }
  if (lastWeekdays !== 0) parts.push(`the last ${joinWithAnd(bitsOf(lastWeekdays).map(nameOf))} of the month`);
  return joinWithAnd(parts);
}

export function nameOf(weekday: number): string {
  const name = WEEKDAYS[weekday % 7] as string;
  return name.charAt(0).toUpperCase() + name.slice(1);
}

function bitsOf(mask: number): number[] {
  return Array.from({ length: 31 }, (_, bit) => bit).filter((bit) => (mask & (1 << bit)) !== 0);
}

/** Three or more consecutive values become a range, as in "1st, 5th to 8th and 20th". */
function listed(values: readonly number[], textOf: (value: number) => string): string {
  const texts: string[] = [];
  for (let from = 0, to = 0; from < values.length; from = to) {
    to = from + 1;
    while (to < values.length && values[to] === (values[to - 1] as number) + 1) to++;
    const run = values.slice(from, to).map(textOf);
    texts.push(...(run.length > 2 ? [`${run[0]} to ${run.at(-1)}`] : run));
  }
  return joinWithAnd(texts);
}

export function ordinal(value: number): string {
  const isTeen = value % 100 >= 11 && value % 100 <= 13;
  return `${value}${isTeen ? "th" : (["th", "st", "nd", "rd"][value % 10] ?? "th")}`;
}
