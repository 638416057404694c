// Checks a job's due time after its calendar has changed.
// (R1) A due time that falls after the change must be recomputed before it can run or count as missed. Earlier times are unaffected.
// (R2) If a calendar excludes all of a job's future due times, the job is kept so that someone can fix the problem. However, a job whose
//      schedule has an end time or has reached its run limit finishes as usual.

import type { SharedSchedule } from "../../definition/stored.ts";
import type { CalendarUse } from "../../definition/spec.ts";
import type { Calendars } from "./calendars.ts";
import type { ColdRows } from "../tables/cold.ts";
import type { Interned } from "../tables/interned.ts";
import type { JobTable } from "../tables/jobtable.ts";
import { isUsedUp } from "./run-counts.ts";

type Rows = {
  readonly jobs: JobTable;
  readonly schedules: Interned<SharedSchedule>;
  readonly calendars: Calendars;
  readonly cold: ColdRows;
};

export function calendarIn(schedule: SharedSchedule): CalendarUse | undefined {
  return schedule.kind === "any" ? schedule.calendar : undefined;
}

/** Whether the job's calendar has left it with no due times (R2). */
export function isStopped(rows: Rows, job: number): boolean {
  const { jobs, schedules } = rows;
  const ref = jobs.schedule[job] as number;
  if (ref === 0 || jobs.dueAtMs[job] !== 0 || !jobs.enabled(job)) return false;
  const schedule = schedules.value(ref);
  return calendarIn(schedule) !== undefined && isEndless(schedule) && !isUsedUp(rows, job);
}

function isEndless(schedule: SharedSchedule): boolean {
  return (schedule.series ?? "endless") === "endless" && (schedule.kind !== "any" || schedule.endMs === undefined);
}

/** Whether a due time falls after a calendar change and hasn't been recomputed yet (R1). */
export function awaitsRefresh({ calendars: { refreshes }, jobs, schedules }: Rows, job: number, dueMs: number): boolean {
  if (refreshes.size === 0 || jobs.schedule[job] === 0) return false;
  const calendar = calendarIn(schedules.value(jobs.schedule[job] as number));
  const refresh = calendar && refreshes.get(calendar.name);
  return refresh !== undefined && job >= refresh.from && dueMs > refresh.atMs;
}
