// A rate's slack makes up for late timers, but never lets a period hold an extra start (H16.7).

import assert from "node:assert/strict";
import { test } from "node:test";
import { nextFreeAtMs, opensAtMs, type Rate } from "../../src/definition/rate.ts";
import { seeded } from "../../src/testing/clock.ts";
import { mostInPeriod } from "../sim/progress-oracle.ts";
import { seeds } from "../support/seeds.ts";

const FROM_MS = Date.UTC(2027, 0, 1);

/** The start times of an endless backlog, whose leader looks `lateMs()` after the rate opens. */
function startsOf(rate: Rate, hasSlack: boolean, forMs: number, lateMs: () => number): number[] {
  const [rules, starts] = [{ hasSlack }, [] as number[]];
  for (let [nowMs, freeAtMs] = [FROM_MS, 0]; nowMs < FROM_MS + forMs; nowMs = opensAtMs(rate, rules, freeAtMs, 0, 0) + lateMs()) {
    // The planner counts its starts against the state before the entry, and apply then takes them one by one.
    let planned = 0;
    while (opensAtMs(rate, rules, freeAtMs, planned, nowMs) <= nowMs) planned++;
    for (; planned > 0 && opensAtMs(rate, rules, freeAtMs, 0, nowMs) <= nowMs; planned--) {
      starts.push(nowMs);
      freeAtMs = nextFreeAtMs(rate, rules, freeAtMs, nowMs);
    }
  }
  return starts;
}

test("no period holds more than count plus burst, however late the leader is", () => {
  for (const seed of seeds(200)) {
    const random = seeded(seed);
    const pick = (values: readonly number[]): number => values[Math.floor(random() * values.length)] as number;
    const rate = { count: pick([1, 3, 10, 14, 100, 333, 1_000]), perMs: pick([100, 1_000, 3_000]), burst: pick([0, 0, 1, 5, 50]) };
    const lateMs = (): number => Math.floor(random() * pick([1, 1, 1, 5, 30, 70]));
    const most = mostInPeriod(startsOf(rate, true, 6 * rate.perMs, lateMs), rate.perMs);
    assert.ok(most <= rate.count + rate.burst, `PAWL_SEED=${seed}: ${most} starts in a period of ${JSON.stringify(rate)}`);
  }
});

test("a backlog gets 97 % of a fast rate although every look is 20 ms late", () => {
  for (const count of [20, 100, 1_000]) {
    const { length } = startsOf({ count, perMs: 1_000, burst: 0 }, true, 20_000, () => 20);
    assert.ok(length >= 0.97 * 20 * count, `${length} starts at ${count} a second`);
  }
});

test("slack costs nothing if the leader is only a millisecond late, as on a quiet machine", () => {
  for (const count of [10, 14, 24, 25, 100, 200, 500]) {
    for (const burst of [0, 1, 2, 3]) {
      const startsWith = (hasSlack: boolean): number => startsOf({ count, perMs: 1_000, burst }, hasSlack, 60_000, () => 1).length;
      // Real timers are often later than a burst of under 5 ms covers.
      if (burst === 0 || (1_000 * burst) / count >= 5) assert.ok(startsWith(true) >= startsWith(false), `${count}/1s, burst ${burst}`);
    }
  }
});

test("idling earns nothing, and slow rates and large bursts are as they were", () => {
  assert.equal(startsOf({ count: 1_000, perMs: 1_000, burst: 0 }, true, 1_000, () => 200).length, 5);
  for (const [count, burst] of [
    [9, 0],
    [100, 3],
    [1_000, 25],
  ] as const) {
    const play = (hasSlack: boolean): number[] => startsOf({ count, perMs: 1_000, burst }, hasSlack, 2_000, () => 7);
    assert.deepEqual(play(true), play(false));
  }
});
