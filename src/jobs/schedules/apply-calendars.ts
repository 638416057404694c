// Applies changes to calendars. Also applies the new due times that the leader computes after each change.

import type { ByteReader } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import { takeRef } from "../command.ts";
import { splitText, type SharedSchedule } from "../../definition/stored.ts";
import { calendarIn, isStopped } from "./refresh.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import type { CalendarFields } from "./calendars.ts";
import { isUsedUp } from "./run-counts.ts";
import { leaveIfDone } from "../apply/executions.ts";

export function applyCalendar(state: State, body: ByteReader, index: number): Reply {
  const [name, by, text] = [body.string(), body.string(), body.string()];
  const { calendars, clockMs } = state;
  const exists = calendars.rows.has(name);
  const isUsed = exists && calendars.schedulesWith(name).size > 0;
  if (text === "") {
    if (!exists) return refused("no_such_calendar", { name });
    if (isUsed) return refused("calendar_in_use", { name });
    calendars.remove(name);
  } else {
    if (!exists && calendars.rows.size >= limits.calendarsMax) {
      return refused("too_many_calendars", { max: limits.calendarsMax });
    }
    calendars.put({ ...(JSON.parse(text) as CalendarFields), name, index, atMs: clockMs, by });
    if (isUsed) calendars.refresh({ name, index, atMs: calendars.refreshes.get(name)?.atMs ?? clockMs, from: 1 });
  }
  return { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index };
}

/** Refuses a schedule if its calendar doesn't exist, or if the calendar leaves the schedule with no due times. */
export function calendarProblem({ calendars, everyNode }: State, scheduleText: string, hasDue: boolean): Reply | undefined {
  if (!scheduleText.includes('"calendar":{')) return undefined;
  const schedule = JSON.parse(splitText(scheduleText).shared) as SharedSchedule;
  const { name } = calendarIn(schedule) ?? { name: "" };
  if (!calendars.rows.has(name)) return refused("calendar_missing", { name });
  if (hasDue || everyNode.isPassingOn || schedule.series === "finite") return undefined;
  return refused("only_days_off", { name });
}

/**
 * Stores recomputed due times, where 0 means no more runs. Skips a job if it changed after the leader read it, or if it has already passed
 * the new time (H1).
 */
export function applyRefresh(state: State, body: ByteReader): void {
  const name = body.string();
  const [index, from, next] = [body.u48(), body.u32(), body.u32()];
  const { jobs, calendars } = state;
  const refresh = calendars.refreshes.get(name);
  if (refresh?.index !== index || refresh.from !== from) return;
  while (body.left > 0) {
    const { job, generation, revision } = takeRef(body);
    const [seenMs, dueMs] = [body.f64(), body.f64()];
    if (!jobs.is(job, generation, revision) || !jobs.enabled(job) || jobs.dueAtMs[job] !== seenMs) continue;
    if (dueMs !== 0 && (dueMs <= (jobs.lastAtMs[job] as number) || isUsedUp(state, job))) continue;
    jobs.dueAtMs[job] = dueMs;
    // Put the job back in the timing wheel even if its due time is unchanged. The planner may have held the job back during the refresh,
    // and needs to find it again.
    state.armJob(job);
    jobs.rows.touch(job);
    if (isStopped(state, job)) calendars.stop(job);
    else if (dueMs === 0) leaveIfDone(state, job);
  }
  calendars.refresh({ ...refresh, from: next });
}
