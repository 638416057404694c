// Owns: the text of a cron expression as it is read today: what is accepted, what it means, and why not. Schedules that were stored before
// there was this reading are first-reading.ts's; what the fields mean in time is the business of matcher.ts and cron.ts.
//
// Syntax: [second] minute hour day-of-month month day-of-week, or an alias. A field is a list of `*`, numbers, ranges and steps; lists may
// overlap, ranges may pass the end (FRI-MON, 22-2). Months and weekdays have English names of three letters or more; 7 is Sunday too. Days
// of the month may be L, L-3, 15W, LW; weekdays 5L and 1#3. A year behind it may only be `*`. Seconds are 0 when absent.
//
// Invariants
//  E1 A text that was taken once is taken for ever, and means the same: it is stored as text, and every leader reads it (H14).
//  E2 Day-of-month and day-of-week must both match where one of them begins with `*` or is `?`; else one of them is enough.

import { PawlError } from "../base/errors.ts";
import { limits } from "../limits.ts";
import {
  dayMasks, elapses, everyDate, everyWeekday, firstAliases, maskOf, noDays, sevenDays, type CronFields, type DayRules,
} from "./fields.ts";
import { refuseDialect, refuseUnclearDays } from "./dialects.ts";

const FIELD = "schedule.cron";

type Field = { readonly name: string; readonly lowest: number; readonly highest: number; readonly names: readonly string[] };

const MONTHS = "january february march april may june july august september october november december".split(" ");
export const WEEKDAYS = "sunday monday tuesday wednesday thursday friday saturday".split(" ");
const SECOND: Field = { name: "second", lowest: 0, highest: 59, names: [] };
const MINUTE: Field = { name: "minute", lowest: 0, highest: 59, names: [] };
const HOUR: Field = { name: "hour", lowest: 0, highest: 23, names: [] };
const DATE: Field = { name: "day-of-month", lowest: 1, highest: 31, names: [] };
const MONTH: Field = { name: "month", lowest: 1, highest: 12, names: MONTHS };
const WEEKDAY: Field = { name: "day-of-week", lowest: 0, highest: 7, names: WEEKDAYS };

export function refused(reason: string, code: "invalid" | "unprocessable" = "invalid"): PawlError {
  return new PawlError(code, `${FIELD}: ${reason}`, { field: FIELD });
}

