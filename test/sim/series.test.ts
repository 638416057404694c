// Simulates series that are edited again and again, under random faults (I150 in series.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H61, H62: each event of a series has one record, and no attempt starts once its run was removed or has expired", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(4, { failed: [8, 40, 175], lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 0, series: true, stormMs: 40_000 });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    assert.deepEqual(simulation.judge.series?.unrecorded, [], `seed ${seed}`);
    for (const [name, count] of Object.entries(simulation.judge.series?.counts ?? {})) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
