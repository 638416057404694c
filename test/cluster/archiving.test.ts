// Tests how the leader decides when to archive finished one-off jobs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Archiving } from "../../src/cluster/leading/archiving.ts";
import { limits } from "../../src/limits.ts";
import { Machine } from "../jobs/machine.ts";

const { archiveBusyItems: BUSY, archiveCalmMs: CALM_MS, archiveDelayMaxMs: DELAY_MAX_MS, archiveJobs: JOBS } = limits;

function leading(version: number, finished: number, bodies = { appendedBytes: 0 }): Archiving {
  const { state } = new Machine();
  state.raiseVersion(version);
  for (let i = 0; i < finished; i++) state.jobs.pool.park(state.jobs.pool.take());
  return new Archiving(state, limits, bodies, 0);
}

test("under light load, jobs are archived in the entry that ends them, with no extra entry", () => {
  const archiving = leading(3, 0);
  assert.deepEqual([archiving.isReady(0), archiving.command(0, 0)], [false, undefined]);
  assert.deepEqual(archiving.command(0, 5), { kind: "archive", most: 10 });
});

test("archiving waits out a peak, then proceeds one entry at a time", () => {
  const archiving = leading(3, 1);
  archiving.proposed(-1, { planItems: 0, changeBytes: limits.archiveBusyBytes });
  assert.equal(archiving.isReady(0), false);
  archiving.proposed(0, { planItems: BUSY, changeBytes: 0 });
  assert.deepEqual([archiving.isReady(CALM_MS - 1), archiving.command(CALM_MS - 1, 5)], [false, undefined]);
  assert.deepEqual([archiving.isReady(CALM_MS), archiving.command(CALM_MS, 0)], [true, { kind: "archive", most: JOBS }]);
  archiving.proposed(CALM_MS, { planItems: 0, changeBytes: 0, archived: 1 });
  assert.equal(archiving.isReady(CALM_MS), false);
  archiving.settled();
  assert.equal(archiving.isReady(CALM_MS), true);
});

test("in an endless peak, archiving outpaces new jobs after the maximum delay", () => {
  const archiving = leading(3, 1);
  assert.equal(archiving.command(DELAY_MAX_MS - 1, BUSY), undefined);
  assert.deepEqual(archiving.command(DELAY_MAX_MS, BUSY), { kind: "archive", most: 2 * BUSY + JOBS });
});

test("H49g: archiving waits for a checkpoint, even while results come in", () => {
  const bodies = { appendedBytes: limits.archiveAheadBytes };
  const archiving = leading(3, 1, bodies);
  assert.deepEqual([archiving.isReady(0), archiving.command(0, 5)], [false, undefined]);
  bodies.appendedBytes = 0;
  assert.equal(archiving.isReady(0), true);
});

test("jobs that end in callers' entries are archived in groups, or a moment later", () => {
  const { state } = new Machine();
  const archiving = new Archiving(state, limits, undefined, 0);
  const end = (): boolean => {
    const isArchived = archiving.command(0, 1, true) !== undefined;
    state.jobs.pool.park(state.jobs.pool.take());
    return isArchived;
  };
  assert.deepEqual([end(), archiving.isReady(0), archiving.isReady(limits.archiveGroupMaxMs)], [false, false, true]);
  assert.equal(Array.from({ length: limits.archiveGroupJobs }, end).indexOf(true), limits.archiveGroupJobs - 2);
});
