// Counts what an enqueued job waits for, in place of timing it (H29).

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import type { Change } from "../../src/jobs/views.ts";
import { at, plainClass, spec } from "../jobs/machine.ts";
import { batchOf } from "../jobs/upsertplay.ts";
import { seeds } from "../support/seeds.ts";
import { WORK_TYPE } from "./progress-worker.ts";
import { SickCluster } from "./progress.ts";

const JOBS = 500;
const retry = { ...plainClass.retry, maxAttempts: 5, initialMs: 10 } as const;

function enqueue({ simulation }: SickCluster, number: number, then: () => void = () => undefined): void {
  const needs = { hasPayload: true, jobType: WORK_TYPE, placement: { tags: [WORK_TYPE], mode: "any" }, retry } as const;
  const change = batchOf({ ifExists: "keep" }, [
    `job-${number}`,
    spec(at(Math.floor(simulation.world.wallMs) - 5), needs, { payload: {} }),
  ]);
  simulation.leader()?.assembled?.replica.submit(change as Change, undefined, 300, (outcome) => {
    assert.ok(!(outcome instanceof PawlError));
    then();
  });
}

test("a lone caller's job costs at most 1.1 entries", async () => {
  for (const seed of seeds(1)) {
    const cluster = new SickCluster(seed);
    const { world, judge } = cluster.simulation;
    await cluster.begin();
    for (const worker of cluster.workers) worker.takesMs = 0;
    const { appliedIndex } = judge.reference.state;
    const next = (number: number): void => void (number < JOBS && world.at(1, () => enqueue(cluster, number, () => next(number + 1))));
    next(0);
    for (let left = 100; left > 0 && cluster.attempts.size < JOBS; left--) await cluster.simulation.until(world.nowMs + 100);
    const entries = judge.reference.state.appliedIndex - appliedIndex;
    assert.ok(cluster.attempts.size === JOBS && entries <= 1.1 * JOBS, `PAWL_SEED=${seed}: ${entries} entries`);
  }
});

// A single play can fall short, because no job does so while a due run can't start.
test("with 100 workers and retries, 99 % of first attempts start in their job's own entry, in the median of five plays", async () => {
  const counts: number[] = [];
  for (const seed of [1, 2, 3, 4, 5]) {
    const cluster = new SickCluster(seed);
    const { world, judge } = cluster.simulation;
    await cluster.begin(100);
    const { state } = judge.reference;
    const { watcher } = state;
    let inOwnEntry = 0;
    const count = (slot: number): number => (inOwnEntry += Number(state.jobs.createdDue.includes(state.live.job[slot] as number)));
    state.watcher = { ...watcher, started: (slot, session) => [watcher.started(slot, session), count(slot)] };
    for (let number = 0; number < JOBS; number++) {
      for (const worker of cluster.workers) worker.isBroken = world.chance(0.3);
      enqueue(cluster, number);
      await cluster.simulation.until(world.nowMs + world.between(0, 20));
    }
    await cluster.simulation.until(world.nowMs + 100);
    const retried = [...cluster.attempts.values()].filter((attempts) => attempts > 1).length;
    assert.ok(retried > JOBS / 10, `seed ${seed}: only ${retried} were retried`);
    counts.push(inOwnEntry);
  }
  assert.ok(counts.filter((count) => count >= 0.99 * JOBS).length >= 3, `in their own entry: ${counts.join(", ")}`);
});
