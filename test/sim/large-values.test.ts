// Simulates large results under random faults (I86 in large-values.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H47: large results arrive whole", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(1, { lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 3, calling: 2, everyNode: false, largeValues: true, stormMs: 15_000 });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    for (const [name, count] of Object.entries(simulation.judge.largeValues?.counts ?? {})) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
