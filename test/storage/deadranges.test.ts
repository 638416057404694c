// Tests how deleted rows are grouped into key ranges, and when a range is worth compacting.

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { DeadRanges } from "../../src/storage/state/deadranges.ts";

const PART = limits.deadBytesMin / 4;

test("a region is reported, from first to last key, once enough of it is deleted, and its count then resets", () => {
  const dead = new DeadRanges();
  for (const [at, id] of ["0199-c", "0199-a", "0199-b"].entries()) {
    dead.add(`x/ended/${id}`, PART);
    assert.equal(dead.worst(), undefined, `${at + 1} quarters`);
  }
  dead.add("x/left/0199-d", PART);
  assert.equal(dead.worst(), undefined, "another table's");
  dead.add("x/ended/0199-b2", PART);
  const range = dead.worst();
  assert.deepEqual([range?.from, range?.to], ["x/ended/0199-a", "x/ended/0199-c"]);
  assert.ok(range !== undefined && range.bytes >= limits.deadBytesMin);
  assert.equal(dead.worst(), undefined);
});

test("deletions add up across checkpoints; with too many regions, only the largest are kept", () => {
  const [dead, later] = [new DeadRanges(), new DeadRanges()];
  dead.add("x/ended/0199-a", 3 * PART);
  for (let i = 0; i <= limits.deadRegionsMax; i++) later.add(`x/ended/${(0x1000 + i).toString(16)}`, 1);
  later.add("x/ended/0199-b", PART);
  dead.take(later);
  const range = dead.worst();
  assert.deepEqual([range?.from, range?.to], ["x/ended/0199-a", "x/ended/0199-b"]);
  const again = new DeadRanges();
  for (let i = 0; i <= limits.deadRegionsMax; i++) again.add(`x/ended/${(0x1000 + i).toString(16)}`, PART);
  for (let time = 0; time < 9; time++) dead.take(again);
  assert.equal(dead.worst(), undefined, "many regions of which a little goes are nobody's");
});
