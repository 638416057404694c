// Decides how long a run waits after a worker couldn't read its payload (H16.17). During a deployment, a newer worker soon can.

import { resultOutcome, type ResultCursor } from "../jobs/items.ts";
import type { State } from "../jobs/state.ts";
import { liveState } from "../jobs/tables/livetable.ts";
import { limits } from "../limits.ts";

export function isUnreadable({ outcome, cause }: Pick<ResultCursor, "outcome" | "cause">): boolean {
  return outcome === resultOutcome.notStarted && cause === "unreadable";
}

/** The pause before the run's next attempt, or undefined if it has waited long enough, and fails. */
export function unreadablePauseMs(state: State, slot: number): number | undefined {
  const { count = 0, sinceMs = state.clockMs } = state.handBacks.before(slot) ?? {};
  if (state.clockMs - sinceMs >= limits.unreadableWaitMs && state.live.state[slot] !== liveState.cancelling) return undefined;
  return Math.min(limits.takeGivenBackMs * 2 ** count, limits.unreadablePauseMaxMs);
}
