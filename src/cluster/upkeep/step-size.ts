// Estimates how much of a step each job takes, so that no choice of jobs makes a step long to apply. Apply has no clock to stop by.

import type { OperationFields } from "../../jobs/operations/table.ts";
import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { logOf } from "../../jobs/workflows/rules.ts";
import { limits } from "../../limits.ts";

type Operation = Pick<OperationFields, "action" | "isDry" | "dependants">;

const perStep: Readonly<Record<OperationFields["action"], number>> = {
  pause: limits.pausedPerStepMax,
  resume: limits.resumedPerStepMax,
  cancel: limits.cancelledPerStepMax,
  trigger: limits.triggeredPerStepMax,
  redrive: limits.cancelledPerStepMax,
  wake: limits.cancelledPerStepMax,
  put_aside: limits.cancelledPerStepMax,
  backfill: limits.triggeredPerStepMax,
};

/** How many plain jobs fill a step. */
export function jobsPerStep({ action, isDry }: Operation): number {
  return isDry === true ? limits.countedPerStepMax : perStep[action];
}

/** The share of a job whose definition is read or written. */
export function shareOfDefinition(bytes: number): number {
  return (1 + Math.floor(bytes / limits.stepBytesPerJob)) / limits.cancelledPerStepMax;
}

/** A step is full once its jobs' shares add up to 1. */
export function shareOfStep(state: State, operation: Operation, job: number): number {
  const { jobs, everyNode } = state;
  const { action, isDry } = operation;
  const plain = 1 / jobsPerStep(operation);
  const copies = everyNode.isParent(job) ? everyNode.countOf(job) : 0;
  if (isDry === true) {
    const mayHaveBegun = action === "trigger" && (jobs.has(job, jobFlags.dead) || jobs.liveCount[job] !== 0);
    return plain * (1 + copies) + (mayHaveBegun ? shareOfDefinition(bytesOf(state, job)) : 0);
  }
  if (action === "cancel") return shareOfDeletion(state, job, operation.dependants === "cancel");
  const runs = Math.floor((jobs.liveCount[job] as number) / limits.stepRunsPerJob);
  const readsDefinition = action === "trigger" || action === "wake";
  const bytes = copies > 0 || readsDefinition ? bytesOf(state, job) : 0;
  return plain * (1 + runs + Math.floor(bytes / limits.stepBytesPerJob)) + copies * shareOfDefinition(bytes);
}

function shareOfDeletion(state: State, job: number, withDependents: boolean): number {
  const { jobs, links, everyNode } = state;
  const reached = new Set([job]);
  let share = 0;
  for (const each of reached) {
    const copies = everyNode.isParent(each) ? everyNode.countOf(each) : 0;
    const runs = Math.floor((jobs.liveCount[each] as number) / limits.stepRunsPerJob);
    const edges = Math.floor(links.edgesOf(each).length / limits.stepRunsPerJob);
    share += (1 + copies + runs) * shareOfDefinition(bytesOf(state, each)) + edges * shareOfDefinition(0);
    if (share >= 1) break;
    if (withDependents) for (const follower of links.followersOf(each).first(limits.cancelledPerStepMax)) reached.add(follower);
  }
  return share;
}

/** With the values of its newest run's steps, which a hook is given. */
function bytesOf(state: State, job: number): number {
  const slot = state.jobs.liveHead[job] as number;
  return definitionOf(state, job).specJson.length + (slot === 0 ? 0 : (logOf(state, slot)?.valueBytes ?? 0));
}
