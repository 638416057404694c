import assert from "node:assert/strict";
import { test } from "node:test";
import { OldDataGuard } from "../../src/cluster/members/old-data-guard.ts";
import { TestSystem } from "../worker/fixtures.ts";

test("a link that opens while a snapshot is being installed doesn't read the entries that it replaced", () => {
  const guard = new OldDataGuard(new TestSystem(), assert.fail);
  const log = { firstIndex: 1, lastIndex: 0, entries: () => assert.fail("these entries are gone") };
  assert.equal(guard.opened({ version: 1, appliedIndex: 0 }, log), false);
  Object.assign(log, { firstIndex: 73, lastIndex: 72 });
  assert.equal(guard.isOld, false);
});
