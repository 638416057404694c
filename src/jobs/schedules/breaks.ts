// Decides whether a job's overdue runs stay pending when the job is changed during a break (H9). A break is a period when the job's queue
// or the whole cluster is paused, or no node can run it. For a copy of an every-node job, that is its own node. After the break, we
// know how late the pending runs are, and the misfire policy handles them. The leader and the state machine must reach the same decision.

import { supports } from "../../base/state-versions.ts";
import { dropsOldRuns } from "../../definition/misfire.ts";
import { specFrom } from "../../definition/stored.ts";
import { specOf } from "../definition.ts";
import { readyNodeOf, selectsNode } from "../every-node/rules.ts";
import { pauseOf } from "../tables/classes.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { isUnsure } from "../unsure.ts";
import { awaitsRunRoom } from "../run-room.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { hasResources, mayRun } from "../apply/admission.ts";
import type { NodeRow } from "../tables/nodes.ts";

/** A job's stored definition after a change, "paused" or "resumed", or "unchanged" after a trigger or a skip. */
export type SpecAfter = Uint8Array | "paused" | "resumed" | "unchanged";

/** What an action other than an update makes of a job. Undefined if the job's overdue runs must be settled first, even in a break. */
export function afterAction(state: State, action: string): SpecAfter | undefined {
  if (action === "skip" || action === "trigger" || action === "triggerWith") return "unchanged";
  if (!supports(state, "lifeCycleRules")) return undefined;
  return action === "pause" ? "paused" : action === "resume" ? "resumed" : undefined;
}

/** Whether the job's queue or the cluster is paused. Always false for dependent jobs and alerts, which never miss runs. */
export function isInPausedQueue(state: State, job: number): boolean {
  return isHalted(state, job) && supports(state, "changesDuringBreaks") && !state.jobs.has(job, jobFlags.follows);
}

function isHalted(state: State, job: number): boolean {
  return state.settings.halt !== undefined || pauseOf(state.classOf(job)) !== undefined;
}

export function isNodeAway(state: State, job: number): boolean {
  return state.everyNode.copies.has(job) && readyNodeOf(state, job) === undefined;
}

/** Whether no node could run such a job, however idle. */
export function hasNoNode({ nodes }: State, spec: ClassSpec): boolean {
  const canRun = (node: NodeRow): boolean => mayRun(node, spec) && hasResources({ offer: node.offer, cpuMilli: 0, memoryMib: 0 }, spec);
  return !nodes.rows.some((node) => node.session !== 0 && node.slots > 0 && canRun(node));
}

/** Whether the job gets no run while it has no node. Dependent jobs, and most one-off jobs, run however late they are, so they do. */
export function pausesWithoutNode(state: State, job: number): boolean {
  const { everyNode, misfire } = state.classOf(job).spec;
  return everyNode !== true && !state.jobs.has(job, jobFlags.follows) && (!state.jobs.has(job, jobFlags.oneShot) || dropsOldRuns(misfire));
}

/** Whether the job's overdue runs stay pending when the job is changed. For a copy, `after` is the parent's new definition. */
export function waitsThrough(state: State, job: number, after: SpecAfter | undefined): boolean {
  // A job that is due isn't paused, so resuming it changes nothing.
  if (after === "resumed") return true;
  // Resuming makes these jobs due again. That must not happen to one that may have run before a restore (H15).
  if (after === "paused") return state.jobs.has(job, jobFlags.oneShot | jobFlags.follows) && !isUnsure(state, job);
  const isDependent = state.jobs.has(job, jobFlags.follows) && !state.alerts.rows.has(job);
  if (isDependent) return after !== undefined && isHalted(state, job) && supports(state, "lifeCycleRules");
  const isAway = isNodeAway(state, job);
  if (after === undefined || !supports(state, "changesDuringBreaks")) return false;
  const mayPause = supports(state, "changesWithoutNode") && pausesWithoutNode(state, job);
  const lacksNode = mayPause && hasNoNode(state, state.classOf(job).spec);
  if (!(isAway || lacksNode || isInPausedQueue(state, job))) return false;
  if (after === "unchanged") return true;
  const copy = state.everyNode.copies.get(job);
  const [before, spec] = [specOf(definitionOf(state, copy?.parent ?? job)), specFrom(after)];
  if (before.class.everyNode !== spec.class.everyNode || JSON.stringify(before.schedule) !== JSON.stringify(spec.schedule)) return false;
  // The leader knows of an absence only for what the job needs now.
  if (lacksNode && needsOfNode(before.class) !== needsOfNode(spec.class)) return false;
  const node = copy && state.nodes.find(copy.node);
  if (copy !== undefined && (node === undefined || !selectsNode(spec.class, node))) return false;
  // Unless its policy has a deadline, a one-off job runs however late it is.
  const runsAnyway = before.schedule.kind === "at" && !dropsOldRuns(before.class.misfire);
  if (runsAnyway && supports(state, "lifeCycleRules")) return true;
  return isAway || (before.class.queue === spec.class.queue && !runsAnyway);
}

/** The same text for jobs that the same nodes can run. */
export function needsOfNode({ jobType, namespace, placement, resources, hasLargeValues, isUntrusted }: ClassSpec): string {
  const size = [resources?.cpuMilli, resources?.memoryMib, hasLargeValues];
  return JSON.stringify([jobType, namespace, placement.tags.toSorted(), placement.mode, size, isUntrusted]);
}

/** A run that has no room can't be created before its job changes. The job stays due, and the run gets the change (H4f). */
export function waitsThroughShortage(state: State, job: number): boolean {
  return supports(state, "lifeCycleRules") && awaitsRunRoom(state, job) && !isUnsure(state, job);
}
