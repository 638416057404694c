// Explains why a due run is blocked, using the rules of apply/admission.ts. This module reads only replicated rows, so any node can use it.

import { formatInstant } from "../../base/time.ts";
import {
  acceptsJob,
  awaitsReplaced,
  awaitsResume,
  hasRoomForJob,
  hasWithdrawn,
  hookAhead,
  hookBeside,
  isFull,
  isOnHold,
  lacksDefaultTemplate,
  mayRun,
  needsOf,
  placeable,
  queueObstacle,
  requiredAbilities,
  runsMost,
  sharedObstacle,
  sleepersAhead,
  type Obstacle,
  type RunNeeds,
} from "../apply/admission.ts";
import { isNodeTag, nodeInTag } from "../../definition/copies.ts";
import { ownMax, type ClassSpec, type PlacementSpec, type ResourcesSpec } from "../../definition/spec.ts";
import type { State } from "../state.ts";
import { isSuspect, lostNodesOf } from "../suspects.ts";
import { settingsOf } from "../definition.ts";
import { pauseOf } from "../tables/classes.ts";
import type { KeyId } from "../keys/ids.ts";
import type { StoredHalt } from "../tables/groups.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { NodeRow } from "../tables/nodes.ts";
import type { Blocker, WaitingFor, WaitReason } from "../views.ts";
import { listedNodes } from "./nodes.ts";
import { podWait } from "./pods.ts";
import { waitsForUpstream } from "./upstreams.ts";
import { runKind } from "../tables/livetable.ts";
import { JOB_PAUSED } from "../../definition/stop-waits.ts";
import { roomWait } from "./steps.ts";
import { awaitsRunRoom } from "../run-room.ts";
import { splitAbilityType } from "../../base/abilities.ts";
import { abilityNames } from "../abilities.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { isParked, targetOfJob, targetOfRun } from "../targets/rules.ts";
import { unansweredTargets, withFreedSlots } from "../targets/unanswered.ts";

const NODES_NAMED = 3;
export const ON_HOLD: WaitingFor = { reason: "self", text: "it is on hold until the outbox has sent its remaining rows" };

export const HELD: WaitingFor = { reason: "self", text: "it is held, because an ancestor has failed and has an onFailure hook" };

export const obstacleReason: Readonly<Record<Obstacle, WaitReason>> = {
  job: "self",
  key: "key",
  key_rate: "key",
  queue: "queue",
  rate: "rate",
  queue_paused: "paused",
  cluster_paused: "paused",
};

/** For a due job, explains why it has no execution yet. For any other job, explains what its newest execution is waiting for. */
export function jobWaitsFor(state: State, job: number): WaitingFor | undefined {
  const { jobs } = state;
  const dueMs = jobs.dueAtMs[job] as number;
  if (dueMs === 0 || dueMs > state.clockMs || !jobs.enabled(job)) {
    const newest = jobs.liveHead[job] as number;
    if (newest !== 0) return executionWaitsFor(state, newest);
    return jobs.has(job, jobFlags.follows) ? waitsForUpstream(state, job) : undefined;
  }
  const shared = state.classOf(job);
  if (isOnHold(state, job)) return holdWait(state, job);
  if (awaitsReplaced(state, job)) return waitsForOwn(1, 1);
  if (awaitsRunRoom(state, job)) return { reason: "capacity", text: "waits for room: its namespace can't have more unfinished runs" };
  if (!isFull(state, job, shared.spec)) return sharedWait(state, job, shared.spec) ?? answerWait(state, job, 0);
  // If the run ahead of it can't start either, that run's reason is the one that somebody can act on.
  const ahead = jobs.running[job] === 0 ? executionWaitsFor(state, jobs.liveHead[job] as number) : undefined;
  if (ahead !== undefined && ahead.reason !== "self") return ahead;
  return waitsForOwn(jobs.liveCount[job] as number, ownMax(shared.spec), state.live.sleepersOfJob.get(job));
}

