// Tests which jobs can have `wait_for_target`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { jobPatchOf, jobSpecOf } from "../../src/api/parse.ts";
import { DAY_MS } from "../../src/base/duration.ts";
import { patched } from "../../src/definition/spec.ts";
import { classText } from "../../src/definition/stored.ts";
import { NOON } from "../jobs/machine.ts";

const known = { jobTypes: () => ["http", "noop"], validatePayload: () => undefined };
const body = { job_type: "http", schedule_time: "2027-01-01T00:00:00Z", payload: { url: "http://a.test" }, wait_for_target: "P7D" };
const spec = jobSpecOf(body, known, NOON);

test("only an HTTP job can wait for its target, and it stops doing so when it gets another type", () => {
  assert.equal(spec.class.targetWaitMs, 7 * DAY_MS);
  assert.throws(() => jobSpecOf({ ...body, job_type: "noop" }, known, NOON), /only for http jobs/);
  const other = patched(spec, jobPatchOf({ job_type: "noop" }, known, NOON, "job", spec));
  assert.doesNotMatch(classText(other.class), /targetWaitMs/);
  assert.throws(() => jobPatchOf({ wait_for_target: "P1D" }, known, NOON, "job", other), /only for http jobs/);
});
