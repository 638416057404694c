// Tests how long a replica spends applying entries in one event loop turn, and when it defers planning to the next turn.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Committed } from "../../src/cluster/leading/committed.ts";
import { limits } from "../../src/limits.ts";

const setUp = (): Committed => new Committed({ entriesToApply: () => [] });

test("a turn applies at least one entry, and more while it has time", () => {
  const committed = setUp();
  assert.ok(committed.hasTime(1, 100));
  assert.ok(committed.hasTime(1, 100 + limits.applySliceMs - 1));
  assert.equal(committed.hasTime(1, 100 + limits.applySliceMs), false);
  assert.ok(committed.hasTime(2, 200));
});

test("after a long turn, the next one only plans, and the one after that applies again (C3)", () => {
  const committed = setUp();
  assert.ok(committed.hasTime(1, 100));
  assert.equal(committed.leavesPlanning(1), false, "nothing was applied for long");
  assert.ok(committed.hasTime(2, 200));
  assert.equal(committed.hasTime(2, 200 + limits.applySliceMs), false);
  assert.equal(committed.leavesPlanning(2), true);
  assert.equal(committed.hasTime(3, 300), false);
  assert.equal(committed.leavesPlanning(3), false);
  assert.ok(committed.hasTime(4, 400));
});
