// The time of a single node, as its core keeps it and as its main thread computes it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../src/base/bytes.ts";
import { TrustedClock } from "../../src/cluster/time/clock.ts";
import { NodeTime, TimeFeed } from "../../src/cluster/time/shared-time.ts";
import { beginEntry } from "../../src/jobs/command.ts";
import { realSystem } from "../../src/system.ts";
import { HOUR, NOON } from "../jobs/machine.ts";

function nodeAt(wallMs: number, voters = ["a"]) {
  const now = { wallMs, monotonicMs: 0 };
  const system = { ...realSystem, wallMs: () => now.wallMs, monotonicMs: () => now.monotonicMs };
  const [clock, time] = [new TrustedClock(system, "a", assert.fail), new NodeTime(system)];
  const feed = new TimeFeed((base) => time.take(base));
  clock.setVoters(voters);
  clock.applied(NOON, 0);
  feed.look(clock, 1);
  return { now, clock, time, feed };
}

test("a delay counts from the node's clock, on any cluster", () => {
  assert.equal(nodeAt(0).time.shiftMs(0), NOON);
  assert.equal(nodeAt(0).time.shiftMs(NOON + HOUR), -HOUR, "the caller's clock may be another one");
  assert.equal(nodeAt(NOON).time.shiftMs(NOON - 120_000), 120_000);
  assert.equal(nodeAt(NOON, ["a", "b"]).time.shiftMs(NOON + 120_000), -120_000);
});

test("a delay holds if the clock is set while its request is on the way", () => {
  const { now, time } = nodeAt(0);
  now.wallMs = NOON + HOUR;
  assert.deepEqual([time.ownMs(), time.shiftMs(0), time.shiftMs(now.wallMs - 5)], [undefined, NOON + HOUR, 5]);
});

test("an outbox row that was just written by the wrong clock counts as new, and one from before the boot keeps its age", () => {
  const { time } = nodeAt(5_000);
  assert.deepEqual([time.pastMs(4_000), time.pastMs(NOON - HOUR)], [NOON - 1_000, NOON - HOUR]);
});

test("while the log is replayed, delays count from its newest entry", () => {
  const { clock, time, feed } = nodeAt(0);
  const out = new ByteWriter();
  beginEntry(out, { clockMs: NOON + HOUR, elapsedMs: 0 });
  const entry = { index: 2, term: 1, kind: "command", data: out.take() } as const;
  feed.opened({ firstIndex: 1, lastIndex: 2, term: () => 1, membershipEntries: () => [], entries: () => [entry] }, 1);
  feed.look(clock, 1);
  assert.equal(time.ownMs(), NOON + HOUR);
});

test("a node without a clock loses no time while its entries are written", () => {
  const { now, clock } = nodeAt(0);
  for (let entries = 0; entries < 100; entries++) {
    const { nowMs } = clock.read();
    clock.proposed(nowMs, now.monotonicMs);
    now.monotonicMs += 10.5;
    clock.applied(nowMs, now.monotonicMs);
  }
  assert.equal(clock.read().nowMs, NOON + 1_050);
});
