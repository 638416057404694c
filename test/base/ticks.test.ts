// A process's periodic timers are aligned to fire together, each at roughly its requested interval.

import assert from "node:assert/strict";
import { test } from "node:test";
import { untilMoment } from "../../src/base/ticks.ts";

test("timers align to the same ticks whenever they start, even if they fire late or early", () => {
  const tickTimes = (startMs: number, wantedMs: number): number[] => {
    const at: number[] = [];
    for (let [nowMs, late] = [startMs, 0]; at.length < 4; late = (late + 7) % 11) {
      nowMs = Math.round(nowMs + untilMoment(nowMs, wantedMs));
      at.push(nowMs);
      nowMs += late / 10 - 0.4;
    }
    return at;
  };
  assert.deepEqual(tickTimes(10_003, 1_000), [11_000, 12_000, 13_000, 14_000]);
  assert.deepEqual(tickTimes(10_240, 1_000), [11_000, 12_000, 13_000, 14_000]);
  assert.deepEqual(tickTimes(11_003, 2_000), [14_000, 16_000, 18_000, 20_000], "among those of what is wanted more often");
  assert.deepEqual(tickTimes(10_260, 500), [11_000, 11_500, 12_000, 12_500]);
  assert.deepEqual(tickTimes(10_003, 1_667), [12_000, 13_500, 15_000, 16_500]);
  assert.deepEqual(tickTimes(10_003, 10), [10_500, 11_000, 11_500, 12_000], "never less than one moment apart");
});
