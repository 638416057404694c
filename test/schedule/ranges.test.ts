import assert from "node:assert/strict";
import { test } from "node:test";
import type { DueTimes } from "../../src/schedule/next.ts";
import { newestOf, rangeOf } from "../../src/schedule/ranges.ts";
import { firstOf } from "../../src/schedule/sorted.ts";
import { seeds } from "../support/seeds.ts";
import { pick, seeded } from "./random.ts";

await test("a range and its newest times agree with a plain list, and a count that isn't exact says so", () => {
  for (const seed of seeds(300)) {
    const random = seeded(seed);
    let atMs = 1;
    const bursts = Array.from({ length: 1 + random(6) }, () => [1 + random(pick(random, [3, 400])), pick(random, [1, 1_000, 86_400_000])]);
    const all = bursts.flatMap(([count, gapMs]) => Array.from({ length: count }, () => (atMs += gapMs)));
    const times: DueTimes = { nextAfter: (afterMs) => (afterMs >= atMs ? undefined : firstOf(all, afterMs + 1)) };
    const toMs = pick(random, all) + pick(random, [0, 1, 1e9]);
    const listed = all.filter((each) => each <= toMs);
    const stepsMax = pick(random, [0, 100, 1e9]);
    const { count, isEstimate, lastMs, beforeLastMs } = rangeOf(times, all[0], all[1] ?? 0, toMs, stepsMax);
    assert.deepEqual([beforeLastMs, lastMs], [listed.at(-2) ?? 0, listed.at(-1)], `seed ${seed}`);
    assert.ok(isEstimate ? stepsMax < 1e9 : count === listed.length, `seed ${seed}`);
    const wanted = 1 + random(300);
    const newest = newestOf(times, 0, toMs, wanted, stepsMax);
    assert.ok(newest.length >= Math.min(wanted, listed.length, stepsMax === 1e9 ? wanted : 3), `seed ${seed}`);
    assert.deepEqual(newest, listed.slice(-Math.min(wanted, newest.length)), `seed ${seed}`);
  }
});