export function executionWaitsFor(state: State, slot: number): WaitingFor | undefined {
  const { live, jobs } = state;
  if (state.occupies(slot)) return podWait(state, slot);
  if (isParked(state, slot)) return targetWait(state, slot);
  if (state.ties.has(live.job[slot] as number, "heldBy")) return HELD;
  if (awaitsResume(state, slot)) return JOB_PAUSED;
  if (!live.awaitsAttempt(slot) || (live.timerAtMs[slot] as number) > state.clockMs) return undefined;
  const job = live.job[slot] as number;
  const shared = state.classOf(job);
  if (isOnHold(state, job)) return holdWait(state, job);
  if (awaitsReplaced(state, job)) return waitsForOwn(1, 1);
  if (runsMost(state, slot, shared)) {
    const ahead = sleepersAhead(state, slot, shared.spec);
    return waitsForOwn((jobs.running[job] as number) + ahead, ownMax(shared.spec), ahead && live.sleepersOfJob.get(job));
  }
  const room = live.kindOf(slot) === runKind.waiting ? roomWait(state, shared.space) : undefined;
  if (room !== undefined) return room;
  const abilities = requiredAbilities(state, slot);
  const needs = { ...needsOf(state, slot), needsSteps: live.needsSteps(slot), abilities };
  const wait = sharedWait(state, job, needs) ?? otherNodeWait(state, slot, needs, () => eligibleNodes(state, needs));
  if (wait !== undefined || !isSuspect(state, slot)) return wait ?? answerWait(state, job, slot);
  const text = `waits for its turn: it was lost with its node ${lostNodesOf(state, slot)} times, and such runs are retried apart`;
  return { reason: "slot", text };
}

/** What would keep a run of this job from starting, whether or not a run is due now. */
export function blockersOf(state: State, job: number): Blocker[] {
  const shared = state.classOf(job);
  const pause = (kind: "cluster_paused" | "queue_paused"): Blocker => ({ kind, text: obstacleText(state, job, kind) });
  const blockers: Blocker[] = [];
  if (state.settings.halt !== undefined) blockers.push(pause("cluster_paused"));
  if (pauseOf(shared) !== undefined) blockers.push(pause("queue_paused"));
  if (eligibleNodes(state, shared.spec).length === 0) blockers.push({ kind: "placement", text: explainNoNode(state, shared.spec) });
  return blockers;
}

/** The target follows. */
export const TARGET_WAIT = "waits for its target ";

/** The released types allow no new reason, so a node that can reach the target counts as placement. */
function targetWait(state: State, slot: number): WaitingFor {
  const until = formatInstant(state.live.timerAtMs[slot] as number);
  return { reason: "placement", text: `${TARGET_WAIT}${targetOfRun(state, slot)}, which is unreachable, until ${until} at the latest` };
}

/** For a run that has a free slot, and would have started by now. `slot` is 0 for a job that is due. */
function answerWait(state: State, job: number, slot: number): WaitingFor | undefined {
  const dueAtMs = (slot === 0 ? state.jobs.dueAtMs[job] : state.live.timerAtMs[slot]) as number;
  const { jobType, namespace } = slot === 0 ? state.classOf(job).spec : state.classOfLive(slot);
  if (jobType !== "http" || state.requests.targets.size === 0 || dueAtMs >= state.clockMs) return undefined;
  const text = unansweredText(state, namespace, slot === 0 ? targetOfJob(state, job) : targetOfRun(state, slot));
  return text === undefined ? undefined : { reason: "slot", text };
}

/** Their number follows. */
export const REQUESTS_WAIT = "waits behind its namespace's unanswered requests: ";

export function unansweredText(state: State, namespace: string | undefined, target: string | undefined): string | undefined {
  const all = unansweredTargets(state, namespace);
  const own = target === undefined ? 0 : all.filter((each) => each === target).length;
  if (own > 0) return `${TARGET_WAIT}${target}, which hasn't answered ${own === 1 ? "1 request" : `${own} requests`} yet`;
  return all.length === 0 ? undefined : `${REQUESTS_WAIT}${all.length}, such as one to ${all[0]}`;
}

