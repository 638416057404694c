// Routes for calendars, which define days off.

import { advice } from "../../base/values.ts";
import { nearest } from "../../base/didyoumean.ts";
import { PawlError } from "../../base/errors.ts";
import { formatDay, formatInstant } from "../../base/time.ts";
import type { Answer, ChangeOrigin, Consistency } from "../../jobs/views.ts";
import type { CalendarDate, CalendarFields } from "../../jobs/schedules/calendars.ts";
import { limits } from "../../limits.ts";
import { calendarDays, stretchesOf, weekdayNames, type CalendarDays } from "../../schedule/holidays.ts";
import type { System } from "../../system.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import type { Json } from "../present.ts";
import { read, type Reader } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { newCalendar, readQuery, type NewCalendarBody } from "../schemas.ts";

const POLL_MS = 50;

type CalendarView = Extract<Answer, { kind: "calendars" }>["calendars"][number];

export function calendarRoutes(backend: Backend, system: System): readonly Route[] {
  const path = `${PREFIX}/calendars`;
  const itemPath = `${path}/{calendar}`;
  return [
    route({
      ...reads("GET", path, "schedules:preview", "any"),
      summary: "Lists calendars by name, each with its next holidays",
      query: readQuery,
      answers: { 200: answers.calendars },
      handle: async ({ query, origin }) => {
        const { answer, headers } = await read(backend, origin, { kind: "calendars" }, query.consistency);
        return { body: answer.calendars.map(presentInList), headers };
      },
    }),
    route({
      ...reads("GET", itemPath, "schedules:preview", "any"),
      summary: "Returns a calendar and its dates",
      query: readQuery,
      answers: { 200: answers.calendar },
      handle: async ({ param, query, origin }) => {
        const name = param("calendar");
        const { answer, headers } = await read(backend, origin, { kind: "calendars", name }, query.consistency);
        return { body: presentCalendar(answer.calendars[0] ?? (await throwNotFound(backend, name, origin))), headers };
      },
    }),
    route({
      ...changes("PUT", itemPath, "settings:write", "cluster"),
      summary: "Creates a calendar or replaces its days off. Jobs that use it are rescheduled",
      body: newCalendar,
      answers: { 200: answers.calendar },
      handle: async ({ param, body, origin }) => {
        const name = param("calendar");
        await change(backend, name, parseCalendarBody(body), origin);
        return { body: presentCalendar(await awaitRefresh(backend, name, origin, system)) };
      },
    }),
    route({
      ...changes("DELETE", itemPath, "settings:write", "cluster"),
      summary: "Deletes a calendar that no job uses",
      answers: { 200: answers.calendarDeleted },
      handle: async ({ param, origin }) => {
        const name = param("calendar");
        await change(backend, name, undefined, origin);
        return { body: { status: "deleted", calendar: name } };
      },
    }),
  ];
}

async function change(backend: Backend, name: string, value: CalendarFields | undefined, origin: ChangeOrigin): Promise<void> {
  await backend.change({ kind: "calendar", name, value }, origin);
}

/** Sorts the dates and merges duplicates, joining their names. */
export function parseCalendarBody({ dates = [], weekend = [] }: NewCalendarBody): CalendarFields {
  const named = new Map<string, string[]>();
  for (const [at, { date, name = "" }] of dates.entries()) {
    checkDate(date, `dates[${at}].date`);
    const names = named.get(date) ?? [];
    if (name !== "" && !names.includes(name)) names.push(name);
    named.set(date, names);
  }
  const sorted = [...named].sort(([a], [b]) => (a < b ? -1 : 1));
  const days = sorted.map(([date, names]): CalendarDate => (names.length === 0 ? { date } : { date, name: names.join(", ") }));
  checkDaysInRow(calendarDays(named.keys(), weekend));
  return { dates: days, weekend: weekdayNames.filter((day) => weekend.includes(day)) };
}

function checkDaysInRow(days: CalendarDays): void {
  const max = limits.daysOffInRowMax;
  const long = stretchesOf(days)
    .values()
    .find(({ first, last }) => last - first >= max);
  if (long === undefined) return;
  const why = `over ${max} days in a row are off, from ${formatDay(long.first)} on; to stop jobs for that long, pause them or set start_at`;
  throw new PawlError("unprocessable", `dates: ${why}`, { field: "dates" });
}

function checkDate(date: string, field: string): void {
  const time = Date.parse(`${date}T00:00:00Z`);
  if (!Number.isNaN(time) && new Date(time).toISOString().startsWith(date)) return;
  throw new PawlError("invalid", `${field}: ${date} is not a valid date; use a date like 2026-12-25`, { field });
}

async function getCalendar(backend: Backend, name: string, reader: Reader, consistency?: Consistency): Promise<CalendarView> {
  const [calendar] = (await read(backend, reader, { kind: "calendars", name }, consistency)).answer.calendars;
  return calendar ?? throwNotFound(backend, name, reader);
}

async function throwNotFound(backend: Backend, name: string, reader: Reader): Promise<never> {
  const { answer } = await read(backend, reader, { kind: "calendars" }, "stale");
  const near = nearest(
    name,
    answer.calendars.map((each) => each.name),
  );
  const hint = near === undefined ? `create it with ${advice`calendar import ${name} ${"FILE.ics"}`}` : `did you mean ${near}?`;
  throw new PawlError("not_found", `there is no calendar ${name}; ${hint}`, { field: "calendar" });
}

/** Waits briefly for the calendar's jobs to be rescheduled, so the response can list those left without a next run. */
async function awaitRefresh(backend: Backend, name: string, reader: Reader, system: System): Promise<CalendarView> {
  const untilMs = system.monotonicMs() + limits.refreshToldMs;
  let calendar = await getCalendar(backend, name, reader);
  while (calendar.isRefreshing && system.monotonicMs() < untilMs) {
    await new Promise<void>((resolve) => void system.after(POLL_MS, resolve));
    // A stale read is enough, since this node has applied the change. The read throws if the calendar has since been deleted.
    calendar = await getCalendar(backend, name, reader, "stale");
  }
  return calendar;
}

function neverDue({ stopped, stoppedCount }: CalendarView): { readonly never_due?: Json } {
  return stoppedCount === 0 ? {} : { never_due: { count: stoppedCount, job_ids: stopped.map(({ jobId }) => jobId) } };
}

function presentCalendar(calendar: CalendarView): Json {
  const { name, weekend, dates, atMs, by } = calendar;
  return { name, weekend, dates, updated_at: formatInstant(atMs), updated_by: by, ...neverDue(calendar) };
}

function presentInList(calendar: CalendarView): Json {
  const { name, weekend, dates, days, atMs, by } = calendar;
  return { name, weekend, days, next: dates, updated_at: formatInstant(atMs), updated_by: by, ...neverDue(calendar) };
}
