// Notes for schedule previews: which due times the calendar skipped or moved, and whether the times depend on the job's id.

import { DAY_MS } from "../base/duration.ts";
import { aroundHolidays, type DayOff } from "./holidays.ts";
import { compileSchedule, timezoneOf } from "./schedule.ts";
import type { CalendarDays, ScheduleSpec } from "../definition/spec.ts";
import { localText, zoneOf } from "./zone.ts";
import type { DueTimes } from "./next.ts";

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

// Describes a schedule's next DST transition, for previews.

/** How far ahead to look for a DST change. Any zone that observes DST has one within two years. */
const FARTHEST_SECONDS = 2 * 366 * 86_400;

/** `minutes` is how far the clocks go forward (negative for back). `nextMs` is the first due time at or after the transition. */
type DstTransition = { readonly atMs: number; readonly minutes: number; readonly nextMs: number; readonly text: string };

/** Undefined if the zone has no upcoming transition, or the schedule ends before it. */
export function nextClockChange(spec: ScheduleSpec, schedule: DueTimes, afterMs: number): DstTransition | undefined {
  const timezone = timezoneOf(spec);
  const zone = zoneOf(timezone);
  const after = Math.floor(afterMs / 1000);
  let period = zone.periodAt(after);
  while (period.shiftAtEnd === 0 && period.until < after + FARTHEST_SECONDS) period = zone.periodAt(period.until);
  const atMs = period.until * 1000;
  const nextMs = period.shiftAtEnd === 0 ? undefined : schedule.nextAfter(atMs - 1);
  if (nextMs === undefined) return undefined;
  const minutes = period.shiftAtEnd / 60;
  const direction = `${minutes > 0 ? "forward" : "back"} by ${Math.abs(minutes)} minutes`;
  const utc = new Date(nextMs).toISOString().slice(11, 16);
  const next = `${localText(nextMs, timezone)}, which is ${utc} UTC`;
  const text = `clocks go ${direction} to ${localText(atMs, timezone)}; first due from then on: ${next}`;
  return { atMs, minutes, nextMs, text };
}
