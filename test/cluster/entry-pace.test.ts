// Tests when the leader holds back results and commit notifications so that they can be sent with the next log entry.

import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryPace } from "../../src/cluster/leading/entry-pace.ts";
import { limits } from "../../src/limits.ts";

const change = { items: 1, isFull: false, changeBytes: 300 };

/** Each change is applied 1 ms after it is proposed. */
function afterChanges(...timesMs: number[]): EntryPace {
  const pace = new EntryPace();
  for (const atMs of timesMs) {
    pace.proposed(atMs, change, true);
    pace.applied(atMs + 1, change);
  }
  return pace;
}

test("nothing waits for a caller that takes its time", () => {
  const pace = afterChanges(0, 100);
  assert.equal(pace.nextMs(true), 100 + limits.entryPaceMinMs);
  assert.ok(pace.expectedByMs < 100);
});

test("results and commits wait briefly for a caller that came back at once, but due jobs don't", () => {
  const pace = afterChanges(98, 100);
  const untilMs = 101 + limits.callerReturnMs;
  assert.deepEqual([pace.nextMs(true), pace.expectedByMs, pace.nextMs(false)], [untilMs, untilMs, 100 + limits.entryPaceMinMs]);
});

test("at a high rate a commit waits for the next entry, unless a worker needs it to refill its slots", () => {
  const pace = new EntryPace();
  const starts = { items: 200, isFull: false, changeBytes: 0 };
  for (let atMs = 0; atMs <= 5_000; atMs += 10) pace.proposed(atMs, starts, false);
  assert.equal(pace.expectedByMs, 5_000 + limits.entryPaceBusyMs + limits.commitRideSlackMs);
  pace.proposed(5_010, starts, true);
  assert.ok(pace.expectedByMs < 5_010);
});

test("only small changes hold back a second entry, so that a bulk load keeps several in flight", () => {
  for (const [changeBytes, waitMs] of [
    [300, limits.commitRideMaxMs],
    [limits.bulkChunkMaxBytes, limits.entryPaceMinMs],
  ] as const) {
    const pace = afterChanges(98);
    pace.proposed(100, { ...change, changeBytes }, true);
    assert.equal(pace.nextMs(true), 100 + waitMs);
  }
});

test("an entry that only refills slots waits for a fiftieth of their runs' duration, and at most 10 ms", () => {
  const pace = new EntryPace();
  pace.proposed(100, { items: 10, isFull: false, changeBytes: 0 }, true);
  assert.deepEqual(
    [0, 50, 500, 60_000, Infinity].map((runMs) => pace.refillMs(runMs)),
    [100, 101, 110, 110, -Infinity],
  );
  pace.proposed(200, { items: 10, isFull: true, changeBytes: 0 }, true);
  assert.equal(pace.refillMs(500), -Infinity, "a full entry has left more to start");
});
