// Simulates calls that are sent more than once, under random faults (I90 in call-copies.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H56: no copy of a call takes effect after a later one", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(2, { lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 0, callCopies: true, stormMs: 12_000 });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    for (const [name, count] of Object.entries(simulation.judge.callCopies?.counts ?? {})) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
