// Tells whether triggering a job would repeat work (H33).

import type { RepeatedWork } from "../definition/actions.ts";
import { limits } from "../limits.ts";
import { isOneOffJob } from "./schedules/events.ts";
import type { State } from "./state.ts";
import { logOf } from "./workflows/rules.ts";
import { findDeadLetter } from "./dead-letters/table.ts";
import { definitionOf } from "./tables/definitionrows.ts";
import { jobFlags } from "./tables/jobtable.ts";
import { stepCount } from "./workflows/step-logs.ts";

export function triggerRepeats(state: State, job: number): RepeatedWork | undefined {
  const { links, everyNode } = state;
  const reached = everyNode.isParent(job) ? everyNode.copiesOf(job) : [job];
  if (reached.some((each) => hasStoredSteps(state, each))) return "steps";
  const followsOneOff = links.edgesOf(job).some(({ upstream }) => upstream === 0 || isOneOffJob(state, upstream));
  return reached.some((each) => isOneOffJob(state, each)) || followsOneOff ? "job" : undefined;
}

function hasStoredSteps(state: State, job: number): boolean {
  const { jobs, live } = state;
  if (live.sleepersOfJob.get(job) > 0) return true;
  for (let slot = jobs.liveHead[job] as number, left: number = limits.repeatCheckRunsMax; slot !== 0 && left > 0; left--) {
    const log = logOf(state, slot);
    if (log !== undefined && stepCount(log) > 0) return true;
    slot = live.nextOfJob[slot] as number;
  }
  return jobs.has(job, jobFlags.dead) && (findDeadLetter(state, definitionOf(state, job).jobId)?.steps?.count ?? 0) > 0;
}
