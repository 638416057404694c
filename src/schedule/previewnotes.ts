// Notes for schedule previews: which due times the calendar skipped or moved, and whether the times depend on the job's id.

import { DAY_MS } from "../base/duration.ts";
import { aroundHolidays, type DayOff } from "./holidays.ts";
import { compileSchedule, timezoneOf } from "./schedule.ts";
import type { CalendarDays, ScheduleSpec } from "../definition/spec.ts";
import { localText } from "./zone.ts";

/** The job id used to preview an H expression when the caller gives none. */
export const EXAMPLE_ID = "example";
export const exampleNote = `H depends on the job's ID; these times are for a job named "${EXAMPLE_ID}"; set job_id to see yours`;

const DAYS_SHOWN = 5;
/** How far ahead to look for days off. */
const LOOKAHEAD_MS = 366 * DAY_MS;
const DATE_CHARS = "Fri 2026-12-25".length;

/** `lastMs` is the last due time in the preview, if any. Returns undefined if the calendar changes nothing up to then. */
export function daysOffNote(spec: ScheduleSpec, afterMs: number, lastMs: number | undefined): string | undefined {
  if (spec.kind !== "any" || spec.calendar === undefined) return undefined;
  const {
    calendar: { days, name, onHoliday },
    of,
    startMs = 0,
  } = spec;
  if (days === undefined) return undefined;
  const fromMs = Math.max(afterMs, startMs - 1);
  const untilMs = Math.min(lastMs ?? Number.POSITIVE_INFINITY, fromMs + LOOKAHEAD_MS);
  const found = new Map<number, DayOff>();
  for (const rule of of) {
    const schedule = aroundHolidays(compileSchedule(rule), timezoneOf(rule), days, onHoliday);
    for (const each of schedule.daysOff(fromMs, untilMs, DAYS_SHOWN + 1)) found.set(each.day, each);
  }
  if (found.size === 0) return undefined;
  const sorted = [...found.values()].sort((a, b) => a.day - b.day);
  const shown = sorted.slice(0, DAYS_SHOWN).map((each) => dayText(each, days));
  const verb = onHoliday === "skip" ? "skipped" : "moved";
  return `${verb} because of days off in ${name}: ${shown.join(", ")}${sorted.length > DAYS_SHOWN ? " and others" : ""}`;
}

/** For example, "Fri 2026-12-25 (Christmas) to Mon 2026-12-28". */
function dayText({ day, to }: DayOff, { names }: CalendarDays): string {
  const name = names?.get(day);
  return `${dateText(day)}${name === undefined ? "" : ` (${name})`}${to === undefined ? "" : ` to ${dateText(to)}`}`;
}

function dateText(day: number): string {
  return localText(day * DAY_MS, "UTC").slice(0, DATE_CHARS);
}
