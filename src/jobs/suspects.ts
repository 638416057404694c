// A run that has lost its node several times may be crashing those nodes. Such "suspects" are retried in isolation (decision 0093).

import { limits } from "../limits.ts";
import type { State } from "./state.ts";

/** Includes the nodes lost by the runs that this one has replaced (H28l). */
export function lostNodesOf({ live, streaks }: State, slot: number): number {
  return Math.max(live.lostNodes(slot), streaks.of(live.job[slot] as number)?.lostNodes ?? 0);
}

export function isSuspect(state: State, slot: number): boolean {
  return lostNodesOf(state, slot) >= limits.suspectAfterLosses;
}

/**
 * How many suspect runs a node may hold at once. The limit starts at a quarter of the node's slots. It is divided by four each time the run
 * loses another node.
 */
export function suspectsMax(slots: number, losses: number): number {
  return Math.max(1, slots >> (2 * (losses - limits.suspectAfterLosses + 1)));
}
