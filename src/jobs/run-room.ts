// Decides whether there is room for another unfinished run (H4f). Anyone may use the first `liveMax` rows of the live table. As many again
// are a reserve, where a namespace gets a row only while it holds fewer than are still free. So a namespace on its own stops at `liveMax`,
// and every namespace that fills up leaves room for the next.

import { supports } from "../base/state-versions.ts";
import { durableMax, rowsForDeeper, withReserve } from "./capacity.ts";
import { refused, type Reply } from "./reply.ts";
import type { State } from "./state.ts";
import { liveRowsUsed } from "./workflows/rules.ts";
import type { Space } from "./tables/groups.ts";
import { jobFlags } from "./tables/jobtable.ts";

/** The namespace's part of liveRowsUsed(). */
export function rowsUsedBy({ steps, capacity }: State, { name, runs }: Space): number {
  const usage = steps.usageOf(name);
  const overflow = Math.max(0, steps.total.runs + steps.total.waiting - durableMax(capacity));
  return Math.max(0, runs - Math.max(0, usage.runs + usage.waiting - overflow));
}

/** Whether a namespace can have `count` more runs. Without `space`, the answer is for one that has none. */
export function hasRunRoomIn(state: State, space: Space | undefined, count = 1): boolean {
  const used = liveRowsUsed(state) + count - 1;
  if (used < state.capacity.liveMax) return true;
  const own = (space === undefined ? 0 : rowsUsedBy(state, space)) + count - 1;
  return supports(state, "lifeCycleRules") && own < withReserve(state.capacity) - used;
}

export function hasRunRoom(state: State, job: number, count = 1): boolean {
  // An alert must be able to report that its own namespace is full.
  return hasRunRoomIn(state, state.classOf(job).space, count) || (state.alerts.rows.has(job) && hasRunRoomIn(state, undefined, count));
}

/** Workflows that overflow their own rows keep the others until their children have run. So a first child may use the reserve (H41e). */
export function hasFirstChildRoom(state: State, depth: number): boolean {
  const { steps, capacity } = state;
  if (!supports(state, "childRoom") || steps.total.runs + steps.total.waiting <= durableMax(capacity)) return false;
  return liveRowsUsed(state) < withReserve(capacity) - rowsForDeeper(capacity, depth);
}

/** Whether nothing would make the job due again if its run were skipped: a one-off, at-boot or dependent job, or an alert. */
export function mustNotSkip(state: State, job: number): boolean {
  return supports(state, "lifeCycleRules") ? state.jobs.schedule[job] === 0 : state.jobs.has(job, jobFlags.follows);
}

/** Whether the job, once due, stays due for lack of room. */
export function awaitsRunRoom(state: State, job: number): boolean {
  return !hasRunRoom(state, job) && mustNotSkip(state, job);
}

export function noRunRoom({ capacity }: State): Reply {
  return refused("too_many_runs", { max: capacity.liveMax });
}
