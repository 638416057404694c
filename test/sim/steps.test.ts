// Simulates jobs that consist of durable steps and sleeps, under random faults (I33 in stepledger.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "./run.ts";

const SEEDS = Number(process.env["PAWL_SEEDS"] ?? 2);
/** If some case that the test counts hasn't occurred after `SEEDS` seeds, more seeds are tried, up to this total. */
const SEEDS_MAX = 12;

test("H30: no attempt runs a step that was stored before it began, and every run finishes", async (t) => {
  const sums = new Map<string, number>();
  for (let seed = 1; seed <= SEEDS || (seed <= SEEDS_MAX && [...sums.values()].includes(0)); seed++) {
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
