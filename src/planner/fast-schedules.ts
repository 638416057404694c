// Finds, for the health check, a job in each namespace whose schedule is faster than its rate. It looks only at the few jobs that were
// noted as their runs started, so its cost doesn't depend on the number of jobs.

import type { HealthFacts } from "../jobs/health/facts.ts";
import { scheduleOf } from "../jobs/policies.ts";
import type { State } from "../jobs/state.ts";
import { definitionOf } from "../jobs/tables/definitionrows.ts";
import { outpaces } from "../schedule/outpacing.ts";
import { withDays } from "./calendars.ts";

export function fastSchedules(state: State): NonNullable<HealthFacts["fastSchedules"]> {
  return [...state.groups.spaces.values()].flatMap((space) => {
    // A noted row may have changed since, or belong to another job.
    const job = [...(state.keys.heldSchedules.get(space) ?? [])].find((each) => isFast(state, each) && state.spaceOf(each) === space);
    if (job === undefined) return [];
    return { namespace: space.name, jobId: definitionOf(state, job).jobId, rate: state.classOf(job).spec.rate as string };
  });
}

function isFast(state: State, job: number): boolean {
  const { jobs } = state;
  if (!jobs.pool.has(job) || !jobs.enabled(job) || jobs.schedule[job] === 0 || jobs.dueAtMs[job] === 0) return false;
  const { rate } = state.classOf(job);
  const dueAtMs = jobs.dueAtMs[job] as number;
  const shared = withDays(state, scheduleOf(state, job));
  // An interval is stored without its anchor, and any of its due times will do.
  return rate !== undefined && outpaces(shared.kind === "every" ? { ...shared, anchorMs: dueAtMs } : shared, rate, dueAtMs);
}
