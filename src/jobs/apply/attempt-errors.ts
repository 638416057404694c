// Keeps the error of an attempt that will be retried, for the run's view and its event.

import { utf8Bytes } from "../../base/bytes.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { runKind } from "../tables/livetable.ts";

export function noteAttemptError({ live, cold, events }: State, slot: number, error: string): void {
  // A first attempt has no note to replace, which saves a lookup.
  const isFirst = live.attempt[slot] === 1 && live.kindOf(slot) === runKind.plain;
  cold[isFirst ? "add" : "put"](coldKeys.note(live.sequence[slot] as number), utf8Bytes(error));
  events.attemptErrors.add(live.token[slot] as number, error);
}
