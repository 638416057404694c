// Simulates a pool of Kubernetes workers under random faults (I34 in pods.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "./run.ts";

const FIRST_SEED = Number(process.env["PAWL_FIRST_SEED"] ?? 1);
const SEEDS = Number(process.env["PAWL_SEEDS"] ?? 2);
const SEEDS_MAX = 12;

test("H31: no attempt runs two pods, none is stuck, and no pod is left behind", async (t) => {
  const seen: Record<string, number> = {};
  const missing = (): string[] => Object.keys(seen).filter((name) => seen[name] === 0);
  for (let done = 0; done < SEEDS || (done < SEEDS_MAX && missing().length > 0); done++) {
    const seed = FIRST_SEED + done;
    // Few jobs get to run while members are failing. So with odd seeds, inject faults only into the workers and Kubernetes.
    const faults = seed % 2 === 1 ? { faults: [] } : {};
    const simulation = new Simulation({
      seed,
      ...faults,
      nodes: 3,
      attached: 1 + (seed % 3),
      everyNode: false,
      pods: true,
      stormMs: 40_000,
    });
    await simulation.run().catch((cause: unknown) => Promise.reject(new Error(`PAWL_FIRST_SEED=${seed} fails`, { cause })));
    for (const [name, count] of Object.entries(simulation.judge.pods?.counts ?? {})) seen[name] = (seen[name] ?? 0) + count;
  }
  t.diagnostic(JSON.stringify(seen));
  assert.deepEqual(missing(), []);
});
