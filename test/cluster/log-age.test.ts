// When a log is rolled because of its age (H50c).

import assert from "node:assert/strict";
import { test } from "node:test";
import { LogAge } from "../../src/cluster/upkeep/log-retention.ts";
import { HOUR } from "../jobs/machine.ts";

/** The hours at which the log rolls, if it gets a new segment every hour until `busyHours`. */
function rolls(busyHours: number): number[] {
  const [hours, segmentSpan] = [[] as number[], { oldest: 1, newest: 4 }];
  let hour = 0;
  const roll = (): void => {
    hours.push(hour);
    segmentSpan.oldest = ++segmentSpan.newest;
  };
  const log = { oldestCommand: undefined, segmentSpan, isRolling: false, roll };
  const age = new LogAge({
    state: { appliedIndex: 1 },
    log,
    checkpointer: { hurry: () => () => true },
    system: { wallMs: () => hour * HOUR },
  });
  for (; hour < 70; hour++) {
    if (hour < busyHours) segmentSpan.oldest = ++segmentSpan.newest - 3;
    age.tick(hour * HOUR, undefined);
  }
  return hours;
}

test("H50c: a quiet log rolls within two days of any write, and a busy one keeps its tail", () => {
  assert.deepEqual([rolls(0), rolls(30), rolls(70)], [[20, 40, 60], [60], []]);
});
