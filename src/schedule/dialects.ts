// Rejects other schedulers' cron syntax where it would mean something different in Pawl, and suggests the right spelling.

import { weekdayNames } from "./holidays.ts";
import { cronFieldsIn, onceIn, rateIn, respelled, weekdaysByName, type Respelled } from "./quartz.ts";

type Refused = (reason: string) => Error;

/** Matches a weekday number, but not the week after a # or a step. */
const DAY_NUMBER = /(^|[,-])(\d)/g;
const LOCAL = "; if you set timezone, leave out the Z";

/** `fields` hasn't been validated and can have any length. */
export function refuseDialect(expression: string, fields: readonly string[], refused: Refused): void {
  const [rate, once, wrapped] = [rateIn(expression), onceIn(expression), cronFieldsIn(expression)];
  const isNoCron = `${JSON.stringify(expression)} isn't a cron expression`;
  if (rate !== undefined) throw refused(`${isNoCron}; write "@every ${rate}", which counts from 1970 instead of from when you add the job`);
  if (once !== undefined) throw refused(`${isNoCron}; use schedule_time ${once}Z${LOCAL}`);
  if (wrapped !== undefined) throw refused(asAmazonHasIt(wrapped));
  if (/^OnCalendar=|^(?:[a-z.,-]+ )?(?:[\d*]+-)?[\d*,./]+[-~][\d*,./]+ [\d*,./]+:[\d*]/i.test(expression)) {
    throw refused(`${isNoCron}, but a systemd OnCalendar value; import its .timer file, or write 5 fields like 0 9 * * MON-FRI`);
  }
  const marks = fields.flatMap((field, at) => (field.includes("?") ? [at] : []));
  if (fields.length === 6 && (marks.includes(2) || marks.includes(4))) throw refused(asAmazonHasIt(fields));
  const days = fields.length === 5 ? [2, 4] : [3, 5];
  const isYear = (at: number): boolean => at === 6;
  if (marks.some((at) => !isYear(at) && (!days.includes(at) || fields[at] !== "?")) || marks.filter((at) => days.includes(at)).length > 1) {
    throw refused('"?" means any day, and is only allowed by itself in one of the two day fields; use * elsewhere');
  }
  const [year] = fields.slice(6);
  if (fields.length === 7 && year !== "*" && year !== "?" && /^[\d*,/-]+$/.test(year as string)) {
    // Only Quartz requires a "?". Without one, the weekdays keep their numbers.
    const here = respelled(fields);
    const cron = marks.length === 0 ? fields.slice(0, 6).join(" ") : here.cron;
    throw refused(`ends with the year ${year}; ${inPawl({ ...here, cron })}`);
  }
}

/** EventBridge puts minutes first and the year last, and numbers Sunday as 1. */
function asAmazonHasIt(fields: readonly string[]): string {
  if (fields.length !== 6) return `Amazon EventBridge's cron() has 6 fields, but this has ${fields.length}; write one like 0 9 * * MON-FRI`;
  return `this is Amazon EventBridge's format, with minutes first and the year last; ${inPawl(respelled(fields))}`;
}

function inPawl({ cron, start, end, years }: Respelled): string {
  const here = `in Pawl, write ${JSON.stringify(cron)}`;
  if (years !== undefined) return `${here} with start_at and end_at, in one job for each year of ${years}`;
  const bounds = [start && `start_at ${start}Z`, end && `end_at ${end}Z`].filter(Boolean);
  return bounds.length === 0 ? here : `${here} with ${bounds.join(" ")}${LOCAL}`;
}

/** Rejects weekday numbers that a "?" makes ambiguous: Sunday is 1 in Quartz but 0 in cron. `meaning` gives Pawl's reading. */
export function refuseUnclearDays(weekday: string, meaning: (text: string) => string, refused: Refused): void {
  if (!/(^|[,-])[1-7]/.test(weekday) || /(^|[,-])0/.test(weekday)) return;
  const toQuartz = weekday.replace(DAY_NUMBER, (_, before: string, day: string) => `${before}${Number(day) - 1}`);
  if (meaning(toQuartz) === meaning(weekday)) return;
  const what = `${JSON.stringify(weekday)} with a "?" means ${weekdaysByName(weekday)} in Quartz but ${named(weekday)} elsewhere`;
  throw refused(`${what}; write the days by name`);
}

function named(weekday: string): string {
  return weekday.replace(DAY_NUMBER, (_, before: string, day: string) => `${before}${weekdayNames[Number(day) % 7]}`);
}
