// Which runs must not be repeated (H16.2). A job can say so, and so can the worker that one of its attempts starts on.

import { abilityBit, declaredAbilities } from "./abilities.ts";
import type { State } from "./state.ts";
import type { NodeRow } from "./tables/nodes.ts";

export function isMarkedAtMostOnce({ live }: State, slot: number): boolean {
  return (live.abilitiesOf(slot) & abilityBit.atMostOnce) !== 0;
}

export function isAtMostOnce(state: State, slot: number): boolean {
  return isMarkedAtMostOnce(state, slot) || state.classOfLive(slot).delivery === "at_most_once";
}

/** Whether one of these nodes has declared the type as at most once. */
export function declaresAtMostOnce(nodes: readonly NodeRow[], jobType: string): boolean {
  return nodes.some(({ offer }) => (declaredAbilities(offer, jobType) & abilityBit.atMostOnce) !== 0);
}
