// Simulates a pool of Kubernetes workers under random faults (I34 in pods.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

test("H31: no attempt runs two pods, none is stuck, and no pod is left behind", async (t) => {
  const seen: Record<string, number> = {};
  const missing = (): string[] => Object.keys(seen).filter((name) => seen[name] === 0);
  for (const seed of seeds(2, { lacksCase: () => missing().length > 0 })) {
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
    await simulation.run().catch((cause: unknown) => Promise.reject(new Error(`PAWL_SEED=${seed} fails`, { cause })));
    for (const [name, count] of Object.entries(simulation.judge.pods?.counts ?? {})) seen[name] = (seen[name] ?? 0) + count;
  }
  t.diagnostic(JSON.stringify(seen));
  assert.deepEqual(missing(), []);
});
