// "Run now" asks first if the new run would overlap another.

import assert from "node:assert/strict";
import { test } from "node:test";
import { jobSpecOf } from "../../src/api/parse.ts";
import { presentListedJob } from "../../src/api/present.ts";
import { overlapText } from "../../src/descriptions/consequences.ts";
import type { ListedJob } from "../../src/dashboard/app/types.ts";
import { FakeBackend } from "../api/fakebackend.ts";

function questionFor(runningCount: number, settings: object = {}): string | undefined {
  const spec = jobSpecOf({ job_type: "noop", schedule: { cron: "0 * * * *" }, ...settings }, new FakeBackend(), 0);
  const job = presentListedJob({ jobId: "report", uid: 1, createdAtMs: 0, spec, status: "scheduled", revision: 1, runningCount });
  return overlapText(job as ListedJob);
}

test("Run now asks only if the new run can start beside another of a job that skips overlapping runs", () => {
  assert.match(questionFor(1) ?? "", /can run beside it/);
  assert.equal(questionFor(0), undefined);
  for (const settings of [{ max_concurrent: 1 }, { concurrency_key: "k" }, { overlap: "queue" }, { overlap: "allow" }]) {
    assert.equal(questionFor(1, settings), undefined);
  }
});
