// Owns: the calls about calendars: which days are days off, for the jobs that name one.

import type { Static } from "typebox";
import type * as answers from "../api/answers.ts";
import type { ClientCall } from "./caller.ts";
import type { ChangeOptions, ReadOptions } from "./types.ts";
import type { Override } from "./derive.ts";

export type Weekday = "SUN" | "MON" | "TUE" | "WED" | "THU" | "FRI" | "SAT";
/** `date` like "2026-12-25". */
export type Holiday = { date: string; name?: string | undefined };
export type NewCalendar = { readonly dates?: readonly Holiday[] | undefined; readonly weekend?: readonly Weekday[] | undefined };
export type Calendar = Override<Static<typeof answers.calendar>, { weekend: Weekday[]; dates: Holiday[] }>;
/** `days`: how many dates it has; `next`: the next of them. */
export type ListedCalendar = Omit<Calendar, "dates"> & { days: number; next: Holiday[] };

const CALENDARS = "/api/v1/calendars";

type Parts = { readonly json: <T>(call: ClientCall) => Promise<T>; readonly queryOf: (read: ReadOptions) => string };

export type CalendarCalls = {
  list(read?: ReadOptions): Promise<ListedCalendar[]>;
  get(name: string, read?: ReadOptions): Promise<Calendar>;
  /** All of its days; due times of the jobs that name it follow. */
  set(name: string, days: NewCalendar, options?: ChangeOptions): Promise<Calendar>;
  /** Refused as "in_use" while jobs name it. */
  remove(name: string, options?: ChangeOptions): Promise<{ status: "deleted"; calendar: string }>;
};

export function calendarCalls({ json, queryOf }: Parts): CalendarCalls {
  const path = (name: string): string => `${CALENDARS}/${encodeURIComponent(name)}`;
  return {
    list: async (read = {}) => json({ method: "GET", path: `${CALENDARS}${queryOf(read)}` }),
    get: async (name, read = {}) => json({ method: "GET", path: `${path(name)}${queryOf(read)}` }),
    set: async (name, days, options) =>
      json({ method: "PUT", path: path(name), body: days, change: true, idempotencyKey: options?.idempotencyKey }),
    remove: async (name, options) => json({ method: "DELETE", path: path(name), change: true, idempotencyKey: options?.idempotencyKey }),
  };
}
