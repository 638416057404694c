// A request that has gone unanswered for a while frees its slot (H58). That follows from the time alone, so nothing is written for it.

import { supports } from "../../base/state-versions.ts";
import { targetLimits } from "../../limits/targets.ts";
import type { State } from "../state.ts";
import type { NodeRow } from "../tables/nodes.ts";
import type { RequestCounts } from "./requests.ts";
import { findDefinition } from "../tables/definitionrows.ts";
import { targetIn } from "./rules.ts";

/** How many bytes of definitions may still be parsed for their targets. Users choose how large those are. */
export type ReadBudget = { leftBytes: number };

const none: RequestCounts = new Map();

/** Alerts don't count, because they have the spare slots. */
export function isUnanswered({ requests, live, alerts }: State, slot: number, nowMs: number): boolean {
  const isOld = nowMs - (live.startedAtMs[slot] as number) >= targetLimits.unansweredMs;
  return isOld && requests.targets.has(slot) && !alerts.rows.has(live.job[slot] as number);
}

export function unansweredAt(state: State, nowMs: number): RequestCounts {
  const { requests, live } = state;
  if (requests.targets.size === 0 || !supports(state, "freedSlots")) return none;
  if (requests.counted?.atMs === nowMs) return requests.counted.unanswered;
  const unanswered = new Map<number, number>();
  for (const slot of requests.targets.keys()) {
    const session = live.session[slot] as number;
    if (isUnanswered(state, slot, nowMs)) unanswered.set(session, (unanswered.get(session) ?? 0) + 1);
  }
  requests.counted = { atMs: nowMs, unanswered };
  return unanswered;
}

/** A worker without `freesSlots` takes at most twice its slots. */
export function freedMaxOf({ worker, slots }: NodeRow): number {
  return worker === undefined || worker.offer.freesSlots === true ? targetLimits.freedMax : Math.min(slots, targetLimits.freedMax);
}

export function freedSlots(node: NodeRow, unanswered: RequestCounts): number {
  return Math.min(unanswered.get(node.session) ?? 0, freedMaxOf(node));
}

/** The node, as if the requests that have freed their slots weren't running. */
export function withFreedSlots(state: State, node: NodeRow): NodeRow {
  const freed = freedSlots(node, unansweredAt(state, state.clockMs));
  return freed === 0 ? node : { ...node, running: node.running - freed };
}

/** Undefined if the budget is used up. */
export function readTarget(state: State, job: number, revision: number, budget: ReadBudget): string | undefined {
  if (budget.leftBytes <= 0) return undefined;
  const definition = findDefinition(state, job, revision);
  budget.leftBytes -= Math.max(targetLimits.readMinBytes, definition?.specJson.length ?? 0);
  return targetIn(definition);
}

export function targetOfRequest(state: State, slot: number, budget: ReadBudget): string | undefined {
  const { requests, live, targetWaits } = state;
  const known = requests.targets.get(slot) ?? targetWaits.rows.get(slot)?.target;
  const target = known ?? readTarget(state, live.job[slot] as number, live.version[slot] as number, budget);
  requests.targets.set(slot, target);
  return target;
}

export function namespaceOfRequest(state: State, slot: number): string {
  return state.classOf(state.live.job[slot] as number).spec.namespace ?? "default";
}

/** The targets of a namespace's unanswered requests. A node that hasn't needed them yet may leave out those of large definitions. */
export function unansweredTargets(state: State, namespace = "default"): (string | undefined)[] {
  if (unansweredAt(state, state.clockMs).size === 0) return [];
  const budget = { leftBytes: targetLimits.readsPerViewBytes };
  const isOwn = (slot: number): boolean => isUnanswered(state, slot, state.clockMs) && namespaceOfRequest(state, slot) === namespace;
  return [...state.requests.targets.keys()].filter(isOwn).map((slot) => targetOfRequest(state, slot, budget));
}
