// Tests the replicated job limit: raising it, replicas with too little capacity, and job numbers beyond 24 bits.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Bulk, BulkWriter } from "../../src/jobs/bulk.ts";
import type { Reply } from "../../src/jobs/reply.ts";
import { NumberPool } from "../../src/jobs/tables/numberpool.ts";
import { limits } from "../../src/limits.ts";
import { HOUR, Machine, NOON, at, hourly, spec } from "./machine.ts";
import { wording } from "../../src/jobs/refusals.ts";

/** A replica of a cluster that starts with a limit of two jobs. */
function replica(jobRoom: number): Machine {
  const machine = new Machine({ jobsMax: 2, liveMax: 4, jobRoom });
  machine.entry([{ kind: "raiseVersion", to: 3 }]);
  return machine;
}

function formatReply(reply: Reply): string {
  return reply.kind === "refused" ? `${reply.code}: ${wording(reply)}` : reply.kind;
}

const grow = (machine: Machine, jobs: number): string => formatReply(machine.one({ kind: "grow", key: undefined, jobs }));
const create = (machine: Machine, jobId: string): string => formatReply(machine.create(jobId, spec(hourly), NOON + HOUR));

test("H2c: the cluster's job limit applies, whatever a replica's own capacity", () => {
  const hashes = [3, 50].map((room) => {
    const machine = replica(room);
    const next = "delete some, or raise the limit with `pawl cluster grow`";
    const full = (max: number): string => `capacity: all ${max} jobs are in use; ${next}`;
    assert.deepEqual(
      ["a", "b", "c"].map((id) => create(machine, id)),
      ["done", "done", full(2)],
    );
    assert.equal(grow(machine, 3), "done");
    assert.deepEqual(
      ["c", "d"].map((id) => create(machine, id)),
      ["done", full(3)],
    );
    machine.clockMs = NOON + HOUR;
    machine.fire("c", NOON + 2 * HOUR, machine.up("n1"));
    return machine.state.hash();
  });
  assert.deepEqual(hashes[0], hashes[1]);
});

test("H2c: the limit applies to batches too", () => {
  const machine = replica(50);
  const writer = new BulkWriter();
  for (const id of ["a", "b", "c"]) writer.add(id, spec(at(NOON + HOUR)));
  const batch = writer.take();
  const bulk = new Bulk(batch);
  for (let i = 0; i < bulk.count; i++) bulk.setDueMs(i, NOON + HOUR);
  const reply = machine.one({ kind: "createMany", key: undefined, batch });
  assert.deepEqual(reply.kind === "done" && reply.refused?.map(({ at: place, code }) => [place, code]), [[2, "capacity"]]);
});

test("the limit never goes down, and asking for it again changes nothing", () => {
  const machine = replica(50);
  assert.deepEqual(
    [10, 10, 9].map((jobs) => grow(machine, jobs)),
    ["done", "done", "conflict: the cluster already holds up to 10 jobs, and can't shrink"],
  );
  assert.equal(machine.state.jobsMax, 10);
});

test("the limit survives a restart", () => {
  const machine = replica(50);
  grow(machine, 3);
  for (const id of ["a", "b"]) create(machine, id);
  const again = machine.restarted();
  assert.deepEqual(
    ["c", "d"].map((id) => create(again, id).split(":")[0]),
    ["done", "capacity"],
  );
});

test("H2c: a replica with too little capacity stops at the entry or checkpoint, and names the setting", () => {
  const refusal = { code: "config", message: /grown to 4 jobs, but this node has room for 3\. Set storage\.job_capacity to at least 4/ };
  assert.throws(() => grow(replica(3), 4), refusal);
  const grown = replica(4);
  grow(grown, 4);
  assert.throws(() => replica(3).state.restoreScalars(grown.state.encodeScalars(), 2), refusal);
});

test("jobs with the highest numbers are found, fired, recorded and cancelled", (t) => {
  const machine = replica(limits.jobsGrownMax);
  grow(machine, limits.jobsGrownMax);
  const { state, wheel } = machine;
  const numbers = [2 ** 24, 2 ** 26 + 1, limits.jobsGrownMax];
  // Mock the pool to get high job numbers, because allocating a hundred million lower numbers first would be slow.
  const left = [...numbers];
  t.mock.method(state.jobs.pool, "take", () => {
    const job = left.shift() as number;
    state.jobs.pool.add(job);
    return job;
  });
  const ids = numbers.map((job) => `job-${job}`);
  for (const id of ids) create(machine, id);
  assert.deepEqual(
    ids.map((id) => machine.job(id)),
    numbers,
  );
  const session = machine.up("n1");
  machine.clockMs = NOON + HOUR;
  while (wheel.advance(machine.clockMs));
  assert.deepEqual(
    numbers.map((job) => [wheel.isDue(job), state.liveOfItem(job)]),
    numbers.map(() => [true, 0]),
  );
  for (const id of ids) {
    machine.fire(id, NOON + 2 * HOUR, session);
    machine.result(machine.only(id), "completed");
    machine.one({ kind: "cancel", key: undefined, ref: machine.ref(id), jobId: id, cancelRunning: false });
  }
  assert.deepEqual(
    machine.history.map(({ job, how }) => [job, how]),
    numbers.map((job) => [job, "completed"]),
  );
  assert.deepEqual([wheel.count, state.jobs.pool.count], [0, 0]);
});

test("H2a: a number freed far below the highest is the next one given", () => {
  const pool = new NumberPool(100_000);
  for (let taken = 0; taken < 70_000; taken++) pool.take();
  for (const number of [40_000, 7]) pool.free(number);
  assert.deepEqual([pool.take(), pool.take(), pool.take()], [7, 40_000, 70_001]);
});
