// Counts waiting runs by queue and reason, for display. It adds up the lengths of the waiting lines, so a long backlog is cheap to count.

import { needOf, type WorkerNeed } from "../../jobs/views/demand.ts";
import { obstacleReason, eligibleNodes } from "../../jobs/views/waiting.ts";
import type { QueueRow, Space } from "../../jobs/tables/groups.ts";
import { runsMost, sharedObstacle } from "../../jobs/apply/admission.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import type { SlotWait } from "../../jobs/health/stuck-runs.ts";
import type { State } from "../../jobs/state.ts";
import { isSuspect } from "../../jobs/suspects.ts";
import { waitReasons, type QueueWaits, type WaitReason, type Waits } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { Line, type WaitList } from "./line.ts";
import { jobOf } from "./line-index.ts";
import { sampleLines } from "./line-sample.ts";
import type { Lines } from "./lines.ts";
import { readyNodeOf } from "../../jobs/every-node/rules.ts";
import { targetWaitMs } from "../../jobs/targets/rules.ts";

type QueueTally = QueueWaits & { count: number; oldestDueAtMs: number; readonly reasons: Partial<Record<WaitReason, number>> };
type Waiting = { readonly count: number; readonly reason: WaitReason; readonly dueAtMs: number };
type Demand = { readonly spec: ClassSpec; readonly hasNode: boolean; count: number };
type Queues = Map<QueueRow, QueueTally>;
type Sums = { readonly queues: Queues; readonly spaces: Map<Space, Queues> };

/** With `queues`, only their runs are counted. */
export type WaitsQuery = {
  readonly queues?: readonly string[] | undefined;
  readonly onNoNode?: OnNoNode;
  readonly onSlotWait?: OnSlotWait;
};

/** These tell the health check of the runs that wait for a node or a slot. Each call stands for `count` runs like that of `job`. */
type OnNoNode = (job: number, count: number) => void;
type OnSlotWait = (wait: SlotWait) => void;

export function waitsIn(state: State, lines: Lines, nowMs: number, { queues: names, onNoNode, onSlotWait }: WaitsQuery): Waits {
  const sums: Sums = { queues: new Map(), spaces: new Map() };
  const reasons = Object.fromEntries(waitReasons.map((reason) => [reason, 0])) as Record<WaitReason, number>;
  const demands = new Map<string, Demand>();
  const [full] = lines.all;
  const blockedByKeys = lines.countBlockedByKeys();
  const waitingLines = linesOf(state, lines, names);
  const samples = sampleLines(waitingLines, ({ shared }) => (names === undefined ? shared.space : shared.queue));
  for (const { line, runs: sampled } of samples) {
    const { shared, flow } = line;
    const obstacle = sharedObstacle(state, shared, undefined, nowMs);
    const demand = demands.get(flow.needsName) ?? { spec: line.needs, hasNode: eligibleNodes(state, line.needs).length > 0, count: 0 };
    demands.set(flow.needsName, demand);
    const usual = obstacle === undefined ? (demand.hasNode ? "slot" : "placement") : obstacleReason[obstacle];
    const room = lines.lacksRoom(line) ? (flow.needsRunRoom ? "capacity" : "steps") : undefined;
    // The same precedence as in `sharedObstacle`.
    const byKey = room !== undefined || obstacle === "cluster_paused" ? 0 : (blockedByKeys.get(line) ?? 0);
    const byRate = room !== undefined || usual === "paused" ? 0 : line.throttled;
    const dueAtMs = oldestIn(lines, line);
    for (const [reason, own] of [
      ["key", byKey + byRate],
      [room ?? usual, line.count - byKey - byRate],
    ] as const) {
      if (own === 0) continue;
      const runs = (own * sampled) / line.count;
      reasons[reason] += runs;
      if (reason === "placement" && onNoNode) forSamples(state, lines, line, runs, onNoNode);
      if (reason === "slot" && onSlotWait) {
        const progress = Math.max(flow.startedAtMs, flow.yieldedAtMs);
        const throttledAtMs = Math.max(flow.throttledAtMs, flow.share.throttledAtMs);
        const wait = { group: flow, progress, needs: line.needs, dueAtMs, throttledAtMs };
        forSamples(state, lines, line, runs, (job, some) => onSlotWait({ ...wait, job, count: some }));
      }
      if (reason === "slot" || reason === "placement") demand.count += runs;
      const waiting = { count: runs, reason, dueAtMs };
      count(sums.queues, shared.queue, waiting);
      if (state.tellsSpace(shared)) count(queuesOf(sums, shared.space), shared.queue, waiting);
      else countBySample(state, lines, line, waiting, (space, queue, one) => count(queuesOf(sums, space), queue, one));
    }
  }
  if (full !== undefined && full.count > 0) {
    reasons.self += full.count;
    countBySample(state, lines, full, { count: full.count, reason: "self" }, (space, queue, one, job) => {
      if (one.reason === "placement") onNoNode?.(job, one.count);
      if (one.reason !== "self") Object.assign(reasons, { self: reasons.self - one.count, [one.reason]: reasons[one.reason] + one.count });
      for (const queues of [sums.queues, queuesOf(sums, space)]) count(queues, queue, one);
    });
  }
  const spaces = Object.fromEntries([...sums.spaces].map(([{ name }, queues]) => [name, byName(queues)]));
  const isSampled = samples.length < waitingLines.length;
  return { queues: byName(sums.queues), reasons, spaces, needs: largestNeeds(demands.values()), ...(isSampled && { isSampled }) };
}

