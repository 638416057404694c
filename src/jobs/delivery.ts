// Which runs must not be repeated (H16.2). A job can say so, and so can the worker that one of its attempts starts on.

import { declaredAbilities } from "./abilities.ts";
import type { State } from "./state.ts";
import type { NodeRow } from "./tables/nodes.ts";

const AT_MOST_ONCE = 8;

export function isMarkedAtMostOnce({ live }: State, slot: number): boolean {
  return (live.abilitiesOf(slot) & AT_MOST_ONCE) !== 0;
}

export function isAtMostOnce(state: State, slot: number): boolean {
  return isMarkedAtMostOnce(state, slot) || state.classOfLive(slot).delivery === "at_most_once";
}

/** Whether an attempt on one of these nodes would mark its run. */
export function declaresAtMostOnce(nodes: readonly NodeRow[], jobType: string): boolean {
  return nodes.some(({ offer }) => (declaredAbilities(offer, jobType) & AT_MOST_ONCE) !== 0);
}
