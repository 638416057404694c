// Owns: which starts a silent worker may never have heard of. They need not wait for as long as what runs there is left alone, which may
// be an hour.
// - With each beat a worker says which start was the newest that reached it, and they reach it in the order of their tokens.
// - The last of them may have begun all the same, in the moment in which the worker was cut off. What may run once at most waits until
//   the worker is heard again or given up; of all else the worker ends its attempt when it comes back.
// - Nothing is known of a worker from which this leader has heard no beat.

import { rowsBySession } from "../jobs/tables/sessionrows.ts";
import type { State } from "../jobs/state.ts";

/** Live rows; `newest`: by session, what its worker said last. */
export function unconfirmedStarts(state: State, newest: ReadonlyMap<number, number>): number[] {
  const { live } = state;
  const given = rowsBySession(live);
  return [...newest].flatMap(([session, token]) =>
    (given.get(session) ?? []).filter((slot) => (live.token[slot] as number) > token && mayRunAgain(state, slot)),
  );
}

function mayRunAgain(state: State, slot: number): boolean {
  return state.occupies(slot) && state.classOfLive(slot).delivery !== "at_most_once";
}
