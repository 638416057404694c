// The figures must show each kind of harm, or a trial would pass whatever happened.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lastingFault } from "./faults.ts";
import { figuresOf, missedAims, type TrackedJob } from "./figures.ts";

const times = { struckAtMs: 10_000, windowMs: 500, endAtMs: 50_000 };

function job(calledAtMs: number, startsAtMs: number[], more: Partial<TrackedJob> = {}): TrackedJob {
  return { calledAtMs, returnedAtMs: calledAtMs + 10, id: "id", isAtMostOnce: false, startsAtMs, ...more };
}

test("the figures tell jobs in the window from later ones, and count repeats of earlier jobs", () => {
  const jobs = [
    job(1_000, [9_000, 26_000]),
    job(9_990, [24_990]),
    job(10_100, [], { isAtMostOnce: true, hasEnded: true }),
    job(10_500, [11_200], { returnedAtMs: 14_500 }),
    job(11_000, [], { id: undefined, error: "unknown outcome" }),
  ];
  assert.deepEqual(figuresOf(jobs, times), {
    jobs: 4,
    longestCallMs: 4_000,
    failedCalls: 1,
    latestStartMs: 15_000,
    latestLaterStartMs: 700,
    repeated: 1,
    neverRan: 1,
    neverRanAtLeastOnce: 0,
    neverRanLater: 0,
    stillWaiting: 0,
  });
});

test("a job that is late, lost or still waiting misses an aim", () => {
  const missed = (one: TrackedJob): number => {
    const outcome = { fault: "", network: "relay", windowMs: 500, applications: { own: figuresOf([one], times) }, healthMs: {} };
    return missedAims(outcome, lastingFault("worker-killed")).length;
  };
  assert.equal(missed(job(11_000, [12_000])), 0);
  assert.equal(missed(job(11_000, [12_001])), 1);
  assert.equal(missed(job(11_000, [])), 1);
  assert.equal(missed(job(11_000, [], { isAtMostOnce: true, hasEnded: true })), 1);
  assert.equal(missed(job(10_100, [], { hasEnded: true })), 1);
});
