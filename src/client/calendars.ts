// Client calls for calendars, which define the days off for the jobs that use them.

import type { Static } from "typebox";
import type * as answers from "../api/answers.ts";
import type { ClientCall } from "./caller.ts";
import type { ChangeOptions, ReadOptions } from "./types.ts";
import type { Override } from "./derive.ts";

export type Weekday = "SUN" | "MON" | "TUE" | "WED" | "THU" | "FRI" | "SAT";
/** `date` has the form "2026-12-25". */
export type Holiday = { date: string; name?: string | undefined };
export type NewCalendar = { readonly dates?: readonly Holiday[] | undefined; readonly weekend?: readonly Weekday[] | undefined };
export type Calendar = Override<Static<typeof answers.calendar>, { weekend: Weekday[]; dates: Holiday[] }>;
/** `days` is the total number of dates, and `next` lists the next few. */
export type ListedCalendar = Omit<Calendar, "dates"> & { days: number; next: Holiday[] };

const CALENDARS = "/api/v1/calendars";

type Deps = { readonly json: <T>(call: ClientCall) => Promise<T>; readonly queryOf: (read: ReadOptions) => string };

export type CalendarCalls = {
  list(read?: ReadOptions): Promise<ListedCalendar[]>;
  get(name: string, read?: ReadOptions): Promise<Calendar>;
  /** Replaces all of the calendar's days, and reschedules the jobs that use it. */
  set(name: string, days: NewCalendar, options?: ChangeOptions): Promise<Calendar>;
  /** Fails with "in_use" while any job uses the calendar. */
  remove(name: string, options?: ChangeOptions): Promise<{ status: "deleted"; calendar: string }>;
};

export function calendarCalls({ json, queryOf }: Deps): CalendarCalls {
  const path = (name: string): string => `${CALENDARS}/${encodeURIComponent(name)}`;
  return {
    list: async (read = {}) => json({ method: "GET", path: `${CALENDARS}${queryOf(read)}` }),
    get: async (name, read = {}) => json({ method: "GET", path: `${path(name)}${queryOf(read)}` }),
    set: async (name, days, options) =>
      json({ method: "PUT", path: path(name), body: days, change: true, idempotencyKey: options?.idempotencyKey }),
    remove: async (name, options) => json({ method: "DELETE", path: path(name), change: true, idempotencyKey: options?.idempotencyKey }),
  };
}
