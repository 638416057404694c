// Simulates hooks and unique keys under random faults (I50 to I52 in hooks.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H37, H38: every marked run gets its hook, and a unique key runs once at a time", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(2, { failed: [16_262_720, 7_000_001], lacksCase: () => [...sums.values()].includes(0) })) {
    // With all kinds of faults at once, few runs start. The workers have faults of their own either way.
    const faults = seed % 4 === 0 ? {} : { faults: ["crash", "crash in a snapshot"] };
    const simulation = new Simulation({ seed, nodes: 3, attached: 3, everyNode: false, hooks: true, stormMs: 15_000, ...faults });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    assert.deepEqual([...(simulation.judge.hooks?.open.keys() ?? [])], [], `seed ${seed}`);
    for (const [name, count] of Object.entries(simulation.judge.hooks?.counts ?? {})) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
