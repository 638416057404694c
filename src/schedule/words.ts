// Owns: a schedule in one line of English, for people who check what they wrote: "At 09:00, Monday to Friday, Europe/Berlin". It says what
// the schedule does, not how it is written: two texts with the same times mostly have the same words.

import { Kept } from "../base/kept.ts";
import { limits } from "../limits.ts";
import { everyDate, everyWeekday, sevenDays, type DayRules } from "./days.ts";
import { WEEKDAYS } from "./expression.ts";
import { fieldsOf, timezoneOf } from "./schedule.ts";
import type { AnySpec, CronSpec, DaysSpec, RuleSpec, ScheduleSpec } from "../definition/spec.ts";
import { localText, zoneText } from "./zone.ts";

const MONTHS = "January February March April May June July August September October November December".split(" ");
const NTHS = ["first", "second", "third", "fourth", "fifth"];
const DAY_MS = 86_400_000;
const UNITS = [
  ["week", 604_800_000],
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
  ["second", 1000],
] as const;
/** More times of the day than these are told by their rule. */
const TIMES_MAX = 6;

/** Of expressions: many jobs share one, and whoever lists them asks for each. */
const told = new Kept<string, string>(limits.expressionsKeptMax);

export function scheduleInWords(spec: ScheduleSpec): string {
  if (spec.kind === "at") return `Once, ${localText(spec.atMs, "UTC")}`;
  return spec.kind === "any" ? togetherInWords(spec) : ruleInWords(spec);
}

const ON_HOLIDAY = {
  skip: "not on days off",
  next: "on the working day after days off",
  previous: "on the working day before days off",
} as const;

/** "At 09:00, Monday, Europe/Berlin; at 12:00, Saturday, Europe/Berlin; from Mon 2026-01-05 00:00 Europe/Berlin on". */
function togetherInWords(spec: AnySpec): string {
  const { of, startMs, endMs, jitterMs, runsMax, calendar } = spec;
  const zone = timezoneOf(spec);
  const [first = "", ...others] = of.map(ruleInWords);
  const parts = [first, ...others.map((text) => text.charAt(0).toLowerCase() + text.slice(1))];
  if (calendar !== undefined) parts.push(`${ON_HOLIDAY[calendar.onHoliday]} of ${calendar.name}`);
  if (startMs !== undefined) parts.push(`from ${localText(startMs, zone)} on`);
  if (endMs !== undefined) parts.push(`until ${localText(endMs, zone)}`);
  if (jitterMs !== undefined) parts.push(`always the same time later, ${durationText(jitterMs)} at most`);
  if (runsMax !== undefined) parts.push(runsMax === 1 ? "once" : `${runsMax} times`);
  return parts.join("; ");
}

function ruleInWords(spec: RuleSpec): string {
  if (spec.kind === "every" && spec.afterEnd) return `${durationText(spec.everyMs)} after each run ends`;
  if (spec.kind === "every") {
    const every = everyText(spec.everyMs);
    return spec.anchorMs === 0 ? every : `${every}, counted from ${localText(spec.anchorMs, "UTC")}`;
  }
  if (spec.kind === "days") return daysInWords(spec);
  const key = `${spec.days ?? ""} ${spec.timezone} ${spec.expression}`;
  const known = told.get(key);
  if (known !== undefined) return known;
  const text = cronInWords(spec);
  told.add(key, text);
  return text;
}

/** "Every 2 weeks on Monday at 09:00, beginning with 2026-01-05, Europe/Berlin". */
function daysInWords({ everyDays, anchorMs, timezone }: DaysSpec): string {
  const first = new Date(anchorMs);
  const weekday = everyDays % 7 === 0 ? ` on ${nameOf(first.getUTCDay())}` : "";
  const time = clock(first.getUTCHours(), first.getUTCMinutes(), first.getUTCSeconds());
  const begins = `beginning with ${first.toISOString().slice(0, 10)}`;
  return `${everyText(everyDays * DAY_MS)}${weekday} at ${time}, ${begins}, ${zoneText(timezone)}`;
}

function cronInWords(spec: CronSpec): string {
  const { seconds, minutes, hours, months, rules } = fieldsOf(spec);
  const inMonths =
    months.length === 12
      ? ""
      : `in ${listed(
          sorted(months).map((month) => month - 1),
          (month) => MONTHS[month] as string,
        )}`;
  const parts = [timesText(sorted(seconds), sorted(minutes), sorted(hours)), daysText(rules), inMonths, zoneText(spec.timezone)];
  return parts.filter((part) => part !== "").join(", ");
}

/** The largest unit of which it is a whole number; "Every second". */
function everyText(everyMs: number): string {
  const [name, unitMs] = unitOf(everyMs);
  return every(everyMs / unitMs, name);
}