function linesOf({ groups }: State, { all }: Lines, queueNames: readonly string[] | undefined): Line[] {
  const queues = queueNames && new Set(queueNames.map((name) => groups.queues.get(name)));
  return all.filter((line): line is Line => line.count > 0 && line instanceof Line && queues?.has(line.shared.queue) !== false);
}

function oldestIn(lines: Lines, line: Line): number {
  if (line.next === line.first) return line.headDueAtMs;
  const [item] = lines.firstOf(line, limits.parkedLooksMax);
  return item === undefined ? line.headDueAtMs : lines.waitingSinceMs(item);
}

/** One job stands for all the `runs`, unless the line mixes namespaces. Its next run is one that no key holds back. */
function forSamples(state: State, lines: Lines, line: Line, runs: number, visit: (job: number, count: number) => void): void {
  const next = lines.nextOf(line);
  if (state.tellsSpace(line.shared) && next !== undefined) return visit(jobOf(state, next), runs);
  const size = state.tellsSpace(line.shared) ? 1 : Math.min(line.count, limits.parkedCountedMax);
  for (const item of lines.firstOf(line, size)) visit(jobOf(state, item), runs / size);
}

function largestNeeds(demands: Iterable<Demand>): WorkerNeed[] {
  const needs = new Map<string, WorkerNeed>();
  for (const { spec, count } of demands) {
    const requirement = needOf(spec);
    const name = JSON.stringify(requirement);
    if (count > 0) needs.set(name, { ...requirement, count: count + (needs.get(name)?.count ?? 0) });
  }
  return [...needs.values()].sort((one, other) => other.count - one.count).slice(0, limits.needsToldMax);
}

function byName(queues: Queues): Record<string, QueueWaits> {
  return Object.fromEntries([...queues].map(([{ name }, counted]) => [name, counted]));
}

type Add = (space: Space, queue: QueueRow, one: Waiting, job: number) => void;

/** Estimates each namespace's count by sampling a line. A line can mix namespaces if it holds parked runs or state version 1 jobs. */
function countBySample(state: State, lines: Lines, line: WaitList, { count, reason }: Omit<Waiting, "dueAtMs">, add: Add): void {
  const times = count / Math.min(line.count, limits.parkedCountedMax);
  for (const item of lines.firstOf(line, limits.parkedCountedMax)) {
    const slot = state.liveOfItem(item);
    const job = jobOf(state, item);
    const isAway = reason === "self" && state.everyNode.copies.has(job) && readyNodeOf(state, job) === undefined;
    const avoidsNodes = slot !== 0 && (isSuspect(state, slot) || targetWaitMs(state, job, state.classOf(job).spec) > 0);
    const isApart = reason === "self" && avoidsNodes && !runsMost(state, slot, state.classOf(job));
    const own = isApart ? "slot" : reason;
    const one = { count: times, reason: isAway ? "placement" : own, dueAtMs: state.memory.dueAtMs[item] as number };
    add(state.spaceOf(job), state.classOf(job).queue, one, job);
  }
}

function queuesOf({ spaces }: Sums, space: Space): Queues {
  const known = spaces.get(space) ?? new Map<QueueRow, QueueTally>();
  spaces.set(space, known);
  return known;
}

function count(queues: Queues, queue: QueueRow, { count, reason, dueAtMs }: Waiting): void {
  const known = queues.get(queue) ?? { count: 0, oldestDueAtMs: dueAtMs, reasons: {} };
  queues.set(queue, known);
  known.count += count;
  known.oldestDueAtMs = Math.min(known.oldestDueAtMs, dueAtMs);
  known.reasons[reason] = (known.reasons[reason] ?? 0) + count;
}
