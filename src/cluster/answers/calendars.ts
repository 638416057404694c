// Builds the responses to calendar queries. If a calendar rules out all future runs of a job, the response names that job. A list of
// calendars shows only the next few days off for each.

import { calendarIn, isStopped } from "../../jobs/schedules/refresh.ts";
import type { State } from "../../jobs/state.ts";
import type { CalendarRow } from "../../jobs/schedules/calendars.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import type { Answer } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";

type CalendarViews = Extract<Answer, { kind: "calendars" }>["calendars"];

export function calendarsOf(state: State, name: string | undefined): CalendarViews {
  const { calendars, clockMs } = state;
  const stopped = stoppedJobsByCalendar(state);
  const toView = (calendar: CalendarRow): CalendarViews[number] => {
    const jobs = stopped.get(calendar.name) ?? [];
    return {
      ...calendar,
      days: calendar.dates.length,
      isRefreshing: calendars.refreshes.has(calendar.name),
      stoppedCount: jobs.length,
      stopped: jobs.slice(0, limits.stoppedJobsShown).map((job) => ({ jobId: definitionOf(state, job).jobId })),
    };
  };
  if (name !== undefined) {
    const calendar = calendars.rows.get(name);
    return calendar === undefined ? [] : [toView(calendar)];
  }
  const today = new Date(clockMs).toISOString().slice(0, 10);
  const rows = [...calendars.rows.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return rows.map((calendar) => {
    const next = calendar.dates.filter(({ date }) => date >= today).slice(0, limits.holidaysShown);
    return { ...toView(calendar), dates: next };
  });
}

function stoppedJobsByCalendar(state: State): ReadonlyMap<string, readonly number[]> {
  const found = new Map<string, number[]>();
  for (const job of state.calendars.stopped) {
    if (!state.jobs.pool.has(job) || !isStopped(state, job)) continue;
    const name = calendarIn(state.schedules.value(state.jobs.schedule[job] as number))?.name ?? "";
    found.getOrInsert(name, []).push(job);
  }
  return found;
}
