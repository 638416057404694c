// Paces the reading of rows for the key filters. Nothing waits for it: until a range is read, its keys are looked up on disk.
// A complete filter is only read again to shrink it, so that waits out a peak, as archiving does.

import { limits } from "../../limits.ts";
import type { KeyFilter } from "../../storage/filter/key-filter.ts";
import type { ColdRows } from "../../storage/state/coldrows.ts";
import type { System, Timer } from "../../system.ts";
import type { Pace } from "../time/pace.ts";

type FilteredRows = Pick<ColdRows, "storedKeys"> & { readonly filters: readonly Pick<KeyFilter, "isComplete" | "lookups" | "step">[] };

/** Returns a function that stops it, and resolves once nothing is being read. */
export function buildFilters(system: System, pace: Pace, cold: FilteredRows, failed: (error: unknown) => void): () => Promise<void> {
  let timer: Timer | undefined;
  let reading = Promise.resolve();
  const isPeak = peakWatch(system, pace, cold);
  const step = async (): Promise<void> => {
    if (isPeak() && cold.filters.every((filter) => filter.isComplete)) return wait(pace.archiveCalmMs);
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

/** The returned function judges the time since its last call. Load that has lasted for long is no peak. */
function peakWatch(system: System, pace: Pace, cold: FilteredRows): () => boolean {
  let [lookups, askedAtMs, peakMs] = [0, system.monotonicMs(), 0];
  return () => {
    const [before, elapsedMs] = [lookups, system.monotonicMs() - askedAtMs];
    lookups = cold.filters.reduce((sum, filter) => sum + filter.lookups, 0);
    askedAtMs += elapsedMs;
    const isBusy = lookups - before > limits.filterBusyLookupsPerMs * elapsedMs;
    peakMs = Math.max(0, Math.min(2 * pace.archiveDelayMaxMs, peakMs + (isBusy ? elapsedMs : -elapsedMs)));
    return isBusy && peakMs < pace.archiveDelayMaxMs;
  };
}
