// Runs HTTP workers in simulated clusters, with all the usual faults and invariant checks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeds } from "../support/seeds.ts";
import { runSeed } from "./run.ts";

test("HTTP workers keep every invariant although their calls are lost, repeated and reordered", async () => {
  let [started, left, revoked] = [0, 0, 0];
  for (const seed of seeds(4)) {
    const { faults } = await runSeed({ seed, calling: 2, attached: 0, everyNode: false });
    started += faults["started by an HTTP worker"] ?? 0;
    left += faults["an HTTP worker left"] ?? 0;
    revoked += faults["a standing call lost its token"] ?? 0;
  }
  assert.ok(started > 50 && left > 0, `they started ${started} attempts and left ${left} times, which proves nothing`);
  assert.ok(revoked > 0, "no standing call lost its token");
});
