import assert from "node:assert/strict";
import { test } from "node:test";
import { SortedNumbers } from "../../src/jobs/tables/sortednumbers.ts";
import fc from "../support/fc.ts";

test("numbers stay in order, however many come and go", async () => {
  const numbers = fc.array(fc.integer({ min: 1, max: 5_000 }), { maxLength: 3_000, size: "max" });
  await fc.assert(
    fc.property(numbers, fc.integer({ min: 1, max: 5_001 }), (drawn, from) => {
      const sorted = new SortedNumbers();
      const model = new Set<number>();
      for (const number of drawn) {
        if (model.delete(number)) assert.equal(sorted.remove(number), true);
        else {
          model.add(number);
          sorted.add(number);
        }
      }
      const all = [...model].sort((a, b) => a - b);
      assert.deepEqual(sorted.first(Number.POSITIVE_INFINITY), all);
      assert.deepEqual(sorted.first(7), all.slice(0, 7));
      assert.deepEqual([sorted.length, sorted.last()], [all.length, all.at(-1)]);
      assert.equal(sorted.from(from), all.find((number) => number >= from) ?? 0);
      assert.equal(sorted.remove(5_001), false);
    }),
    { numRuns: 50 },
  );
});
