// Sets the due time of a job whose interval is measured from the end of a run (H27). The job has no due time while any of its executions is
// unfinished. The interval starts when the last execution ends, or when a run is recorded as missed, skipped or unknown.

import { afterEndOf, dueAfterEnd, type AfterEndRule } from "../../definition/afterend.ts";
import { scheduleOf } from "../policies.ts";
import type { State } from "../state.ts";
import { isUsedUp } from "./run-counts.ts";

export function afterEndRule(state: State, job: number): AfterEndRule | undefined {
  if (state.afterEndSchedules === 0) return undefined;
  const ref = state.jobs.schedule[job] as number;
  return ref === 0 ? undefined : afterEndOf(state.schedules.value(ref)) && afterEndOf(scheduleOf(state, job));
}

/** Returns the due time for an interval that starts now, or 0 if the job won't run again or has no after-end schedule. */
function dueFromNow(state: State, job: number): number {
  const rule = afterEndRule(state, job);
  if (rule === undefined || !state.jobs.enabled(job) || isUsedUp(state, job)) return 0;
  return dueAfterEnd(rule, Math.max(state.clockMs, state.jobs.lastAtMs[job] as number)) ?? 0;
}

/** Whether the job is waiting for its current run to end before it gets a due time. */
export function awaitsEnd(state: State, job: number): boolean {
  return state.afterEndSchedules > 0 && state.jobs.liveCount[job] !== 0 && dueFromNow(state, job) !== 0;
}

/**
 * Starts the interval, unless the job has a due time or a live execution. Pass 1 as `ending` to ignore an execution that is just finishing.
 */
export function startInterval(state: State, job: number, ending: 0 | 1): void {
  const { jobs } = state;
  if (state.afterEndSchedules === 0 || jobs.liveCount[job] !== ending || jobs.dueAtMs[job] !== 0) return;
  const dueMs = dueFromNow(state, job);
  if (dueMs !== 0) setDue(state, job, dueMs);
}

/** Clears the due time if the job has a live execution. A due time that has passed is kept, as its run must be recorded (H9). */
export function holdInterval(state: State, job: number): void {
  const { jobs, clockMs } = state;
  if (afterEndRule(state, job) === undefined || jobs.liveCount[job] === 0) return;
  if ((jobs.dueAtMs[job] as number) > clockMs) setDue(state, job, 0);
}

function setDue(state: State, job: number, dueMs: number): void {
  state.jobs.dueAtMs[job] = dueMs;
  state.armJob(job);
  state.jobs.rows.touch(job);
}