/** The hook's id follows. */
export const HOOK_WAIT = "waits for the hook of its previous run, ";

function holdWait(state: State, job: number): WaitingFor {
  const until = state.ties.has(job, "heldRoot") ? "end, sleep or wait" : "end";
  if (state.ties.has(job, "awaitedRoot")) return { reason: "self", text: `waits for the descendants of its run to ${until}` };
  const beside = hookBeside(state, job);
  if (beside !== 0) return { reason: "self", text: `waits for the attempt of its job's other hook, ${definitionOf(state, beside).jobId}` };
  const ahead = hookAhead(state, job);
  if (ahead === 0) return ON_HOLD;
  const text = state.hooks.has(ahead) ? HOOK_WAIT + definitionOf(state, ahead).jobId : "waits for its cancelled run to end";
  return { reason: "self", text };
}

function waitsForOwn(unfinished: number, max: number, sleepers = 0): WaitingFor {
  if (max === 1 && sleepers > 0) return { reason: "self", text: "waits for its previous run, which is sleeping" };
  if (max === 1) return { reason: "self", text: "waits for its previous run to finish" };
  const asleep = sleepers === 0 ? "" : ` (${sleepers} sleeping)`;
  return { reason: "self", text: `waits for its earlier runs: ${unfinished} are unfinished${asleep}, and the limit is ${max}` };
}

function sharedWait(state: State, job: number, pinned: RunNeeds): WaitingFor | undefined {
  const obstacle = sharedObstacle(state, state.classOf(job), state.keyOf(job), state.clockMs);
  if (obstacle !== undefined) return { reason: obstacleReason[obstacle], text: obstacleText(state, job, obstacle) };
  const up = state.nodes.rows.filter(({ session }) => session !== 0);
  if (up.some((node) => hasRoomForJob(state, node, job, pinned))) return undefined;
  const eligible = eligibleNodes(state, pinned).map((node) => withFreedSlots(state, node));
  if (eligible.length === 0) return { reason: "placement", text: explainNoNode(state, pinned) };
  const [running, slots] = [sumOf(eligible, ({ running: count }) => count), sumOf(eligible, (node) => node.slots)];
  if (running >= slots) return { reason: "slot", text: `no free slot: ${running} of ${slots} are in use` };
  return { reason: "slot", text: `no node has ${needText(pinned.resources)} free right now` };
}

function obstacleText(state: State, job: number, obstacle: Obstacle): string {
  const { halt } = state.settings;
  const shared = state.classOf(job);
  const { queue, own = queue } = shared;
  const limited = queueObstacle(queue, state.clockMs) === undefined ? own : queue;
  const { maxConcurrent, rate } = limited.settings ?? {};
  const opening = formatInstant(limited.opensAtMs());
  switch (obstacle) {
    case "cluster_paused":
      return `the cluster is ${haltText("paused", halt)}`;
    case "queue_paused":
      return `its queue ${queue.name} is ${haltText("paused", pauseOf(shared))}`;
    case "queue":
      return `its queue ${queue.name} is full: ${limited.running} of ${maxConcurrent} running`;
    case "rate":
      return `its queue ${queue.name} is rate limited to ${rate?.count} per ${(rate?.perMs ?? 0) / 1_000} s: next start at ${opening}`;
    default:
      return keyText(state, job, obstacle === "key_rate");
  }
}

/** A job's concurrency key, without its namespace. */
export function keyName(state: State, job: number): string {
  const { concurrencyKey = "" } = settingsOf(definitionOf(state, job)).class;
  return concurrencyKey.slice(concurrencyKey.indexOf("/") + 1);
}

