// Finds the attempts that a silent worker was told to start but may never have heard about. They can then be retried without waiting for
// the worker to be declared lost, which can take an hour.
// - A worker receives its attempts in order of fencing token. Each heartbeat confirms the newest token that the worker has received.
// - An unconfirmed attempt may still have begun just as the worker was cut off. At-most-once jobs therefore wait until the worker returns
//   or is declared lost. Other jobs are retried, and the worker stops the old attempt when it reconnects.
// - Workers that haven't sent this leader a heartbeat are ignored.

import { rowsBySession } from "../jobs/tables/sessionrows.ts";
import type { State } from "../jobs/state.ts";
import { isAtMostOnce } from "../jobs/delivery.ts";

/** Returns the unconfirmed attempts, as slots in `state.live`. `newest` maps each session to the last token its worker confirmed. */
export function unconfirmedStarts(state: State, newest: ReadonlyMap<number, number>): number[] {
  const { live } = state;
  const given = rowsBySession(live);
  return [...newest].flatMap(([session, token]) =>
    (given.get(session) ?? []).filter((slot) => (live.token[slot] as number) > token && mayRunAgain(state, slot)),
  );
}

function mayRunAgain(state: State, slot: number): boolean {
  return state.occupies(slot) && !isAtMostOnce(state, slot);
}
