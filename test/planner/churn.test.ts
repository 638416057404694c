// Tests that random changes never crash a node or leave an execution stuck.

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { seeds } from "../support/seeds.ts";
import { Churn } from "./churn.ts";

const SEEDS = 4;
const STEPS = 300;
/** With 1, a few keys make a backlog. */
const OPEN_KEYS = [limits.openKeyLinesMax, 1];

test("under random churn nothing throws, replicas agree, and every execution ends", async () => {
  let starts = 0;
  for (const seed of seeds(SEEDS)) {
    Object.assign(limits, { openKeyLinesMax: OPEN_KEYS[seed % 2] });
    try {
      starts += await new Churn(seed).play(STEPS);
    } catch (error) {
      throw new Error(`replay with PAWL_SEED=${seed}`, { cause: error });
    }
  }
  assert.ok(starts > 15 * SEEDS, `only ${starts} starts`);
});