function keyText(state: State, job: number, isRate: boolean): string {
  const [{ keys }, shared, key] = [state, state.classOf(job), state.keyOf(job) as KeyId];
  const { maxConcurrent: max = 1, rate } = settingsOf(definitionOf(state, job)).class;
  const name = keyName(state, job);
  if (!isRate) {
    const condition = max === 1 ? "none is" : `fewer than ${max} are`;
    return `waits for its concurrency key ${name}: ${keys.runningWith(key)} running with it, and this job starts only while ${condition}`;
  }
  if (keys.lacksRateRoom(key, shared, state.jobsMax))
    return `waits for room: the cluster can't remember the rates of more concurrency keys`;
  return `its concurrency key ${name} is rate limited to ${rate}: next start at ${formatInstant(keys.opensAtMs(key, shared))}`;
}

/** For example, "paused by alice: backup". */
export function haltText(word: string, halt: StoredHalt | undefined): string {
  if (halt === undefined) return word;
  return `${word} by ${halt.by}${halt.reason === "" ? "" : `: ${halt.reason}`}`;
}

/** Nodes that are up, aren't draining, and have the right tags and enough total resources, regardless of current load. */
export function eligibleNodes({ nodes }: State, spec: ClassSpec): NodeRow[] {
  return nodes.rows.filter((node) => node.session !== 0 && mayRun(node, spec) && offers(node, spec.resources));
}

function offers({ offer }: NodeRow, resources: ResourcesSpec | undefined): boolean {
  if (resources === undefined) return true;
  return offer !== undefined && offer.cpuMilli >= resources.cpuMilli && offer.memoryMib >= resources.memoryMib;
}

function explainNoNode(state: State, { needsSteps, abilities = 0, ...spec }: RunNeeds): string {
  const older = needsSteps === true || abilities !== 0 ? eligibleNodes(state, spec).map(({ id }) => id) : [];
  if (older.length > 0) {
    const more = older.length > NODES_NAMED ? ` and ${older.length - NODES_NAMED} more` : "";
    const names = older.slice(0, NODES_NAMED).join(", ") + more;
    const lack = abilities === 0 ? "supports steps" : `declares ${spec.jobType} as a ${abilityNames(abilities).join(" and ")}`;
    return `waits for a worker that ${lack}: ${names} ${older.length === 1 ? "doesn't" : "don't"}`;
  }
  const sharing = spec.isUntrusted === true ? eligibleNodes(state, { ...spec, isUntrusted: false }).slice(0, NODES_NAMED) : [];
  if (sharing.length > 0)
    return `an admin didn't write its command, and there is no shell.user on ${sharing.map(({ id }) => id).join(", ")}`;
  const { placement, resources, jobType } = spec;
  const all = state.nodes.rows.filter(({ session }) => session !== 0);
  if (all.length === 0) return "no node is up";
  const up = all.filter((node) => acceptsJob(node, spec));
  const tagged = up.filter((node) => hasTags(node, placement));
  const unfit = tagged.length === 0 && placement.tags.length > 0 ? explainUnfit(state, spec) : undefined;
  if (unfit !== undefined) return unfit;
  const hook = up.length === 0 ? splitAbilityType(jobType) : undefined;
  if (hook !== undefined) return `no available worker defines ${hook.ability} for ${hook.jobType} in this namespace`;
  if (up.length === 0) return `no available node runs ${jobType} jobs for this namespace`;
  if (tagged.length === 0) return `no node has ${tagText(placement)}`;
  const fitting = tagged.filter((node) => !lacksDefaultTemplate(node, spec));
  if (fitting.length === 0) return "it names no pod template, and no Kubernetes worker has one named default";
  const able = fitting.filter((node) => offers(node, resources));
  const cutOff = able.filter((node) => hasWithdrawn(node, spec)).map(({ id }) => id);
  if (cutOff.length > 0) return `${cutOff.slice(0, NODES_NAMED).join(", ")} could run it, but the engine for ${jobType} jobs isn't ready`;
  const drained = `${able.map(({ id }) => id).join(", ")} could run it, but ${able.length === 1 ? "is" : "are"} drained`;
  if (able.length > 0) return `${drained}: \`pawl node resume\` undoes that`;
  const max = (of: (offer: ResourcesSpec) => number): number => Math.max(0, ...fitting.map(({ offer }) => (offer ? of(offer) : 0)));
  const largest = { cpuMilli: max(({ cpuMilli }) => cpuMilli), memoryMib: max(({ memoryMib }) => memoryMib) };
  if (largest.cpuMilli + largest.memoryMib === 0) return `no node has ${needText(resources)}; those that run it offer no CPU or memory`;
  return `no node has ${needText(resources)}; the most any node has is ${needText(largest)}`;
}

