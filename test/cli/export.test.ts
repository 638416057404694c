// What `pawl job export` says about the work that its file leaves behind.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fakeServer, ranWith } from "./helpers.ts";

const hourly = { job_id: "hourly", status: "scheduled", schedule: { every: "PT1H" }, start_time: "2027-01-01T00:00:00Z" };
const oneOff = (status: string, more = {}): object => ({ job_id: status, status, schedule: null, start_time: null, ...more });

test("an export counts what it leaves behind, on standard error", async (t) => {
  const jobs = [
    hourly,
    oneOff("queued", { detail: "sleeping" }),
    oneOff("queued", { start_time: hourly.start_time }),
    ...["queued", "scheduled", "paused", "running", "completed", "failed", "cancelled"].map((status) => oneOff(status)),
  ];
  const { env } = await fakeServer(t, {
    "GET /api/v1/jobs": () => ({ body: jobs }),
    "GET /api/v1/dead-letters/errors": () => ({ body: { matching: 1 } }),
  });
  const { code, stdout, stderr } = await ranWith(["job", "export"], { env });
  assert.deepEqual([code, stdout.trim().split("\n").length], [0, 4]);
  for (const count of ["3 one-off jobs that have begun", "parents of 3 one-off jobs", "2 finished jobs", "1 dead letter\n"])
    assert.ok(stderr.includes(count), `${count} in ${stderr}`);
});

test("an export of plain schedules says nothing, even if the dead letters can't be read", async (t) => {
  const jobs = [hourly, { ...hourly, status: "running" }, { ...hourly, status: "cancelled" }];
  const { env } = await fakeServer(t, { "GET /api/v1/jobs": () => ({ body: jobs }) });
  const { code, stderr } = await ranWith(["job", "export"], { env });
  assert.deepEqual([code, stderr], [0, ""]);
});
