// Simulates jobs that consist of durable steps and sleeps, under random faults (I33 in stepledger.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H30: no attempt runs a step that was stored before it began, and every run finishes", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(2, { lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 0, calling: 5, everyNode: false, steps: true, stormMs: 30_000 });
    const { steps, reference } = simulation.judge;
    let snapshotFramesWithSteps = 0;
    simulation.onSnapshot(() => void (snapshotFramesWithSteps += Number(reference.state.steps.total.bytes > 0)));
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    const counts = { ...steps?.counts, ...steps?.ledger.counts, snapshotFramesWithSteps };
    for (const [name, count] of Object.entries(counts)) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
