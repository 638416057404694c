// A request that has gone unanswered for a while frees its slot (H58). That follows from the time alone, so nothing is written for it.

import { supports } from "../../base/state-versions.ts";
import { targetLimits } from "../../limits/targets.ts";
import type { State } from "../state.ts";
import type { NodeRow } from "../tables/nodes.ts";
import type { RequestCounts } from "./requests.ts";
import { targetOfRun } from "./rules.ts";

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

/** A worker of 0.7.0 takes at most twice its slots. */
export function freedSlots({ session, worker, slots }: NodeRow, unanswered: RequestCounts): number {
  const max = worker === undefined || worker.offer.freesSlots === true ? targetLimits.freedMax : Math.min(slots, targetLimits.freedMax);
  return Math.min(unanswered.get(session) ?? 0, max);
}

/** The node, as if the requests that have freed their slots weren't running. */
export function withFreedSlots(state: State, node: NodeRow): NodeRow {
  const freed = freedSlots(node, unansweredAt(state, state.clockMs));
  return freed === 0 ? node : { ...node, running: node.running - freed };
}

export function targetOfRequest(state: State, slot: number): string {
  const { targets } = state.requests;
  let target = targets.get(slot);
  if (target === undefined) targets.set(slot, (target = targetOfRun(state, slot)));
  return target;
}

export function unansweredBy(state: State, target: string): number {
  if (unansweredAt(state, state.clockMs).size === 0) return 0;
  const isOfTarget = (slot: number): boolean => isUnanswered(state, slot, state.clockMs) && targetOfRequest(state, slot) === target;
  return [...state.requests.targets.keys()].filter(isOfTarget).length;
}
