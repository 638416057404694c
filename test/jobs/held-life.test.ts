// The rules for a job's life change what an entry does, so they wait for state version 8.

import assert from "node:assert/strict";
import { test } from "node:test";
import { knownSequence } from "../../src/jobs/workflows/continued-runs.ts";
import { BulkWriter, withMode } from "../../src/jobs/bulk.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { Shop } from "../planner/shop.ts";
import { at, HOUR, spec } from "./machine.ts";

/** Each gets a job whose first attempt is running, and returns whether its rule was applied. */
const rules: Record<string, (shop: Shop, jobId: string, slot: number) => boolean> = {
  "a redrive continues its run"(shop, jobId, slot) {
    const first = shop.machine.state.live.sequence[slot];
    shop.machine.result(slot, "failed");
    shop.change({ kind: "redrive", jobId });
    return knownSequence(shop.machine.state, shop.machine.only(jobId)) === first;
  },
  "a cancelled job whose attempt completes counts as completed"(shop, jobId, slot) {
    shop.change({ kind: "cancel", jobId, running: "leave", finished: "leave" });
    shop.machine.result(slot, "completed");
    return findEnded(shop.machine.state, jobId)?.status === "completed";
  },
  "a cancellation ends a dead letter"(shop, jobId, slot) {
    shop.machine.result(slot, "failed");
    shop.change({ kind: "cancel", jobId, running: "leave", finished: "leave" });
    return findDeadLetter(shop.machine.state, jobId) === undefined;
  },
  "a later job waits through a backoff"(shop, _, slot) {
    shop.machine.result(slot, "failed", shop.machine.clockMs + HOUR);
    shop.add("ann");
    return shop.run(2) === "";
  },
  "a set for the time that has run starts nothing"(shop, jobId, slot) {
    const writer = new BulkWriter();
    writer.add(jobId, spec(at(shop.machine.state.live.scheduledAtMs[slot] as number)), true);
    shop.run(1);
    shop.change({ kind: "create_many", batch: withMode(writer.take(), { ifExists: "replace" }) });
    return shop.run(2) === "";
  },
};

for (const [name, isApplied] of Object.entries(rules)) {
  test(`${name}, but not under a hold at state version 7`, () => {
    for (const version of [7, 8]) {
      const shop = new Shop({ version });
      const jobId = shop.add("ann");
      shop.run(1);
      assert.equal(isApplied(shop, jobId, shop.machine.only(jobId)), version === 8, `version ${version}`);
    }
  });
}
