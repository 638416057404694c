import assert from "node:assert/strict";
import { test } from "node:test";
import { withSleep } from "../../src/base/awake.ts";

test("a pause between reading the two clocks doesn't count as sleep, and threads still agree (A1, A2)", () => {
  let ranMs = 5_000;
  const sleptMs = 700_000;
  let stopped = 0;
  const stoppable = withSleep(
    () => ranMs,
    () => {
      const passedMs = ranMs + sleptMs;
      if (stopped++ % 2 === 0) ranMs += 20_000;
      return stopped % 4 === 1 ? ranMs + sleptMs : passedMs;
    },
    () => ranMs,
  );
  const other = withSleep(
    () => ranMs,
    () => ranMs + sleptMs,
    () => ranMs,
  );
  for (let look = 0; look < 20; look++) {
    ranMs += 10_050;
    stoppable();
  }
  ranMs += 10_050;
  assert.equal(stoppable(), other());
});

test("the clock includes machine sleep, never goes back, and ignores rounding errors (A1)", () => {
  let ranMs = 5_000;
  let sleptMs = 700_000;
  // Linux reports uptime in steps of 10 ms.
  const clock = withSleep(
    () => ranMs,
    () => Math.floor((ranMs + sleptMs) / 10) * 10,
    () => ranMs,
  );
  const before = clock();
  let last = before;
  for (let step = 0; step < 1_000; step++) {
    ranMs += 7.3;
    assert.ok(clock() > last);
    last = clock();
  }
  assert.equal(Math.round(last - before), 7_300);
  sleptMs += 3_600_000;
  ranMs += 10_000;
  assert.ok(Math.abs(clock() - last - 3_610_000) <= 20, `${clock() - last}`);
  sleptMs += 400;
  ranMs += 10_000;
  assert.ok(clock() - last < 3_620_100, "what is less than a second may be how it is read");
});

test("sleep is detected on the first read after waking, so an old lease expires immediately (A3)", () => {
  let [ranMs, sleptMs, steppedMs, reads] = [5_000, 0, 0, 0];
  const passesMs = (): number => {
    reads++;
    return ranMs + sleptMs;
  };
  const clock = withSleep(
    () => ranMs,
    passesMs,
    () => 1e12 + ranMs + sleptMs + steppedMs,
  );
  const before = clock();
  ranMs += 1;
  clock();
  assert.equal(reads, 1, "it is not looked for each time");
  sleptMs = 60_000;
  ranMs += 1;
  assert.equal(clock() - before, 60_002);
  steppedMs = -3_600_000;
  ranMs += 1;
  assert.equal(clock() - before, 60_003, "a wall clock that is set says nothing of sleep");
  ranMs += 1;
  clock();
  assert.equal(reads, 3);
});
