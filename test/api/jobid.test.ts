// Generated job ids are well formed, unique and sorted by time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { timeOrderedId, timeOrderedIds } from "../../src/api/jobid.ts";

const AT_MS = Date.UTC(2026, 11, 21);
const VERSION_7 = /^([0-9a-f]{8})-([0-9a-f]{4})-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/;

test("single and batch ids are unique version 7 UUIDs that start with their timestamp", () => {
  let nowMs = AT_MS;
  const next = timeOrderedIds(() => nowMs);
  const ids: string[] = [];
  for (let i = 0; i < 1_000; i++) ids.push(next(), timeOrderedId(nowMs));
  assert.equal(new Set(ids).size, ids.length);
  for (const id of ids) {
    const [, high = "", low = ""] = VERSION_7.exec(id) ?? [];
    assert.equal(Number.parseInt(high + low, 16), AT_MS, id);
  }
  nowMs += 1;
  const later = Array.from({ length: 1_000 }, next).at(-1) as string;
  assert.ok(later > (ids.toSorted().at(-1) as string));
});

test("each random digit of a batch id takes all 16 values, and the variant all 4", () => {
  const next = timeOrderedIds(() => AT_MS);
  const seen = Array.from({ length: 36 }, () => new Set<string>());
  for (let i = 0; i < 2_000; i++) [...next()].forEach((digit, at) => seen[at]?.add(digit));
  const sizes = seen.map(({ size }) => size);
  assert.deepEqual(sizes.slice(15), [16, 16, 16, 1, 4, 16, 16, 16, 1, ...Array<number>(12).fill(16)]);
});
