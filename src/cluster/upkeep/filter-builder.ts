// Paces the reading of rows for the key filters. Nothing waits for it: until a range is read, its keys are looked up on disk.

import type { ColdRows } from "../../storage/state/coldrows.ts";
import type { System, Timer } from "../../system.ts";
import type { Pace } from "../time/pace.ts";

/** Returns a function that stops it, and resolves once nothing is being read. */
export function buildFilters(system: System, pace: Pace, cold: ColdRows, failed: (error: unknown) => void): () => Promise<void> {
  let timer: Timer | undefined;
  let reading = Promise.resolve();
  const step = async (): Promise<void> => {
    let hasMore = false;
    for (const filter of cold.filters) hasMore = (await filter.step((range) => cold.storedKeys(range))) || hasMore;
    if (timer !== undefined) wait(hasMore ? pace.filterStepMs : pace.stateUpkeepMs);
  };
  const wait = (forMs: number): void => {
    timer = system.after(forMs, () => void (reading = step().catch((error: unknown) => timer && failed(error))));
  };
  wait(pace.filterStepMs);
  return () => {
    timer?.cancel();
    timer = undefined;
    return reading;
  };
}
