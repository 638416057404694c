// Simulates bulk actions on workflows and their children, under crashes and changes of leader (I75 to I77 in families.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

/** Many seeds lack the other cases. */
const COMMON = ["cancelledChildren", "judgedChildren"] as const;

test("H44: a bulk cancel takes parents first, and a bulk redrive leaves what may have been undone", async (t) => {
  const sums = new Map<string, number>();
  const workload = { attached: 0, calling: 5, everyNode: false, workflows: true, families: true };
  for (const seed of seeds(1, { failed: [2196353], lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, stormMs: 15_000, faults: ["crash", "crash in a snapshot"], ...workload });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    t.diagnostic(JSON.stringify(simulation.judge.families?.counts));
    for (const name of COMMON) sums.set(name, (sums.get(name) ?? 0) + (simulation.judge.families?.counts[name] ?? 0));
  }
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
