// Tests that a directory is synced after every change, even if two changes have the same timestamp (Y1).

import assert from "node:assert/strict";
import { test } from "node:test";
import { DirectorySync } from "../../src/storage/disk/directorysync.ts";

/** Simulates one write for each directory timestamp in `seen`, and returns whether each write synced the directory. */
function synced(openedAt: bigint, seen: readonly bigint[]): boolean[] {
  const sync = new DirectorySync(openedAt);
  return seen.map((changedNs) => {
    const isNeeded = sync.isNeeded(changedNs);
    if (isNeeded) sync.synced(changedNs);
    return isNeeded;
  });
}

test("nothing is synced while nothing changes", () => assert.deepEqual(synced(1n, [1n, 1n]), [false, false]));

test("a change is synced by the write that sees it and by the next, in case of a second change in the same tick", () => {
  assert.deepEqual(synced(1n, [2n, 2n, 2n, 2n]), [true, true, false, false]);
  assert.deepEqual(synced(1n, [2n, 3n, 3n, 3n]), [true, true, true, false]);
});
