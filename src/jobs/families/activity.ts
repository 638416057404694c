// Tells whether a workflow's descendants are at work, and wakes a run or hook that waits until none is (H39g). One that sleeps or waits for
// a signal may do so for a year, so it holds nothing back.

import { supports } from "../../base/state-versions.ts";
import { makeDue } from "../apply/waits.ts";
import type { State } from "../state.ts";
import { liveState } from "../tables/livetable.ts";
import type { StepLog } from "../tables/steplogs.ts";
import { waitsOf } from "../waits.ts";
import type { Family } from "./family-table.ts";
import { ancestorsFrom } from "./relatives.ts";

/** Whether a descendant is running, due or in a backoff. */
export function isAtWork(state: State, family: Family | undefined): boolean {
  if (family === undefined) return false;
  return (
    family.children.some((job) => hasActiveRun(state, job)) || family.branches.some((root) => isAtWork(state, state.families.find(root)))
  );
}

function hasActiveRun({ jobs, live, ties, clockMs }: State, job: number): boolean {
  if (ties.has(job, "heldBy")) return false;
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    if (live.state[slot] !== liveState.sleeping || (live.timerAtMs[slot] as number) <= clockMs) return true;
  }
  return false;
}

/** A call that is blocked counts, because its child starts as soon as it can. */
export function hasWorkBelow(state: State, log: StepLog): boolean {
  if (log.extras?.hasFamily !== true) return false;
  return waitsOf(log).some(({ blocked }) => blocked !== undefined) || isAtWork(state, state.families.find(log.root));
}

/** Called when a child of the family `root` has gone to sleep or ended. */
export function wakeRested(state: State, root: number | undefined): void {
  if (root === undefined || !supports(state, "oneSetOfRules")) return;
  for (const { root: own, sequence, job } of ancestorsFrom(state, root)) {
    const hooks = state.hooks.count === 0 ? undefined : state.families.find(own)?.holding?.hooks;
    if (hooks?.some((hook) => state.ties.has(hook, "awaitedRoot"))) state.families.setUnattended(own, true);
    const log = job === 0 ? undefined : state.steps.find(sequence);
    if (log?.extras?.awaitsRest === true && !hasWorkBelow(state, log)) makeDue(state, state.live.find(sequence));
  }
}
