// Decides whether an execution may start. The state machine enforces the limits. The planner also checks them, but only to avoid proposing
// runs that would be refused. State version 1 checks only slots, tags and its own overlap policies.

import { supports } from "../../base/state-versions.ts";
import { DEFAULT_TEMPLATE, isTemplateTag, templateTag } from "../../definition/pod-templates.ts";
import { ownMax, type ClassSpec } from "../../definition/spec.ts";
import { stepsObstacle, uncountedAttempts } from "../workflows/rules.ts";
import { pauseOf, type ShardClass } from "../tables/classes.ts";
import type { QueueRow } from "../tables/groups.ts";
import type { KeyId } from "../keys/ids.ts";
import { liveState, runKind } from "../tables/livetable.ts";
import type { NodeRow } from "../tables/nodes.ts";
import { runExpiresAtMs } from "../schedules/expiry.ts";
import type { State } from "../state.ts";
import { nodeTag } from "../../definition/copies.ts";
import { SYSTEM_NAMESPACE } from "../../definition/backup-job.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { BINDING_BITS, hasAbilities } from "../abilities.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { mayUseSpareSlot, spareSlots, spareSlotsInUse, withSpareSlots, type SpareSlotNeeds } from "../alerts/spare-slots.ts";
import { withFreedSlots } from "../targets/unanswered.ts";

/** Job types that every node recognizes, even a node on which they are disabled. */
const builtInTypes: readonly string[] = ["noop", "http", "shell", "email"];

/** What a run requires of a node. `abilities` comes from requiredAbilities(). `target` is set while that holds the run back (H58). */
export type RunNeeds = SpareSlotNeeds & {
  readonly needsSteps?: boolean;
  readonly abilities?: number;
  readonly target?: string | undefined;
};

export type Obstacle = "job" | "key" | "key_rate" | "queue" | "rate" | "queue_paused" | "cluster_paused";

/** Must match `origin` in executions.ts. */
const SCHEDULED = 0;
const BACKFILL = 3;

/** How many starts have been proposed but not yet applied, for the queue, the concurrency key, and that key with the same rate. */
type PendingStarts = { readonly queue: number; readonly key: number; readonly rate?: number };
const none: PendingStarts = { queue: 0, key: 0 };

/** Checks the limits and pauses that all jobs with this class and key share. `nowMs` is the log entry's timestamp. */
export function sharedObstacle(
  state: State,
  shared: ShardClass,
  key: KeyId | undefined,
  nowMs: number,
  taken = none,
): Obstacle | undefined {
  const { spec, queue, own } = shared;
  if (state.settings.halt !== undefined) return "cluster_paused";
  if (key !== undefined && state.keys.runningWith(key) + taken.key >= (spec.maxConcurrent ?? 1)) return "key";
  if (pauseOf(shared) !== undefined) return "queue_paused";
  if (key !== undefined && shared.rate !== undefined && exceedsRate(state, shared, key, nowMs, taken.rate ?? 0)) return "key_rate";
  return queueObstacle(queue, nowMs, taken.queue) ?? (own && queueObstacle(own, nowMs, taken.queue));
}

/** Checks the limits of one row: an operator's, or the owner's. */
export function queueObstacle(queue: QueueRow, nowMs: number, taken = 0): "queue" | "rate" | undefined {
  const { settings } = queue;
  if (settings === undefined) return undefined;
  if (settings.maxConcurrent !== undefined && queue.running + taken >= settings.maxConcurrent) return "queue";
  return queue.opensAtMs(taken, nowMs) > nowMs ? "rate" : undefined;
}

/** Which row is paused or at a limit, given that one is: the operator's, or the owner's. */
export function blockingRow({ queue, own = queue }: ShardClass, nowMs: number, taken: number): QueueRow {
  return queue.halt !== undefined || (own.halt === undefined && queueObstacle(queue, nowMs, taken) !== undefined) ? queue : own;
}

function exceedsRate({ keys, jobsMax }: State, shared: ShardClass, key: KeyId, nowMs: number, before: number): boolean {
  return keys.opensAtMs(key, shared, Math.max(0, before), nowMs) > nowMs || keys.lacksRateRoom(key, shared, jobsMax);
}

