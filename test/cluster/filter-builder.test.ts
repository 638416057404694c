// When the filters' rows are read.

import assert from "node:assert/strict";
import { test } from "node:test";
import { usualPace } from "../../src/cluster/time/pace.ts";
import { buildFilters } from "../../src/cluster/upkeep/filter-builder.ts";
import { TestSystem } from "../api/harness.ts";

const TICK_MS = usualPace.archiveCalmMs;

async function firstReadMs(isComplete: boolean, lookupsPerTick: number): Promise<number> {
  const system = new TestSystem();
  let [isRead, passedMs] = [false, 0];
  const filter = { isComplete, lookups: 0, step: () => Promise.resolve((isRead = true)) };
  const stop = buildFilters(system, usualPace, { filters: [filter], storedKeys: () => Promise.resolve([]) }, assert.ifError);
  for (; passedMs < 2 * usualPace.archiveDelayMaxMs; passedMs += TICK_MS) {
    filter.lookups += lookupsPerTick;
    system.advance(TICK_MS);
    await new Promise(setImmediate);
    if (isRead) break;
  }
  await stop();
  return passedMs;
}

test("only a complete filter waits out a peak, and for a limited time", async () => {
  assert.deepEqual([await firstReadMs(true, 10), await firstReadMs(false, 10_000)], [0, 0]);
  assert.ok(Math.abs((await firstReadMs(true, 10_000)) - usualPace.archiveDelayMaxMs) <= TICK_MS);
});