/** "1 hour", "5 minutes". */
function durationText(ms: number): string {
  const [name, unitMs] = unitOf(ms);
  return `${ms / unitMs} ${name}${ms === unitMs ? "" : "s"}`;
}

function unitOf(ms: number): (typeof UNITS)[number] {
  return UNITS.find(([, unitMs]) => ms % unitMs === 0) ?? ["second", 1000];
}

function every(count: number, unit: string): string {
  return count === 1 ? `Every ${unit}` : `Every ${count} ${unit}s`;
}

function sorted(values: readonly number[]): number[] {
  return [...values].sort((a, b) => a - b);
}

function timesText(seconds: readonly number[], minutes: readonly number[], hours: readonly number[]): string {
  if (seconds.length * minutes.length * hours.length <= TIMES_MAX) {
    const times = hours.flatMap((hour) => minutes.flatMap((minute) => seconds.map((second) => clock(hour, minute, second))));
    return `At ${joined(times)}`;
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

/** "Every 15 minutes", "At minutes 5, 20 and 40". */
function head(values: readonly number[], unit: string): string {
  const step = stepOf(values, 60);
  return step === undefined ? `At ${unitsText(values, 60, unit)}` : every(step, unit);
}

function unitsText(values: readonly number[], size: number, unit: string): string {
  const step = stepOf(values, size);
  if (step !== undefined && values.length > 1) return `every ${step === 1 ? "" : `${ordinal(step)} `}${unit}`;
  return `${unit}${values.length === 1 ? "" : "s"} ${listed(values, String)}`;
}

/** From a minute of the first hour to one of the last; "" for the whole day. */
function hoursText(hours: readonly number[], lastMinute: number, firstMinute = 0): string {
  if (hours.length === 24) return "";
  const first = hours[0] as number;
  const last = hours.at(-1) as number;
  const isRange = last - first === hours.length - 1;
  if (isRange) return ` from ${clock(first, firstMinute, 0)} to ${clock(last, lastMinute, 0)}`;
  return ` of ${unitsText(hours, 24, "hour")}`;
}

function clock(hour: number, minute: number, second: number): string {
  const parts = second === 0 ? [hour, minute] : [hour, minute, second];
  return parts.map((part) => String(part).padStart(2, "0")).join(":");
}

/** The distance of values that go round evenly, beginning with 0. */
function stepOf(values: readonly number[], size: number): number | undefined {
  const step = size / values.length;
  return values.every((value, at) => value === at * step) ? step : undefined;
}

/** Both day fields: what restricts, and how the two go together. */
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
  return joined(parts);
}

function endText(before: number): string {
  return before === 0 ? "last day" : `${ordinal(before)} day before the last`;
}

function weekdaysText({ weekdays, lastWeekdays, partly }: DayRules): string {
  if (weekdays === everyWeekday) return "";
  // Monday comes first.
  const each = sorted(bitsOf(weekdays).map((day) => (day + 6) % 7));
  const parts = each.length === 0 ? [] : [listed(each, (day) => nameOf(day + 1))];
  for (const days of new Set(partly.map((part) => part.weekdays))) {
    const isPart = (nth: number): boolean => partly.some((part) => part.weekdays === days && part.within === sevenDays(nth));
    const nths = NTHS.filter((_, at) => isPart(at + 1));
    parts.push(`the ${joined(nths)} ${joined(bitsOf(days).map(nameOf))} of the month`);
  }
  if (lastWeekdays !== 0) parts.push(`the last ${joined(bitsOf(lastWeekdays).map(nameOf))} of the month`);
  return joined(parts);
}

function nameOf(weekday: number): string {
  const name = WEEKDAYS[weekday % 7] as string;
  return name.charAt(0).toUpperCase() + name.slice(1);
}

function bitsOf(mask: number): number[] {
  return Array.from({ length: 31 }, (_, bit) => bit).filter((bit) => (mask & (1 << bit)) !== 0);
}

/** "1st, 5th to 8th and 20th": three in a row or more are a range. */
function listed(values: readonly number[], textOf: (value: number) => string): string {
  const texts: string[] = [];
  for (let from = 0, to = 0; from < values.length; from = to) {
    to = from + 1;
    while (to < values.length && values[to] === (values[to - 1] as number) + 1) to++;
    const run = values.slice(from, to).map(textOf);
    texts.push(...(run.length > 2 ? [`${run[0]} to ${run.at(-1)}`] : run));
  }
  return joined(texts);
}

function joined(texts: readonly string[]): string {
  return texts.length < 2 ? (texts[0] ?? "") : `${texts.slice(0, -1).join(", ")} and ${texts.at(-1)}`;
}

function ordinal(value: number): string {
  const isTeen = value % 100 >= 11 && value % 100 <= 13;
  return `${value}${isTeen ? "th" : (["th", "st", "nd", "rd"][value % 10] ?? "th")}`;
}
