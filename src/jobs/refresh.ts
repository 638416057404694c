// Owns: whether the due time of a job can be trusted after its calendar has changed, and whether that has left it none.
// (R1) Until it was looked at, it is nobody's: neither run nor recorded as missed. One that had come before the change is as it was.
// (R2) A job that only its calendar keeps from being due ever again stays, for somebody to change the one or the other. What has an end of
//      its own ends without due times, as always.

import type { SharedSchedule } from "../definition/stored.ts";
import type { CalendarUse } from "../definition/spec.ts";
import type { Calendars } from "./tables/calendars.ts";
import type { ColdRows } from "./tables/cold.ts";
import type { Interned } from "./tables/interned.ts";
import type { JobTable } from "./tables/jobtable.ts";
import { isUsedUp } from "./tables/runcounts.ts";

/** What is looked at of the state. */
type Rows = {
  readonly jobs: JobTable;
  readonly schedules: Interned<SharedSchedule>;
  readonly calendars: Calendars;
  readonly cold: ColdRows;
};

export function calendarIn(schedule: SharedSchedule): CalendarUse | undefined {
  return schedule.kind === "any" ? schedule.calendar : undefined;
}

/** (R2) */
export function isStopped(rows: Rows, job: number): boolean {
  const { jobs, schedules } = rows;
  const ref = jobs.schedule[job] as number;
  if (ref === 0 || jobs.dueAtMs[job] !== 0 || !jobs.enabled(job)) return false;
  const schedule = schedules.value(ref);
  return schedule.kind === "any" && schedule.calendar !== undefined && schedule.endMs === undefined && !isUsedUp(rows, job);
}

/** Whether a due time was computed before its calendar changed, and lies after that (R1). */
export function awaitsRefresh({ calendars: { refreshes }, jobs, schedules }: Rows, job: number, dueMs: number): boolean {
  if (refreshes.size === 0 || jobs.schedule[job] === 0) return false;
  const calendar = calendarIn(schedules.value(jobs.schedule[job] as number));
  const refresh = calendar && refreshes.get(calendar.name);
  return refresh !== undefined && job >= refresh.from && dueMs > refresh.atMs;
}