/** Whether the live execution in `slot` may start now on this node. */
export function mayStart(state: State, slot: number, node: NodeRow | undefined): node is NodeRow {
  if (!node) return false;
  const { live } = state;
  if (!live.awaitsAttempt(slot) || (live.needsSteps(slot) && !supportsSteps(node))) return false;
  if (live.state[slot] === liveState.sleeping && (live.timerAtMs[slot] as number) > state.clockMs) return false;
  if (runAhead(state, slot) !== 0) return false;
  if (awaitsResume(state, slot) || state.clockMs > runExpiresAtMs(state, slot)) return false;
  if (!hasAbilities(node.offer, state.classOfLive(slot).jobType, requiredAbilities(state, slot))) return false;
  const onlyOnce = state.classOfLive(slot).delivery === "at_most_once";
  if (onlyOnce && (live.attempt[slot] as number) > uncountedAttempts(state, slot)) return false;
  const job = live.job[slot] as number;
  const shared = state.classOf(job);
  if (runsMost(state, slot, shared) || sharedObstacle(state, shared, state.keys.of(job, shared), state.clockMs) !== undefined) return false;
  if (live.kindOf(slot) === runKind.waiting && stepsObstacle(state, shared.space) !== undefined) return false;
  return hasRoomForJob(state, node, job, needsOf(state, slot));
}

/** Like `hasRoom`, but alerts may use a member's spare slots. Those that do take no slot, and nor do unanswered requests (H58). */
export function hasRoomForJob(state: State, row: NodeRow, job: number, spec: ClassSpec): boolean {
  const node = row.running < row.slots ? row : withFreedSlots(state, row);
  if (node.running < node.slots || node.worker !== undefined || state.alerts.rows.size === 0) return hasRoom(node, spec);
  if (mayUseSpareSlot(state, job, spec)) return hasRoom(node, withSpareSlots(state, job, spec));
  const uncounted = spareSlotsInUse(state).get(node.session) ?? 0;
  return uncounted > 0 && hasRoom({ ...node, running: node.running - uncounted }, spec);
}

/** The abilities that a node must have declared to continue this run (H37). */
export function requiredAbilities({ live }: State, slot: number): number {
  return live.abilitiesOf(slot) & BINDING_BITS;
}

/**
 * Returns the job's previous run if that must start before this one, or else 0 (H9c). Runs with different definitions may need different
 * nodes, so they don't wait for each other.
 */
export function runAhead(state: State, slot: number): number {
  const { live } = state;
  const older = live.nextOfJob[slot] as number;
  if (older === 0 || live.version[older] !== live.version[slot] || !supports(state, "lifeCycleRules")) return 0;
  return [older, slot].every((run) => live.attempt[run] === 0 && live.originOf(run) === SCHEDULED) ? older : 0;
}

export function awaitsResume(state: State, slot: number): boolean {
  return slot !== 0 && state.jobs.has(state.live.job[slot] as number, jobFlags.paused) && isPausable(state, slot);
}

/** A pause holds a scheduled run that hasn't begun. Only the age of a backlog decides whether such a run exists (H22h). */
export function isPausable(state: State, slot: number): boolean {
  const { live } = state;
  return live.attempt[slot] === 0 && live.originOf(slot) === SCHEDULED && supports(state, "promptStops");
}

/** Whether the job already has its maximum number of live executions. */
export function isFull(state: State, job: number, spec: ClassSpec): boolean {
  return (state.jobs.liveCount[job] as number) + runsOfParent(state, job, spec) >= ownMax(spec);
}

/**
 * Whether the job was replaced (`if_exists=replace`) during an attempt that is still running. No other run of the job may start until that
 * attempt ends (H28c).
 */
export function awaitsReplaced({ live }: State, job: number): boolean {
  return live.replacedRuns.size > 0 && live.replacedRuns.has(job);
}

/** A deleted job's attempt may finish, but no other follows it (H12b). */
export function isDeleted(state: State, slot: number): boolean {
  return supports(state, "lifeCycleRules") && state.jobs.has(state.live.job[slot] as number, jobFlags.deleted);
}

/** Returns a job that must end before this one starts: an earlier run's hook, or a deleted job that may get one. Otherwise 0 (H37). */
export function hookAhead(state: State, job: number): number {
  for (const [other, jobId] of state.hooks.blocking(state.jobs.idHash[job] as number)) {
    // Another team may have taken the id since.
    if (state.spaceOf(other) === state.spaceOf(job) && definitionOf(state, job).jobId === jobId) return other;
  }
  return 0;
}

/** Returns another hook of the same job whose attempt is running, or else 0. Side by side, both could refund (H37f). */
export function hookBeside(state: State, job: number): number {
  if (state.hooks.count < 2 || !supports(state, "hooksInTurn")) return 0;
  return state.hooks.siblingsOf(job).find((other) => state.spaceOf(other) === state.spaceOf(job) && runningOf(state, other) > 0) ?? 0;
}

