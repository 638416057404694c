// When checkpoints are taken. A whole replica on a simulated clock and disk.

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { at, spec } from "../jobs/machine.ts";
import { WALL_START_MS } from "../sim/world.ts";
import { Alone } from "../support/alone.ts";

test("much is written soon, so that no checkpoint becomes large (M6)", async () => {
  const alone = await Alone.leading();
  const { stats } = alone.core.checkpointer;
  let jobs = 0;
  /** From one checkpoint to the next, with so many jobs between them. */
  const nextMs = async (count: number): Promise<number> => {
    for (let each = 0; each < count; each++) {
      const created = spec(at(WALL_START_MS + 86_400_000), {}, { payload: "x".repeat(100_000) });
      alone.core.replica.submit({ kind: "create", jobId: `job-${jobs++}`, spec: created }, undefined, 100, () => undefined);
    }
    const [before, sinceMs] = [stats.checkpoints, alone.world.nowMs];
    while (stats.checkpoints === before) await alone.pass(100);
    return alone.world.nowMs - sinceMs;
  };
  await nextMs(1);
  const [few, many] = [await nextMs(2), await nextMs(12)];
  assert.ok(few >= limits.checkpointMaxMs / 2 && many <= limits.checkpointMuchMs + 500, `${few} and ${many} ms`);
});

test("an entry that is applied but not yet in the own log, where an earlier leader's is, waits for its write (M1, H8d)", async () => {
  const alone = await Alone.leading();
  const { checkpointer, replica } = alone.core;
  const { stats } = checkpointer;
  const created = spec(at(WALL_START_MS + 86_400_000));
  replica.submit({ kind: "create", jobId: "job", spec: created }, undefined, 100, () => undefined);
  await alone.pass(100);
  const before = stats.checkpoints;
  // Of the entry that is applied the core knows another one than is on the disk.
  const own = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(replica.raft), "durableIndex") as PropertyDescriptor;
  Object.defineProperty(replica.raft, "durableIndex", { configurable: true, value: replica.raft.status().applied - 1 });
  const reached = checkpointer.reached().then(() => "reached", (error: Error) => error.message);
  await alone.pass(3 * limits.checkpointMaxMs);
  assert.equal(stats.checkpoints, before);
  assert.match(await reached, /the log is behind the state/);
  Object.defineProperty(replica.raft, "durableIndex", own);
  await alone.pass(3 * limits.checkpointMaxMs);
  assert.ok(stats.checkpoints > before);
});

/** How far so many times between checkpoints are from each other, with a job of so many bytes made every so often. */
async function spread(payloadBytes: number, everyMs: number, gaps: number): Promise<{ readonly least: number; readonly most: number }> {
  const alone = await Alone.leading();
  const { stats } = alone.core.checkpointer;
  const gapsMs: number[] = [];
  for (let jobs = 0, count = stats.checkpoints, sinceMs = 0; gapsMs.length < gaps; jobs++) {
    const created = spec(at(WALL_START_MS + 86_400_000), {}, payloadBytes === 0 ? {} : { payload: "x".repeat(payloadBytes) });
    alone.core.replica.submit({ kind: "create", jobId: `job-${jobs}`, spec: created }, undefined, 100, () => undefined);
    await alone.pass(everyMs);
    if (stats.checkpoints === count) continue;
    if (sinceMs > 0) gapsMs.push(alone.world.nowMs - sinceMs);
    sinceMs = alone.world.nowMs;
    count = stats.checkpoints;
  }
  return { least: Math.min(...gapsMs), most: Math.max(...gapsMs) };
}

test("the times between checkpoints differ, none is longer than the bound (M5)", async () => {
  const { least, most } = await spread(0, 100, 24);
  assert.ok(most <= limits.checkpointMaxMs + 1_000 && least >= limits.checkpointMaxMs / 2, `${least} to ${most} ms`);
  assert.ok(most - least > limits.checkpointMaxMs / 5, `all between ${least} and ${most} ms`);
});

test("they differ as well where it is the amount that decides: replicas reach the same one at the same entry (M5, M6)", async () => {
  const { least, most } = await spread(limits.checkpointMuchBytes / 10, 300, 4);
  assert.ok(least > limits.checkpointMuchMs / 2 && most < limits.checkpointMaxMs / 2, `${least} to ${most} ms`);
  assert.ok(most - least >= 600, `all between ${least} and ${most} ms`);
});

test("a node that is alone keeps nothing of its log behind a checkpoint for others (M3)", async () => {
  const alone = await Alone.leading();
  const { log, checkpointer, replica } = alone.core;
  const payloadBytes = 2_000;
  for (const jobId of ["first", "second", "third"]) {
    const created = spec(at(WALL_START_MS + 86_400_000), {}, { payload: "x".repeat(payloadBytes) });
    replica.submit({ kind: "create", jobId, spec: created }, undefined, 100, () => undefined);
    await alone.pass(2 * limits.checkpointMaxMs);
  }
  assert.ok(checkpointer.stats.checkpoints >= 3);
  // What a checkpoint has marked goes with the next write, which is still there itself.
  assert.ok(log.bytes < 2 * payloadBytes, `${log.bytes} bytes`);
});

test("a disk that refuses at once what a checkpoint writes ends the node, and nobody waits for ever (M2)", async () => {
  const alone = await Alone.leading();
  const { checkpointer, history, replica } = alone.core;
  replica.submit({ kind: "create", jobId: "job", spec: spec(at(WALL_START_MS + 86_400_000)) }, undefined, 100, () => undefined);
  await alone.pass(100);
  history.flush = () => {
    throw new Error("ENOSPC: no space left on device");
  };
  await assert.rejects(checkpointer.reached(), { code: "io", message: /can't write a checkpoint: ENOSPC/ });
  assert.match(alone.error?.message ?? "", /ENOSPC/);
  await checkpointer.idle();
});

test("H49g: large jobs that leave the database bring a checkpoint forward, although few rows change", async () => {
  const alone = await Alone.leading();
  const { checkpointer, history, replica } = alone.core;
  const payloadBytes = limits.archiveAheadBytes / 48;
  const jobIds = Array.from({ length: 48 }, (_, i) => `job-${i}`);
  const created = spec(at(WALL_START_MS + 86_400_000), {}, { payload: "x".repeat(payloadBytes) });
  for (const jobId of jobIds) {
    replica.submit({ kind: "create", jobId, spec: created }, undefined, 100, () => undefined);
    await alone.pass(20);
  }
  await Promise.all([checkpointer.reached(), alone.pass(500)]);
  const before = checkpointer.stats.checkpoints;
  for (const jobId of jobIds) replica.submit({ kind: "cancel", jobId, cancelRunning: false }, undefined, 100, () => undefined);
  await alone.pass(500);
  assert.equal(replica.state.endedJobs, jobIds.length);
  assert.ok(checkpointer.stats.checkpoints > before);
  assert.ok(history.bodies.appendedBytes < limits.archiveAheadBytes, "archiving can go on");
});
