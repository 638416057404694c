// H13: which time a leader may propose. The test moves the wall clock and the monotonic one on their own.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { TrustedClock } from "../../src/cluster/time/clock.ts";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { HOUR, NOON, SECOND } from "../jobs/machine.ts";

class Clocks {
  wall = NOON;
  mono = 0;
  readonly alarms: string[] = [];
  readonly clock: TrustedClock;

  constructor(voters: readonly string[]) {
    this.clock = new TrustedClock({ ...realSystem, wallMs: () => this.wall, monotonicMs: () => this.mono }, "a", (message) => {
      this.alarms.push(message);
    });
    this.clock.setVoters(voters);
  }

  pass(ms: number): void {
    this.wall += ms;
    this.mono += ms;
  }

  others(offsetMs: number): void {
    for (const id of ["b", "c"]) this.clock.heard(id, this.wall + offsetMs);
  }
}

test("H13a: a node that boots in 2099 neither sets a fresh clock nor moves an old one, and names a node with a better one", () => {
  for (const known of [0, NOON]) {
    const at = new Clocks(["a", "b", "c"]);
    if (known) at.clock.applied(known, 0);
    at.wall = Date.UTC(2099, 0, 1);
    at.others(NOON - at.wall);
    at.pass(SECOND);
    const { nowMs, trusted } = at.clock.read();
    assert.equal(trusted, false);
    assert.equal(nowMs, known === 0 ? 0 : NOON + SECOND);
    assert.equal(at.clock.better(), "b");
  }
});

test("H13b: a step of an hour moves nothing until a majority agrees; then it does", () => {
  const at = new Clocks(["a", "b", "c"]);
  at.clock.applied(NOON, 0);
  at.wall += HOUR;
  at.others(-HOUR);
  assert.deepEqual(at.clock.read(), { nowMs: NOON, trusted: false });
  at.others(limits.clockAgreementMs);
  assert.deepEqual(at.clock.read(), { nowMs: NOON + HOUR, trusted: true });
  at.others(HOUR);
  at.pass(limits.clockSampleMaxMs);
  at.wall += HOUR;
  assert.equal(at.clock.read().trusted, false, "old samples agree with nothing");
});

test("H13c: a leader whose wall clock is behind goes on from the newest entry and never back", () => {
  const at = new Clocks(["a", "b", "c"]);
  at.clock.applied(NOON + 2 * SECOND, 0);
  assert.deepEqual(at.clock.read(), { nowMs: NOON + 2 * SECOND, trusted: true });
  at.clock.applied(NOON, 0);
  assert.equal(at.clock.read().nowMs, NOON + 2 * SECOND);
});

test("H13: a gap beyond the bound waits for an operator, whose word counts for one entry only; alone, jobs go on meanwhile", () => {
  const at = new Clocks(["a"]);
  const startMs = Date.UTC(2027, 0, 1);
  at.clock.applied(startMs, 0);
  at.wall = startMs + limits.clockMaxGapMs + HOUR;
  at.pass(SECOND);
  assert.deepEqual(at.clock.read(), { nowMs: startMs + SECOND, trusted: true });
  assert.match(at.clock.doubt() ?? "", /confirm-clock/);
  at.clock.confirm();
  const { nowMs, trusted } = at.clock.read();
  assert.deepEqual([nowMs, trusted], [at.wall, true]);
  at.clock.applied(nowMs, at.mono);
  assert.equal(at.clock.doubt(), undefined);
  at.wall += limits.clockMaxGapMs + HOUR;
  assert.equal(at.clock.read().nowMs, nowMs);
});

test("H13: of several, such a gap stops the leader until somebody confirms it", () => {
  const at = new Clocks(["a", "b", "c"]);
  at.clock.applied(NOON, 0);
  at.wall += limits.clockMaxGapMs + HOUR;
  at.others(0);
  assert.equal(at.clock.read().trusted, false);
  at.clock.confirm();
  assert.deepEqual(at.clock.read(), { nowMs: at.wall, trusted: true });
});

describe("a node without others, on a machine that loses its clock", () => {
  test("begins in 2026 where its clock begins in 1970, and takes the right time when it comes, years later too", () => {
    const at = new Clocks(["a"]);
    at.wall = 5 * SECOND;
    at.pass(20 * SECOND);
    const { nowMs } = at.clock.read();
    assert.equal(nowMs, Date.UTC(2026, 0, 1) + 20 * SECOND);
    at.clock.applied(nowMs, at.mono);
    at.pass(HOUR);
    assert.equal(at.clock.read().nowMs, nowMs + HOUR, "it goes on");
    at.wall = Date.UTC(2031, 5, 1);
    assert.deepEqual(at.clock.read(), { nowMs: at.wall, trusted: true });
  });

  test("goes on from its newest entry after a power cut, and says so", () => {
    const at = new Clocks(["a"]);
    at.clock.applied(NOON, 0);
    at.wall = 5 * SECOND;
    at.pass(HOUR);
    assert.deepEqual(at.clock.read(), { nowMs: NOON + HOUR, trusted: true });
    assert.match(at.clock.doubt() ?? "", /clock is at 1970-01-01T01:00:05Z, .* from 2026-11-21T13:00:00Z, until the clock is corrected$/);
  });

  test("goes slower while its clock is a little behind, until both meet: never back, never still", () => {
    const at = new Clocks(["a"]);
    at.clock.applied(NOON, 0);
    at.wall -= HOUR;
    let lastMs = NOON;
    for (let hours = 1; hours <= 9; hours++) {
      at.pass(HOUR);
      const { nowMs } = at.clock.read();
      assert.ok(nowMs - lastMs >= 0.89 * HOUR && nowMs > at.wall, `after ${hours} hours`);
      at.clock.applied(nowMs, at.mono);
      lastMs = nowMs;
    }
    at.pass(HOUR + SECOND);
    assert.equal(at.clock.read().nowMs, at.wall);
    assert.equal(at.clock.doubt(), undefined);
  });

  test("goes on when its clock was years ahead and is set right", () => {
    const at = new Clocks(["a"]);
    const wrongMs = Date.UTC(2099, 0, 1);
    at.clock.applied(wrongMs, 0);
    at.pass(HOUR);
    assert.deepEqual(at.clock.read(), { nowMs: wrongMs + HOUR, trusted: true });
  });
});