/**
 * Whether the job waits for a hook, or an ancestor's failure holds it, or a request with `hold=true` has announced another change to the
 * job, or to the every-node job that it is a copy of (H28i).
 */
export function isOnHold(state: State, job: number): boolean {
  const { holds, everyNode } = state;
  if ((state.hooks.isBlocking && (hookAhead(state, job) || hookBeside(state, job)) !== 0) || state.ties.has(job, "awaitedRoot"))
    return true;
  if (state.ties.has(job, "heldBy")) return true;
  return holds.jobs.size > 0 && holds.jobs.has(everyNode.copies.get(job)?.parent ?? job);
}

export function runningOf(state: State, job: number): number {
  let running = 0;
  for (let slot = state.jobs.liveHead[job] as number; slot !== 0; slot = state.live.nextOfJob[slot] as number) {
    if (state.occupies(slot)) running++;
  }
  return running;
}

/**
 * For a per-node copy of an every-node job, counts the live runs of the parent job. A parent has runs only if they are left over from when
 * it was an ordinary job.
 */
export function runsOfParent({ version, everyNode, jobs }: State, job: number, spec: ClassSpec): number {
  const parent = spec.everyNode === true && supports(version, "everyNodeConversion") ? everyNode.copies.get(job)?.parent : undefined;
  return parent === undefined ? 0 : (jobs.liveCount[parent] as number);
}

/** Whether the job's own concurrency limit keeps this execution from starting. */
export function runsMost(state: State, slot: number, { isStrict, spec }: ShardClass): boolean {
  const job = state.live.job[slot] as number;
  if (isOnHold(state, job) || awaitsReplaced(state, job)) return true;
  if (spec.everyNode && runsOfParent(state, job, spec) >= ownMax(spec)) return true;
  const waitsForAll = isStrict || (spec.overlap === "skip" && supports(state, "strictSkip") && state.live.originOf(slot) !== BACKFILL);
  if (waitsForAll) return (state.jobs.running[job] as number) + sleepersAhead(state, slot, spec) >= ownMax(spec);
  return (
    spec.overlap === "skip" &&
    (state.jobs.liveCount[job] as number) > 1 &&
    supports(state, "orderedCatchUp") &&
    wouldOverlap(state, job, slot)
  );
}

/**
 * Counts the job's suspended runs that hold back this run. A suspended run uses no slot on a node, but it is unfinished, so it still counts
 * for the overlap policy.
 */
export function sleepersAhead({ live, steps }: State, slot: number, { overlap }: ClassSpec): number {
  if (steps.total.runs === 0 || overlap === "allow" || live.isSuspended(slot)) return 0;
  return live.suspendedOfJob.get(live.job[slot] as number);
}

/**
 * Whether this run would overlap another of the job. A backfill's runs may overlap each other, up to its own limit. Before `strictSkip`,
 * only scheduled runs kept apart.
 */
function wouldOverlap(state: State, job: number, slot: number): boolean {
  const { live, jobs } = state;
  const isStrictSkip = supports(state, "strictSkip");
  const keepsApart = (run: number): boolean => (isStrictSkip ? live.originOf(run) !== BACKFILL : live.originOf(run) === SCHEDULED);
  if (!isStrictSkip && !keepsApart(slot)) return false;
  for (let other = jobs.liveHead[job] as number; other !== 0; other = live.nextOfJob[other] as number) {
    const isUnderWay = state.occupies(other) || (live.isSuspended(other) && !live.isSuspended(slot));
    if (other !== slot && keepsApart(other) && isUnderWay) return true;
  }
  return false;
}

/**
 * Returns the spec that the execution is pinned to (H12), but with the job's current placement. If the job has since switched to another
 * pod template, the pinned placement is used instead, because the pinned payload still names the old template.
 */
export function needsOf(state: State, slot: number): ClassSpec {
  const pinned = state.classOfLive(slot);
  const { placement } = state.classOf(state.live.job[slot] as number).spec;
  if (pinned.placement === placement) return pinned;
  const hasOtherTemplate = pinned.placement.tags.find(isTemplateTag) !== placement.tags.find(isTemplateTag);
  return hasOtherTemplate && supports(state, "pods") ? pinned : { ...pinned, placement };
}

