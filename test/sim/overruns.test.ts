// Simulates handlers that ignore their timeout, under random faults (I40 in overruns.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H7: an attempt stays open while its handler overruns, also through a failover", async (t) => {
  let [late, failedOver] = [0, 0];
  for (const seed of seeds(1, { lacksCase: () => Math.min(late, failedOver) < 3 })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 3, calling: 2, everyNode: false, overruns: true, stormMs: 20_000 });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    late += simulation.judge.overruns?.counts.pastUsualDeadline ?? 0;
    failedOver += simulation.judge.overruns?.counts.throughFailover ?? 0;
  }
  t.diagnostic(`${late} attempts outlasted the usual deadline, and ${failedOver} a leader`);
  assert.ok(late > 0 && failedOver > 0);
});