/** The expression with single spaces, no others around it and no comment, so that equal schedules share one computation. */
export function normalised(text: string): string {
  if (text.length > limits.cronMaxChars) throw refused(`is ${text.length} characters long; at most ${limits.cronMaxChars} are allowed`);
  const expression = text.replace(/(^|\s)#.*$/s, "").trim().replace(/\s+/g, " ");
  if (expression === "") throw refused("is empty; write 5 or 6 fields such as 0 9 * * 1-5");
  return expression.startsWith("@") ? expression.replace(/^@\w+/, (alias) => alias.toLowerCase()) : expression;
}

/** The fields of a normalised expression. Throws PawlError "invalid" with the field at fault and the reason. */
export function parseFields(expression: string): CronFields {
  const [second, minute, hour, date, month, weekday] = rawFields(expression);
  const weekdays = weekdaysOf(weekday);
  const isQuartz = date === "?" && expression.split(" ").length > 5;
  if (isQuartz) refuseUnclearDays(weekday, (text) => JSON.stringify(weekdaysOf(text)), refused);
  const rules = { ...datesOf(date), ...weekdays, both: [date, weekday].some((field) => /^[*?]/.test(field)) };
  return {
    seconds: valuesOf(second, SECOND),
    minutes: valuesOf(minute, MINUTE),
    hours: valuesOf(hour, HOUR),
    months: valuesOf(month, MONTH),
    rules,
    days: dayMasks(rules),
    elapsed: elapses(minute, hour),
  };
}

type RawFields = readonly [second: string, minute: string, hour: string, date: string, month: string, weekday: string];

function rawFields(expression: string): RawFields {
  if (expression.startsWith("@") && !firstAliases.has(expression)) {
    throw refused(`${JSON.stringify(expression)} isn't an alias; use one of ${[...firstAliases.keys()].join(", ")} or @every <duration>`);
  }
  const fields = (firstAliases.get(expression) ?? expression).split(" ");
  refuseDialect(expression, fields, refused);
  if (fields.length === 7 && /^[*?]$/.test(fields[6] as string)) fields.pop();
  const count = fields.length;
  if (count < 5 || count > 6) {
    throw refused(`has ${count} ${count === 1 ? "field" : "fields"}; write 5 (minute first) or 6 (second first)`);
  }
  if (count === 5) fields.unshift("0");
  const [second = "", minute = "", hour = "", date = "", month = "", weekday = ""] = fields;
  return [second, minute, hour, date, month, weekday];
}

/** The values of a field, each once. */
function valuesOf(text: string, field: Field): number[] {
  return [...new Set(text.split(",").flatMap((item) => itemValues(item, text, field)))];
}

function itemValues(item: string, text: string, field: Field): number[] {
  const { lowest, highest } = field;
  const [range = "", stepText, ...more] = item.split("/");
  const step = stepText === undefined ? 1 : Number(/^\d{1,4}$/.test(stepText) ? stepText : 0);
  if (step === 0 || more.length > 0) throw wrong(text, field, `${JSON.stringify(item)} has an invalid step; write it like */5 or 10-40/10`);
  const [first = "", last, ...rest] = range.split("-");
  if (rest.length > 0 || last === "") throw wrong(text, field, `${JSON.stringify(range)} isn't a range like 1-5`);
  const isAny = range === "*" || range === "?";
  const from = isAny ? lowest : valueOf(first, text, field);
  const size = field === WEEKDAY ? 7 : highest - lowest + 1;
  const named = last === undefined ? (stepText === undefined ? from : highest) : valueOf(last, text, field);
  const to = isAny ? lowest + size - 1 : named < from ? named + size : named;
  if (step > to - from + 1) {
    throw refused(`the ${field.name} field ${JSON.stringify(text)} has the step ${step}, larger than its range ${from}-${to}`);
  }
  const values: number[] = [];
  for (let value = from; value <= to; value += step) values.push(lowest + ((value - lowest) % size));
  return values;
}

function valueOf(word: string, text: string, field: Field): number {
  const { lowest, highest, names } = field;
  if (/^\d+$/.test(word)) {
    const value = Number(word);
    if (value >= lowest && value <= highest) return value;
    throw wrong(text, field, `${word} is not between ${lowest} and ${highest}`);
  }
  const at = word.length < 3 ? -1 : names.findIndex((name) => name.startsWith(word.toLowerCase()));
  if (at >= 0) return at + lowest;
  const example = names.length === 0 ? "" : ` or names such as ${names.slice(1, 3).map(short).join(", ")}`;
  throw wrong(text, field, `${JSON.stringify(word)} isn't a number; write ${lowest} to ${highest}${example}`);
}

/** MON for Monday. */
export function short(name: string): string {
  return name.slice(0, 3).toUpperCase();
}

function datesOf(text: string): Omit<DayRules, "both"> {
  let { dates, fromEnd, nearDates, nearFromEnd } = noDays;
  for (const item of text.split(",")) {
    const last = /^L(?:-(\d{1,2}))?(W?)$/i.exec(item);
    const near = /^(\d{1,2})W$/i.exec(item);
    if (last !== null) {
      const before = Number(last[1] ?? 0);
      if (before > 30) throw wrong(text, DATE, `no month has a day ${before} days before its last`);
      if (last[2] === "") fromEnd |= 1 << before;
      else nearFromEnd |= 1 << before;
    } else if (near !== null) nearDates |= maskOf([valueOf(near[1] as string, text, DATE)], 1);
    else dates |= maskOf(itemValues(item, text, DATE), 1);
  }
  return { ...noDays, dates: text === "*" || text === "?" ? everyDate : dates, fromEnd, nearDates, nearFromEnd };
}

function weekdaysOf(text: string): Pick<DayRules, "weekdays" | "lastWeekdays" | "partly"> {
  let weekdays = text === "*" || text === "?" ? everyWeekday : 0;
  let lastWeekdays = 0;
  const partly: { weekdays: number; within: number }[] = [];
  const maskOfDay = (word: string): number => maskOf([valueOf(word, text, WEEKDAY) % 7], 0);
  for (const item of text.split(",")) {
    const [, day, nth] = /^(\w+)#(\w*)$/.exec(item) ?? [];
    const last = /^(\w*)L$/i.exec(item)?.[1];
    if (last === "") throw wrong(text, WEEKDAY, "L must follow a day, like 5L for the last Friday; for Saturday, write SAT");
    if (nth !== undefined && !/^[1-5]$/.test(nth)) throw wrong(text, WEEKDAY, `${JSON.stringify(nth)} isn't a week from 1 to 5`);
    if (last !== undefined) lastWeekdays |= maskOfDay(last);
    else if (day !== undefined) partly.push({ weekdays: maskOfDay(day), within: sevenDays(Number(nth)) });
    else weekdays |= maskOf(itemValues(item, text, WEEKDAY), 0);
  }
  return { weekdays, lastWeekdays, partly };
}

function wrong(text: string, field: Field, reason: string): PawlError {
  return refused(`the ${field.name} field ${JSON.stringify(text)} is invalid: ${reason}`);
}
