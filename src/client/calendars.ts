// Client calls for calendars, which define the days off for the jobs that use them.

import type { Static } from "typebox";
import type * as answers from "../api/answers.ts";
import type * as schemas from "../api/schemas.ts";
import type { ClientCall } from "./caller.ts";
import type { ChangeOptions, ReadOptions } from "./types.ts";
import type { Input, Override, Shape } from "../protocol/derive.ts";

export type Weekday = NonNullable<schemas.NewCalendarBody["weekend"]>[number];
/** `date` has the form "2026-12-25". */
export type Holiday = Input<NonNullable<schemas.NewCalendarBody["dates"]>[number]>;
export type NewCalendar = Readonly<Input<Override<Shape<typeof schemas.newCalendar>, { dates?: readonly Holiday[] }>>>;
export type Calendar = Override<Static<typeof answers.calendar>, { weekend: Weekday[]; dates: Holiday[] }>;
/** `days` is the total number of dates, and `next` lists the next few. */
export type ListedCalendar = Override<Static<typeof answers.calendars>[number], { weekend: Weekday[]; next: Holiday[] }>;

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
