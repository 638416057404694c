// Notes where an attempt has failed (H57g).

import { supports } from "../../base/state-versions.ts";
import type { State } from "../state.ts";

/** Call this while the attempt is still on its session. */
export function noteFailedNode(state: State, slot: number, attemptsLeft: number): void {
  const node = state.nodes.withSession(state.live.session[slot] as number);
  if (node !== undefined) state.failedNodes.add(slot, node.number, attemptsLeft, supports(state, "failedNodes"));
}
