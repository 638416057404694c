// No mix of changes may crash a node or strand an execution. PAWL_SEED replays one seed, and PAWL_SEED=1000-2000 runs a range.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Churn } from "./churn.ts";

const DEFAULT_SEEDS = "1-4";
const STEPS = 300;

test("under random churn nothing throws, replicas agree, and every execution ends", async () => {
  const [first = 0, last = first] = (process.env["PAWL_SEED"] ?? DEFAULT_SEEDS).split("-").map(Number);
  let starts = 0;
  for (let seed = first; seed <= last; seed++) {
    try {
      starts += await new Churn(seed).play(STEPS);
    } catch (error) {
      throw new Error(`replay with PAWL_SEED=${seed}`, { cause: error });
    }
  }
  assert.ok(first === last || starts > 20 * (last - first), `only ${starts} starts`);
});
