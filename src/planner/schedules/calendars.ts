// Attaches a calendar's current days off to a schedule. Do this before computing the schedule's due times.

import type { CalendarUse, WhenSpec } from "../../definition/spec.ts";
import type { SharedSchedule } from "../../definition/stored.ts";
import type { State } from "../../jobs/state.ts";
import type { CalendarRow } from "../../jobs/schedules/calendars.ts";
import { calendarDays, type CalendarDays } from "../../schedule/holidays.ts";

const daysCache = new WeakMap<CalendarRow, CalendarDays>();

export function calendarFor({ calendars }: State, schedule: WhenSpec | SharedSchedule): CalendarRow | undefined {
  const use: CalendarUse | undefined = schedule.kind === "any" ? schedule.calendar : undefined;
  return use && calendars.rows.get(use.name);
}

export function withDays<T extends WhenSpec | SharedSchedule>(state: State, schedule: T): T {
  const calendar = calendarFor(state, schedule);
  if (calendar === undefined || schedule.kind !== "any") return schedule;
  const days =
    daysCache.get(calendar) ??
    calendarDays(
      calendar.dates.map(({ date }) => date),
      calendar.weekend,
    );
  daysCache.set(calendar, days);
  return { ...schedule, calendar: { ...schedule.calendar, days } };
}