/** Whether a node may run the job and has a free slot and enough resources. */
export function hasRoom(node: NodeRow, spec: SpareSlotNeeds): boolean {
  if (hasWithdrawn(node, spec) || lacksDefaultTemplate(node, spec) || lacksLargeValues(node, spec)) return false;
  const hasSlot = node.running < node.slots + spareSlots(node, spec);
  return hasSlot && placeable(node, spec.placement) && acceptsJob(node, spec) && hasResources(node, spec);
}

/** Whether a node is eligible for a class of jobs, regardless of its load. */
export function mayRun(node: NodeRow, spec: ClassSpec): boolean {
  if (hasWithdrawn(node, spec) || lacksDefaultTemplate(node, spec) || lacksLargeValues(node, spec)) return false;
  return placeable(node, spec.placement) && acceptsJob(node, spec);
}

/**
 * Whether the job needs the default pod template and this Kubernetes worker doesn't have it, so that the run would fail there. Copies of
 * every-node jobs are exempt, because their placement no longer has the tag that names their template.
 */
export function lacksDefaultTemplate({ worker, tags }: NodeRow, { jobType, placement, everyNode }: ClassSpec): boolean {
  if (worker?.offer.pool === undefined || jobType !== "container" || everyNode === true) return false;
  return !placement.tags.some(isTemplateTag) && tags.some(isTemplateTag) && !tags.includes(templateTag(DEFAULT_TEMPLATE));
}

/**
 * Whether the node has reported that it can't run this job type right now. Like a drain, this only keeps runs from starting. The node keeps
 * its copies of every-node jobs.
 */
export function hasWithdrawn({ offer }: NodeRow, { jobType }: Pick<ClassSpec, "jobType">): boolean {
  return offer?.withdrawn?.includes(jobType) === true;
}

/**
 * Only workers need to declare that they support steps. Members always do, because steps aren't enabled until every member supports them.
 */
function supportsSteps({ worker }: Pick<NodeRow, "worker">): boolean {
  return worker === undefined || worker.offer.steps === true;
}

/** A worker that hasn't declared support would omit the job's result, or fail its step (H47). */
export function lacksLargeValues({ worker }: NodeRow, { hasLargeValues }: ClassSpec): boolean {
  return hasLargeValues === true && worker !== undefined && worker.offer.largeValues !== true;
}

export function acceptsJob(
  { offer, worker, rules }: Pick<NodeRow, "offer" | "worker" | "rules">,
  needs: Pick<RunNeeds, "jobType" | "namespace" | "needsSteps" | "abilities" | "isUntrusted">,
): boolean {
  const { jobType, namespace, needsSteps, abilities = 0, isUntrusted } = needs;
  // Every member can take a backup. A worker must never get its credentials, whatever types it offers (H32).
  if (namespace === SYSTEM_NAMESPACE) return worker === undefined;
  if (isUntrusted === true && worker === undefined && offer?.sharesUser !== false) return false;
  if (needsSteps === true && !supportsSteps({ worker })) return false;
  if (!hasAbilities(offer, jobType, abilities)) return false;
  const types = offer?.types ?? (rules.tellTypes ? builtInTypes : undefined);
  if (types !== undefined && !types.includes(jobType)) return false;
  if (worker === undefined || worker.offer.namespaces.length === 0) return true;
  return namespace === undefined
    ? worker.takesUnnamed && worker.offer.namespaces.includes("default")
    : worker.offer.namespaces.includes(namespace);
}

/** Whether a node has the required tags and isn't draining. */
export function placeable(node: NodeRow, placement: { readonly tags: readonly string[]; readonly mode: "any" | "all" }): boolean {
  return node.halt === undefined && matchesTags(node, placement);
}

/** Whether a node has the required tags, even if it is draining. */
export function matchesTags(node: NodeRow, placement: ClassSpec["placement"]): boolean {
  if (placement.tags.length === 0) return true;
  const has = (tag: string): boolean => node.tags.includes(tag) || (node.rules.nameTags && tag === nodeTag(node.id));
  return placement.mode === "all" ? placement.tags.every(has) : placement.tags.some(has);
}

/** Whether a node has enough free CPU and memory. A node that reports no capacity gets no jobs that request resources. */
export function hasResources(node: Pick<NodeRow, "offer" | "cpuMilli" | "memoryMib">, { resources }: ClassSpec): boolean {
  const { offer, cpuMilli, memoryMib } = node;
  if (resources === undefined) return true;
  if (offer === undefined) return false;
  return cpuMilli + resources.cpuMilli <= offer.cpuMilli && memoryMib + resources.memoryMib <= offer.memoryMib;
}