test("a leader far behind the others computes nothing and another one is named; within the bound it goes on, late as it is", () => {
  const at = new Clocks(["a", "b", "c"]);
  at.clock.applied(NOON, 0);
  at.others(limits.clockSkewMaxMs);
  assert.deepEqual(at.clock.read(), { nowMs: NOON, trusted: true });
  at.others(limits.clockSkewMaxMs + 1);
  assert.deepEqual(at.clock.read(), { nowMs: NOON, trusted: false });
  assert.equal(at.clock.better(), "b");
  at.wall += limits.clockSkewMaxMs;
  at.others(1);
  assert.equal(at.clock.read().trusted, true, "set right, it is trusted with the next beat");
});

test("far from the others, but none of them could do better: it goes on", () => {
  const at = new Clocks(["a", "b", "c"]);
  at.clock.applied(NOON, 0);
  at.clock.heard("b", NOON + HOUR);
  at.clock.heard("c", NOON + 2 * HOUR);
  assert.equal(at.clock.read().trusted, true);
  const two = new Clocks(["a", "b"]);
  two.clock.applied(NOON, 0);
  two.clock.heard("b", NOON + HOUR);
  assert.equal(two.clock.read().trusted, true, "of two nobody can tell which is wrong");
});

test("a step back moves nothing back, whoever leads: due times between the new and the old time wait", () => {
  const at = new Clocks(["a", "b", "c"]);
  at.clock.applied(NOON, 0);
  at.wall -= HOUR;
  at.others(0);
  assert.deepEqual(at.clock.read(), { nowMs: NOON, trusted: true });
  at.pass(HOUR + SECOND);
  at.others(0);
  assert.deepEqual(at.clock.read(), { nowMs: NOON + SECOND, trusted: true });
});

test("a clock that is off for a while is named once, and again after it was right", () => {
  const at = new Clocks(["a", "b", "c"]);
  const beats = (offsetMs: number, forMs: number): void => {
    for (let past = 0; past <= forMs; past += limits.beatMs) {
      at.clock.heard("b", at.wall);
      at.clock.heard("c", at.wall + offsetMs);
      at.pass(limits.beatMs);
    }
  };
  beats(limits.clockSkewAlarmMs - 1, 10 * SECOND);
  beats(-800, limits.clockDistrustMs - 2 * limits.beatMs);
  beats(0, SECOND);
  assert.deepEqual(at.alarms, [], "a little, or for a moment, is not worth a word");
  beats(-800, 10 * SECOND);
  assert.match(at.alarms.join(), /^the clock of node c is 800 ms behind the others: while it is the leader,[^,]*$/);
  beats(0, SECOND);
  beats(700, 10 * SECOND);
  assert.equal(at.alarms.length, 2);
});

test("since when due times were looked after without a break is known from the entries (T3, H9)", () => {
  const { clock } = new Clocks(["a", "b", "c"]);
  clock.applied(NOON, 0);
  for (let atMs = NOON; atMs <= NOON + HOUR; atMs += limits.servedGapMs) clock.applied(atMs, 0);
  clock.applied(NOON + HOUR - SECOND, 0);
  assert.equal(clock.servedSinceMs(), NOON);
  clock.applied(NOON + 2 * HOUR, 0);
  assert.equal(clock.servedSinceMs(), NOON + 2 * HOUR, "nobody was there for an hour");
  clock.applied(NOON + 2 * HOUR + SECOND, 0, NOON + HOUR);
  assert.equal(clock.servedSinceMs(), NOON + HOUR, "the clock was set back");
});

test("what a leader plans or proposes counts as service only once it is an entry (T3, H9)", () => {
  const { clock } = new Clocks(["a", "b", "c"]);
  const step = limits.servedGapMs;
  clock.applied(NOON, 0);
  clock.leads();
  for (let planned = 1; planned <= 3; planned++) clock.plans(NOON + planned * step);
  assert.equal(clock.servedSinceMs(), NOON + 3 * step, "nothing came into the log for three gaps");
  clock.proposed(NOON + step, 0);
  clock.plans(NOON + 2 * step);
  assert.equal(clock.servedSinceMs(), NOON, "what is on its way counts for the one who sent it");
  clock.leads();
  clock.plans(NOON + 2 * step);
  assert.equal(clock.servedSinceMs(), NOON + 2 * step, "but not in its next term, if it was not applied");
});

test("a short gap is a break only for jobs whose `within` is shorter (T5, H9)", () => {
  const { clock } = new Clocks(["a", "b", "c"]);
  const since = (): number[] => [0, 5, 8, 60].map((within) => (clock.servedSinceMs(within * SECOND) - NOON) / SECOND);
  for (const second of [0, 2, 10, 12, 16, 19]) clock.applied(NOON + second * SECOND, 0);
  assert.deepEqual(since(), [16, 10, 0, 0]);
  clock.applied(NOON + 28 * SECOND, 0);
  assert.deepEqual(since(), [28, 28, 28, 0]);
  clock.applied(NOON + 29 * SECOND, 0, NOON + 20 * SECOND);
  assert.deepEqual(since(), [20, 20, 20, 0], "the clock was set back");
});
