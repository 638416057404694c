// Simulates every-node jobs under conversions, deletions, quotas, drains and random faults (I28 in conversions.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H26: each node's runs add up through conversion, deletion, quotas and absence", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(2, { failed: [14_849_600], lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 0, conversions: true, stormMs: 40_000 });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    for (const [name, count] of Object.entries(simulation.judge.conversions?.counts ?? {})) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
