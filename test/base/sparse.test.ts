// Tests that `SmallCounts` handles counts that become too large for a single byte.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SmallCounts } from "../../src/base/sparse.ts";

test("a small count grows beyond a byte and shrinks again, without changing its neighbor", () => {
  for (const rows of [2, 3_000_000]) {
    const counts = new SmallCounts(rows);
    for (let step = 1; step <= 600; step++) {
      counts.add(rows - 1, step <= 300 ? 1 : -1);
      assert.deepEqual([counts.get(rows - 2), counts.get(rows - 1)], [0, Math.min(step, 600 - step)]);
    }
  }
});
