// Simulates workers that declare at-most-once for jobs that don't, under random faults (I2 in target.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H16.2: a run that has started on such a worker never starts again", async (t) => {
  let unknown = 0;
  for (const seed of seeds(1, { lacksCase: () => unknown < 3 })) {
    const workers = { attached: 3, calling: 2, largeValues: true, declaresOnce: true };
    const simulation = new Simulation({ seed, nodes: 3, everyNode: false, stormMs: 15_000, ...workers });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    unknown += simulation.judge.largeValues?.unknown ?? 0;
  }
  t.diagnostic(`${unknown} runs were lost, and ended as unknown`);
  assert.ok(unknown > 0);
});
