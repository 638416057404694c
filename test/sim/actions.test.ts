// Simulates groups that are woken, cancelled and summarized again, under random faults (I38 in actions.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H33: waking adds no run, and a summary sees its items' newest outcomes", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(2, { lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 0, actions: true, stormMs: 40_000 });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    assert.deepEqual(simulation.judge.actions?.owed, [], `seed ${seed}`);
    for (const [name, count] of Object.entries(simulation.judge.actions?.counts ?? {})) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
