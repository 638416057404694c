// Simulates workflows with races, signals, children and cancellations, under random faults (see workflow-ledger.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { Simulation } from "./run.ts";

/** A short run must have only these cases, since many seeds lack one of the others. */
const COMMON = [
  "replays",
  "refunds",
  "wonByStep",
  "wonBySleep",
  "completedChildren",
  "hooks",
  "missedOutcomes",
  "early",
  "reported",
  "stops",
  "reactions",
  "promotedReplays",
  "stoppedChildren",
];

test("H39 to H41: no run takes both branches, no signal is lost, no child is orphaned, and each cancellation gets its hook", async (t) => {
  const sums = new Map<string, number>();
  for (const seed of seeds(1, { lacksCase: () => [...sums.values()].includes(0) })) {
    const simulation = new Simulation({ seed, nodes: 3, attached: 0, calling: 5, everyNode: false, workflows: true, stormMs: 25_000 });
    await simulation.run().catch((error: unknown) => assert.fail(`seed ${seed}: ${String((error as Error).stack)}`));
    const { workflows } = simulation.judge;
    const counts = { ...workflows?.counts, ...workflows?.ledger.counts, ...workflows?.ledger.signals.counts };
    for (const [name, count] of Object.entries(counts))
      if (Number(process.env["PAWL_SEEDS"]) >= 20 || COMMON.includes(name)) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...sums]));
  for (const [name, count] of sums) assert.ok(count > 0, `no ${name}, which proves nothing`);
});
