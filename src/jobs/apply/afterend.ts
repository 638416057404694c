// The due time of a job whose interval counts from the end of a run (H27). It has none while any of its executions is live, and gets
// one in the entry that ends the last of them, or that records a due time as missed, skipped or unknown.

import { afterEndOf, dueAfterEnd, type AfterEndRule } from "../../definition/afterend.ts";
import type { State } from "../state.ts";
import { isUsedUp } from "../tables/runcounts.ts";

/** Undefined for a job with any other schedule. */
export function afterEndRule(state: State, job: number): AfterEndRule | undefined {
  if (state.afterEndSchedules === 0) return undefined;
  const ref = state.jobs.schedule[job] as number;
  return ref === 0 ? undefined : afterEndOf(state.schedules.value(ref));
}

/** When the job is due if its interval starts now; 0 for never, or for another schedule. */
function dueFromNow(state: State, job: number): number {
  const rule = afterEndRule(state, job);
  if (rule === undefined || !state.jobs.enabled(job) || isUsedUp(state, job)) return 0;
  return dueAfterEnd(rule, Math.max(state.clockMs, state.jobs.lastAtMs[job] as number)) ?? 0;
}

/** Whether the job only lacks a due time because it is running. */
export function awaitsEnd(state: State, job: number): boolean {
  return state.afterEndSchedules > 0 && state.jobs.liveCount[job] !== 0 && dueFromNow(state, job) !== 0;
}

/** Starts the interval, unless the job is due already or has more live executions than the `ending` ones. */
export function startInterval(state: State, job: number, ending: 0 | 1): void {
  const { jobs } = state;
  if (state.afterEndSchedules === 0 || jobs.liveCount[job] !== ending || jobs.dueAtMs[job] !== 0) return;
  const dueMs = dueFromNow(state, job);
  if (dueMs !== 0) setDue(state, job, dueMs);
}

/** Takes the due time from a job that has a live execution. One that has passed stays, because it must get its record (H9). */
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
