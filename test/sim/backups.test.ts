// Simulates scheduled backups under random faults (I35 in backups.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { SimBackups } from "./backups.ts";
import { Simulation } from "./run.ts";

test("H32: only members take backups, bulk operations leave them alone, and their status is true", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(2, { lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 2, everyNode: false, stormMs: 30_000 });
    const backups = (simulation.judge.backups = new SimBackups(simulation.judge.reference.state));
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    for (const [name, count] of Object.entries(backups.counts)) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