function hasTags(node: NodeRow, placement: PlacementSpec): boolean {
  return placeable({ ...node, halt: undefined }, placement);
}

/** Explains why the nodes with the job's tags can't run it. Lists live nodes first. Undefined if no node has the tags. */
function explainUnfit(state: State, spec: ClassSpec): string | undefined {
  const tagged = listedNodes(state, state.clockMs).filter((node) => hasTags(node, spec.placement));
  if (tagged.length === 0) return undefined;
  const named = tagged.sort((a, b) => Number(a.session === 0) - Number(b.session === 0)).slice(0, NODES_NAMED);
  const { tags } = spec.placement;
  const isPinned = tags.every(isNodeTag);
  const having = isPinned ? "" : ` has ${tags.length === 1 ? "it" : "them"}, but`;
  const more = tagged.length > named.length ? [`and ${tagged.length - named.length} more`] : [];
  const lacks = [...named.map((node) => `${node.id}${having} ${unfitReason(node, spec)}`), ...more].join("; ");
  if (isPinned) return `it runs only on ${tags.map(nodeInTag).join(" or ")}, and ${lacks}`;
  return `no available node has ${tagText(spec.placement)} (${lacks})`;
}

/** Why a node can't run the job. The text never names a worker's namespaces, because they may belong to another team. */
function unfitReason(node: NodeRow, spec: ClassSpec): string {
  if (node.session === 0) return "is down";
  if (!acceptsJob({ ...node, worker: undefined }, spec)) return `doesn't run ${spec.jobType} jobs`;
  return `doesn't run jobs in the namespace ${spec.namespace ?? "default"}`;
}

function tagText({ tags, mode }: PlacementSpec): string {
  return tags.length === 1 ? `the tag ${tags[0]}` : `${mode} of the tags ${tags.join(", ")}`;
}

function needText({ cpuMilli, memoryMib }: ResourcesSpec = { cpuMilli: 0, memoryMib: 0 }): string {
  const cpu = cpuMilli === 0 ? [] : [`${cpuMilli / 1_000} ${cpuMilli === 1_000 ? "CPU" : "CPUs"}`];
  return [...cpu, ...(memoryMib === 0 ? [] : [`${memoryMib} MiB`])].join(" and ") || "enough resources";
}

function sumOf(nodes: readonly NodeRow[], of: (node: NodeRow) => number): number {
  return nodes.reduce((sum, node) => sum + of(node), 0);
}

// Explains why one of a run's last attempts passes up a free slot (H57g).

/** `eligible` are the nodes that could run it. Which of them keep failing other runs is known only to the leader. */
function otherNodeWait(state: State, slot: number, needs: RunNeeds, eligible: () => readonly NodeRow[]): WaitingFor | undefined {
  const avoided = state.failedNodes.avoidedBy(slot) && state.failedNodes.of(slot)?.nodes;
  if (avoided === undefined) return undefined;
  const { failed = [], others = [] } = Object.groupBy(eligible(), ({ number }) => (avoided.includes(number) ? "failed" : "others"));
  if (failed.length === 0 || others.length === 0) return undefined;
  const job = state.live.job[slot] as number;
  if (others.every((node) => hasRoomForJob(state, node, job, needs))) return undefined;
  return { reason: "slot", text: `waits for a slot on another node: it has failed on ${failed.map(({ id }) => id).join(", ")}` };
}
