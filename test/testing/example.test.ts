// Tests a chain of jobs.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NewJob } from "pawl/client";
import { simulate } from "pawl/testing";

const jobs: NewJob[] = [
  { job_id: "report", job_type: "report", schedule: { cron: "30 2 * * *", timezone: "Europe/Berlin" } },
  { job_id: "send", job_type: "send", depends_on: [{ job_id: "report" }] },
  { job_id: "apologize", job_type: "send", depends_on: [{ job_id: "report", on: "failure" }] },
];
const handlers = { report: async () => ({ rows: 12 }), send: async () => undefined };

test("the report is sent by 06:00 despite two failures and DST", async () => {
  const sim = await simulate({
    jobs,
    handlers,
    from: "2026-10-24T00:00:00Z",
    for: "P3D",
    takes: { report: "PT40M" },
    failures: [{ job: "report", times: 2 }],
  });
  assert.equal(sim.ran("send").length, 3, String(sim));
  for (const { end_time: sentAt } of sim.ran("send")) assert.ok(String(sentAt).slice(11) < "06:00", String(sim));
});

test("the third failure sends an apology", async () => {
  const failures = [{ job: "report", times: 3 }];
  const sim = await simulate({ jobs, handlers, from: "2026-10-24T00:00:00Z", for: "PT12H", failures });
  assert.equal(sim.ran("apologize").length, 1, String(sim));
});
