// Combines damage, full disks, wipes, drops, expiry, power cuts and joins. past.ts has the invariants.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { seeds } from "../support/seeds.ts";
import { Past } from "./past.ts";
import { Simulation } from "./run.ts";

const STORM_MS = 45_000;
const OUTAGES = ["power cut", "crash at an operation", "crash in a snapshot"];
// oxfmt-ignore
const CASES = [
  "erase", "free_space", "joined", "lost its disk", "installed snapshot", "disk nearly full", "power cut of all",
  "power gone at an operation", "a filed result was read",
  "a flipped bit in the bodies", "a cut file in the bodies", "a deleted file in the history",
];

test("H49: through damage, full disks, power cuts and joins, removed data stays gone and all other data stays", async (t) => {
  const seen = new Map(CASES.map((what) => [what, 0]));
  const lacked = (): string[] => CASES.filter((what) => seen.get(what) === 0);
  for (const seed of seeds(3, { lacksCase: () => lacked().length > 0 })) {
    // With fewer outages, more wipes end while files are still being damaged.
    const faults = ["disk nearly full", ...OUTAGES.slice(seed % OUTAGES.length)];
    const simulation = new Simulation({ seed, nodes: 3, faults, stormMs: STORM_MS });
    const { world, history, counts } = simulation;
    const past = new Past(simulation);
    // The model of a job's calls doesn't know that finished jobs expire.
    history.finished = () => undefined;
    for (let days = world.pick([0, 1, 3]); days > 0; days--) world.at(world.between(5_000, STORM_MS), () => world.skip(DAY_MS));
    const played = simulation.run().then(() => past.finished());
    await played.catch((error: Error) => assert.fail(`seed ${seed}: ${error.stack}`));
    counts.set("a filed result was read", past.filedReads);
    for (const [what, times] of seen) seen.set(what, times + (counts.get(what) ?? 0));
  }
  t.diagnostic([...seen].map(([what, times]) => `${what}: ${times}`).join(", "));
  assert.deepEqual(lacked(), []);
});
