// Tests the `jobs` callback of `simulate`: what the clock shows inside the callback, and that the callback can't hang a test.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { simulate } from "../../src/testing/index.ts";

const hour = { from: "2026-03-02T00:00:00Z", for: "PT1H" } as const;

test("ten minutes later is ten minutes after the start", async () => {
  let nowMs = 0;
  const ranAtMs: number[] = [];
  await simulate({
    ...hour,
    setTime: (atMs) => (nowMs = atMs),
    handlers: { work: () => void ranAtMs.push(nowMs) },
    jobs: (client) => client.jobs.submit({ job_type: "work", schedule_time: new Date(nowMs + 600_000) }),
  });
  assert.deepEqual(ranAtMs, [Date.parse("2026-03-02T00:10:00Z")]);
});

test("waiting for a run in `jobs` is an error", async () => {
  const polling = async (client: Client): Promise<void> => {
    await client.jobs.submit({ job_id: "a", job_type: "noop", schedule_time: hour.from });
    for (let status = ""; status !== "completed";) ({ status } = await client.jobs.get("a"));
  };
  for (const jobs of [polling, () => new Promise(() => undefined)]) {
    await assert.rejects(simulate({ ...hour, jobs, patience: "PT0.05S" }), /the function `jobs` didn't finish.*can't wait for one/);
  }
});

test("a job that is submitted without a time runs now, but a definition needs one", async () => {
  const due: number[] = [];
  await simulate({
    ...hour,
    handlers: { work: ({ scheduledAtMs }) => void due.push(scheduledAtMs) },
    jobs: (client) => client.jobs.submit({ job_type: "work" }),
  });
  assert.deepEqual(due, [Date.parse(hour.from)]);
  await assert.rejects(simulate({ ...hour, jobs: [{ job_type: "noop" }] }), /a job needs schedule_time/);
});
