// Owns: whether an execution may begin: what apply checks at each start, and what the planner asks before it proposes one. Limits hold
// because of apply alone; the planner only saves the log proposals that would have no effect.
// - Nothing here is true of a state of the first version but slots, tags and the old overlap: there are no settings and no such classes.

import { ownMax, type ClassSpec } from "../../definition/spec.ts";
import type { ShardClass } from "../tables/classes.ts";
import type { NodeRow } from "../tables/nodes.ts";
import type { State } from "../state.ts";
import { nodeTag } from "../../definition/copies.ts";

/** Of jobs: each node knows these, be it to say that they are off there. */
const usualTypes: readonly string[] = ["noop", "http", "shell", "email"];

/** What an execution waits for: a place in its job, with its key, in its queue, or that the queue or the cluster goes on. */
export type Obstacle = "job" | "key" | "queue" | "rate" | "queue_paused" | "cluster_paused";

/** As `origin` in executions.ts. */
const SCHEDULED = 0;

/** Starts that are proposed and not applied. */
type Taken = { readonly queue: number; readonly key: number };
const none: Taken = { queue: 0, key: 0 };

/** What stands in the way of one more attempt of this class, whatever the job. `nowMs`: the time of the entry. */
export function sharedObstacle(state: State, shared: ShardClass, nowMs: number, taken = none): Obstacle | undefined {
  const { spec, queue, key } = shared;
  if (state.settings.halt !== undefined) return "cluster_paused";
  if (key !== undefined && key.running + taken.key >= (spec.maxConcurrent ?? 1)) return "key";
  const { settings, halt } = queue;
  if (halt !== undefined) return "queue_paused";
  if (settings === undefined) return undefined;
  if (settings.maxConcurrent !== undefined && queue.running + taken.queue >= settings.maxConcurrent) return "queue";
  return queue.opensAtMs(taken.queue, nowMs) > nowMs ? "rate" : undefined;
}

/** Whether a due time finds its job full: as many executions as it may have have not ended. */
export function isFull(state: State, job: number, spec: ClassSpec): boolean {
  return (state.jobs.liveCount[job] as number) + runsOfParent(state, job, spec) >= ownMax(spec);
}

export function runningOf(state: State, job: number): number {
  let running = 0;
  for (let slot = state.jobs.liveHead[job] as number; slot !== 0; slot = state.live.nextOfJob[slot] as number) {
    if (state.occupies(slot)) running++;
  }
  return running;
}

/** For a copy: the unfinished runs that its job had before it was set to run on every node. */
export function runsOfParent({ version, everyNode, jobs }: State, job: number, spec: ClassSpec): number {
  const parent = spec.everyNode === true && version > 3 ? everyNode.copies.get(job)?.parent : undefined;
  return parent === undefined ? 0 : (jobs.liveCount[parent] as number);
}

/** Whether as many attempts of its job run as may beside this execution. */
export function runsMost(state: State, slot: number, { isStrict, spec }: ShardClass): boolean {
  const job = state.live.job[slot] as number;
  if (spec.everyNode && runsOfParent(state, job, spec) >= ownMax(spec)) return true;
  if (isStrict) return (state.jobs.running[job] as number) >= ownMax(spec);
  return spec.overlap === "skip" && (state.jobs.liveCount[job] as number) > 1 && state.version > 1 && isBeside(state, job, slot);
}

/** Whether another execution runs that the schedule made too: a trigger runs beside them, but they never run beside each other. */
function isBeside(state: State, job: number, slot: number): boolean {
  const { live, jobs } = state;
  if (live.originOf(slot) !== SCHEDULED) return false;
  for (let other = jobs.liveHead[job] as number; other !== 0; other = live.nextOfJob[other] as number) {
    if (other !== slot && live.originOf(other) === SCHEDULED && state.occupies(other)) return true;
  }
  return false;
}

/** Whether a node has a free slot and what the execution needs, and may run the job. `pinned`: what the execution runs (H12). */
export function hasRoom(node: NodeRow, spec: ClassSpec, pinned = spec): boolean {
  return node.running < node.slots && placeable(node, spec.placement) && takes(node, pinned) && spares(node, pinned);
}

/** Whether a node may run jobs of a class, once it has room. */
export function mayRun(node: NodeRow, spec: ClassSpec): boolean {
  return placeable(node, spec.placement) && takes(node, spec);
}

/** Whether a node runs this type, for this namespace. */
export function takes({ offer, worker, rules }: Pick<NodeRow, "offer" | "worker" | "rules">, { jobType, namespace }: ClassSpec): boolean {
  const types = offer?.types ?? (rules.tellTypes ? usualTypes : undefined);
  if (types !== undefined && !types.includes(jobType)) return false;
  if (worker === undefined || worker.offer.namespaces.length === 0) return true;
  return namespace === undefined
    ? worker.takesUnnamed && worker.offer.namespaces.includes("default")
    : worker.offer.namespaces.includes(namespace);
}

/** Whether a node carries the tags that a class asks for. */
export function placeable(node: NodeRow, placement: { readonly tags: readonly string[]; readonly mode: "any" | "all" }): boolean {
  return node.halt === undefined && carries(node, placement);
}

/** The same, whether it is draining or not. */
export function carries(node: NodeRow, placement: ClassSpec["placement"]): boolean {
  if (placement.tags.length === 0) return true;
  const has = (tag: string): boolean => node.tags.includes(tag) || (node.rules.nameTags && tag === nodeTag(node.id));
  return placement.mode === "all" ? placement.tags.every(has) : placement.tags.some(has);
}

/** Whether what is left of a node's offer is enough. A node that has told of none is given no such job. */
export function spares(node: Pick<NodeRow, "offer" | "cpuMilli" | "memoryMib">, { resources }: ClassSpec): boolean {
  const { offer, cpuMilli, memoryMib } = node;
  if (resources === undefined) return true;
  if (offer === undefined) return false;
  return cpuMilli + resources.cpuMilli <= offer.cpuMilli && memoryMib + resources.memoryMib <= offer.memoryMib;
}
