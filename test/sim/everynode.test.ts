// Simulates every-node jobs on three members and ten workers that join, leave and die under random faults (I23, I24).

import assert from "node:assert/strict";
import { test } from "node:test";
import { crowd } from "./crowding.ts";
import { Simulation } from "./run.ts";

/** Most workers attach before the table is full. In the last two seeds, some boot while it is. */
const SEEDS = [1, 2, 3, 4, 31, 87];

test("H26: each node has one run or one missed run for each due time, and one run for each boot", async (t) => {
  const sums = { runs: 0, missed: 0, dropped: 0, boots: 0, required: 0, waited: 0, lateBoots: 0 };
  for (const seed of SEEDS) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 10, everyNode: true, stormMs: 45_000 });
    crowd(simulation, 30_000);
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    for (const [name, count] of Object.entries(simulation.judge.everyNode?.counts ?? {})) sums[name as keyof typeof sums] += count;
  }
  t.diagnostic(JSON.stringify(sums));
  for (const [name, count] of Object.entries(sums)) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
