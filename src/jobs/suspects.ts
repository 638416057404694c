// A run that was lost with its node several times may be what crashes it. Such suspects are retried apart (decision 0093).

import { limits } from "../limits.ts";
import type { State } from "./state.ts";

export function isSuspect({ live }: State, slot: number): boolean {
  return live.lostNodes(slot) >= limits.suspectAfterLosses;
}

/** How many suspects a node may run while one of them has been lost this often: a quarter of its slots, and of that after each loss. */
export function suspectsMax(slots: number, losses: number): number {
  return Math.max(1, slots >> (2 * (losses - limits.suspectAfterLosses + 1)));
}
