// Detects cron syntax from other schedulers that would mean something different in Pawl. The error suggests what to write instead.

import { weekdayNames } from "./holidays.ts";
import { convertQuartz, cronFieldsIn, onceIn, rateIn, weekdaysByName, type ConvertedCron } from "./quartz.ts";

type MakeError = (reason: string) => Error;

/** Matches a weekday number, but not the number after a "#" or "/". */
const DAY_NUMBER = /(^|[,-])(\d)/g;
const LOCAL = "; if you set timezone, leave out the Z";

/** Throws a helpful error if the expression uses another scheduler's syntax. `fields` is unvalidated and can have any length. */
export function refuseDialect(expression: string, fields: readonly string[], makeError: MakeError): void {
  const [rate, once, wrapped] = [rateIn(expression), onceIn(expression), cronFieldsIn(expression)];
  const notCron = `${JSON.stringify(expression)} isn't a cron expression`;
  if (rate !== undefined)
    throw makeError(`${notCron}; write "@every ${rate}", which counts from 1970 instead of from when you add the job`);
  if (once !== undefined) throw makeError(`${notCron}; use schedule_time ${once}Z${LOCAL}`);
  if (wrapped !== undefined) throw makeError(eventBridgeHint(wrapped));
  const advice = systemdAdvice(expression);
  if (advice !== undefined || /^(?:[a-z.,-]+ )?(?:[\d*]+-)?[\d*,./]+[-~][\d*,./]+ [\d*,./]+:[\d*]/i.test(expression)) {
    throw makeError(`${notCron}, but a systemd OnCalendar value; ${advice ?? SYSTEMD_ADVICE}`);
  }
  const marks = fields.flatMap((field, at) => (field.includes("?") ? [at] : []));
  if (fields.length === 6 && (marks.includes(2) || marks.includes(4))) throw makeError(eventBridgeHint(fields));
  const days = fields.length === 5 ? [2, 4] : [3, 5];
  const isYear = (at: number): boolean => at === 6;
  if (marks.some((at) => !isYear(at) && (!days.includes(at) || fields[at] !== "?")) || marks.filter((at) => days.includes(at)).length > 1) {
    throw makeError('"?" means any day, and is only allowed by itself in one of the two day fields; use * elsewhere');
  }
  const [year] = fields.slice(6);
  if (fields.length === 7 && year !== "*" && year !== "?" && /^[\d*,/-]+$/.test(year as string)) {
    // Quartz requires a "?", so an expression without one isn't Quartz, and its weekday numbers aren't converted.
    const here = convertQuartz(fields);
    const cron = marks.length === 0 ? fields.slice(0, 6).join(" ") : here.cron;
    throw makeError(`ends with the year ${year}; ${rewriteHint({ ...here, cron })}`);
  }
}

/** EventBridge puts minutes first and the year last, and numbers Sunday as 1. */
function eventBridgeHint(fields: readonly string[]): string {
  if (fields.length !== 6) return `Amazon EventBridge's cron() has 6 fields, but this has ${fields.length}; write one like 0 9 * * MON-FRI`;
  return `this is Amazon EventBridge's format, with minutes first and the year last; ${rewriteHint(convertQuartz(fields))}`;
}

function rewriteHint({ cron, start, end, years }: ConvertedCron): string {
  const here = `in Pawl, write ${JSON.stringify(cron)}`;
  if (years !== undefined) return `${here} with start_at and end_at, in one job for each year of ${years}`;
  const bounds = [start && `start_at ${start}Z`, end && `end_at ${end}Z`].filter(Boolean);
  return bounds.length === 0 ? here : `${here} with ${bounds.join(" ")}${LOCAL}`;
}

/** An expression with a "?" may come from Quartz, where Sunday is 1 instead of 0. Throws if that makes its weekdays ambiguous. */
export function refuseUnclearDays(weekday: string, meaning: (text: string) => string, makeError: MakeError): void {
  if (!/(^|[,-])[1-7]/.test(weekday) || /(^|[,-])0/.test(weekday)) return;
  const toQuartz = weekday.replace(DAY_NUMBER, (_, before: string, day: string) => `${before}${Number(day) - 1}`);
  if (meaning(toQuartz) === meaning(weekday)) return;
  const what = `${JSON.stringify(weekday)} with a "?" means ${weekdaysByName(weekday)} in Quartz but ${named(weekday)} elsewhere`;
  throw makeError(`${what}; write the days by name`);
}

function named(weekday: string): string {
  return weekday.replace(DAY_NUMBER, (_, before: string, day: string) => `${before}${weekdayNames[Number(day) % 7]}`);
}

// Recognizes a pasted systemd OnCalendar value, which is neither a cron expression nor a phrase, and says what to write instead.

const DAY = "(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*";
const VALUES = "[\\d*][\\d*,./]*";
const DAYS = `${DAY}(?:(?:,|\\.\\.|-)${DAY})*`;
const DATE = `(?:${VALUES}-)?${VALUES}[-~]${VALUES}`;
const TIME = `${VALUES}(?::${VALUES}){1,2}`;
const EVENT = new RegExp(`^(?:(${DAYS}),? )?(?:(${DATE}) )?(?:(${TIME}) )?([a-z]\\S* )?$`, "i");

const SYSTEMD_ADVICE = "import its .timer file, or write 5 fields like 0 9 * * MON-FRI";

/** Returns undefined unless the text has a mark that only systemd uses. It expects single spaces. */
export function systemdAdvice(text: string): string | undefined {
  const value = text.replace(/^OnCalendar ?= ?/i, "");
  const [, days = "", date = "", time = "", zone] = EVENT.exec(`${value} `) ?? [];
  const event = days + date + time;
  if (value === text && !/\.\.|[*~/]/.test(event)) return undefined;
  const cron = event === "" ? undefined : cronOf(days || "*", date || "*-*", time || "0:0");
  return cron === undefined ? SYSTEMD_ADVICE : `in Pawl, write "${cron}"${zone === undefined ? "" : ` with the time zone ${zone.trim()}`}`;
}

/** Handles the events that translate field by field. A weekday with a date doesn't: systemd requires both, and cron either. */
function cronOf(days: string, date: string, time: string): string | undefined {
  const [, month, day] = /^(?:\*-)?([^-~]+)-([^-~]+)$/.exec(date) ?? [];
  if (day === undefined || (days !== "*" && day !== "*")) return undefined;
  const [hour, minute, second = "0"] = time.split(":");
  const weekdays = days.toUpperCase().replace(/(\w{3})\w+/g, "$1");
  const cron = [...(Number(second) === 0 ? [] : [second]), minute, hour, day, month, weekdays]
    .join(" ")
    .replaceAll("..", "-")
    .replace(/\b0+(?=\d)/g, "")
    .replace(/(^| )0\//g, "$1*/");
  return /\.|(?:^|[ ,])\d+\//.test(cron) ? undefined : cron;
}
