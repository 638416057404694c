// Tests the requests that the rollback route rejects without writing to the log.

import assert from "node:assert/strict";
import { test } from "node:test";
import { specBytes, specText } from "../../src/definition/stored.ts";
import { undoOf, type ChangeHistory } from "../../src/jobs/past.ts";
import type { JobView } from "../../src/jobs/views.ts";
import { ask, face, NOW_MS } from "./harness.ts";

test("a rollback is refused if the job has changed since, or if it would run a one-shot at once", async () => {
  const { api, backend } = await face();
  await ask(api, "POST", "/api/v1/jobs", { job_id: "a", job_type: "noop", schedule_time: "2030-01-01T00:00:00Z" });
  const job = backend.jobs.get("a") as JobView;
  const undo = undoOf(specBytes({ ...job.spec, schedule: { kind: "at", atMs: NOW_MS - 1 } }), specBytes(job.spec));
  const past: ChangeHistory = { sinceMs: 0, turns: [{ atMs: NOW_MS, did: "reschedule", revision: 2, undo }], oldest: { revision: 1 } };
  backend.jobs.set("a", { ...job, revision: 2, past: JSON.stringify(past), storedSpec: specText(job.spec) });
  const back = (to: number, from: number) => ask(api, "POST", "/api/v1/jobs/a/rollback", { to }, { "if-match": `"${from}"` });
  assert.equal((await back(2, 1)).statusCode, 412);
  assert.match((await back(1, 2)).body, /the time of revision 1 has passed/);
  assert.equal((await back(2, 2)).statusCode, 200);
});
