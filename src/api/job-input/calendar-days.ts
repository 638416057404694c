// Loads the calendar days needed to compute future due times. A stored schedule holds only its calendar's name.

import { DAY_MS } from "../../base/duration.ts";
import { PawlError } from "../../base/errors.ts";
import type { CalendarUse, WhenSpec } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import { namedCalendarDays, type CalendarDays } from "../../schedule/holidays.ts";
import type { Backend } from "../backend.ts";
import { read } from "../reading.ts";

export type DaysByName = ReadonlyMap<string, CalendarDays>;

/** Skips calendars that don't exist. */
export async function daysOf(backend: Backend, names: Iterable<string>): Promise<DaysByName> {
  const found = new Map<string, CalendarDays>();
  for (const name of [...new Set(names)].slice(0, limits.calendarsMax)) {
    const [calendar] = (await read(backend, "itself", { kind: "calendars", name }, "stale")).answer.calendars;
    if (calendar === undefined) continue;
    const { dates, weekend, atMs: sinceMs } = calendar;
    found.set(name, { ...namedCalendarDays(dates, weekend), sinceMs });
  }
  return found;
}

export function withDaysOf<T extends WhenSpec>(schedule: T, days: DaysByName): T {
  const use = calendarUse(schedule);
  return use === undefined ? schedule : { ...schedule, calendar: { ...use, days: days.get(use.name) } };
}

export async function calendared<T extends WhenSpec>(backend: Backend, schedule: T): Promise<T> {
  const [withDays] = await withCalendars(backend, [schedule]);
  return withDays ?? schedule;
}

export async function withCalendars<T extends WhenSpec>(backend: Backend, schedules: readonly T[]): Promise<T[]> {
  const days = await daysOf(
    backend,
    schedules.flatMap((schedule) => calendarUse(schedule)?.name ?? []),
  );
  return schedules.map((schedule) => withDaysOf(schedule, days));
}

function calendarUse(schedule: WhenSpec): CalendarUse | undefined {
  return schedule.kind === "any" ? schedule.calendar : undefined;
}

/** A new job would run on every holiday that its calendar no longer lists. A calendar with only weekends never runs out. */
export function refuseEndedCalendar(schedule: WhenSpec, nowMs: number): void {
  const use = calendarUse(schedule);
  const lastDay = Math.max(...(use?.days?.dates ?? []));
  // The last day may still last in the schedule's time zone.
  if (use === undefined || lastDay === -Infinity || (lastDay + 2) * DAY_MS > nowMs) return;
  const problem = `${use.name} has no holidays after ${new Date(lastDay * DAY_MS).toISOString().slice(0, 10)}`;
  const field = "schedule.calendar";
  throw new PawlError("unprocessable", `${field}: ${problem}; give the calendar its coming holidays first`, { field });
}
