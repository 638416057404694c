// Simulates jobs that are upserted repeatedly, under random faults (I31 in upserts.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H28: the last set of a job is followed by a run with its payload", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(3, { lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 0, upserts: true, stormMs: 40_000 });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    assert.deepEqual(simulation.judge.upserts?.owed, [], `seed ${seed}`);
    for (const [name, count] of Object.entries(simulation.judge.upserts?.counts ?? {})) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
