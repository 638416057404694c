// Tests that a validation error lists every invalid field, and suggests the right name for a misspelt field. All routes must do this in the
// same way.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Value } from "typebox/value";
import fc from "../support/fc.ts";
import { mismatches } from "../../src/api/http/schema-errors.ts";
import { jobChange, jobsQuery, newJob, newMember, preview } from "../../src/api/schemas.ts";
import { limits } from "../../src/limits.ts";
import { nearest } from "../../src/base/didyoumean.ts";
import { ask, face } from "./harness.ts";

// oxfmt-ignore
const misspelt = {
  jobId: "a", job_typ: "noop", sceduletime: "2026-12-01T00:00:00Z", prioritty: "high", paylod: 1, descripton: "x", label: {}, retries: 3,
  timeuot: "PT1S", url: "http://127.0.0.1/", cron: "* * * * *", tz: "UTC", "over-lap": "skip", xyzzy: 1,
};
const expected = [
  "job_type: is required",
  "jobId: unknown field; did you mean job_id?",
  "job_typ: unknown field; did you mean job_type?",
  "sceduletime: unknown field; did you mean schedule_time?",
  "prioritty: unknown field; did you mean priority?",
  "paylod: unknown field; did you mean payload?",
  "descripton: unknown field; did you mean description?",
  "label: unknown field; did you mean labels?",
  "retries: unknown field; did you mean retry.max_attempts?",
  "timeuot: unknown field; did you mean timeout?",
  "url: unknown field; did you mean payload.url?",
  "cron: unknown field; did you mean schedule.cron?",
  "tz: unknown field; did you mean schedule.timezone?",
  "over-lap: unknown field; did you mean overlap?",
  "xyzzy: unknown field",
];

test("every route lists all misspelt job fields, with suggestions", async () => {
  const { api, backend } = await face();
  const posted = (await ask(api, "POST", "/api/v1/jobs", misspelt)).json();
  assert.deepEqual(
    posted.errors.map(({ detail }: { detail: string }) => detail),
    expected,
  );
  assert.equal(posted.detail, expected.join("; "));
  const put = (await ask(api, "PUT", "/api/v1/jobs/a", misspelt)).json();
  assert.equal(put.detail, expected.slice(1).join("; "), "nothing is required of a change");
  const line = await ask(api, "POST", "/api/v1/jobs/batch", `${JSON.stringify(misspelt)}\n`, { "content-type": "application/x-ndjson" });
  assert.equal(JSON.parse(line.body.split("\n")[0] ?? "").error.message, expected.join("; "));
  assert.equal(backend.changes.length, 0);
});

test("errors show the expected and the actual value", () => {
  const body = {
    job_type: "noop",
    job_id: "a b",
    priority: "hihg",
    schedule: "0 9 * * *",
    timeout: 30,
    paused: "yes",
    namespace: "A",
    retry: { max_attempts: 0, jitter: "x" },
    placement: { tags: ["", 5], mode: null },
    labels: { "a b": "x", c: [] },
    description: "x".repeat(1025),
  };
  assert.deepEqual(
    mismatches(newJob, body, "the body").map(({ detail }) => detail),
    [
      'job_id: expected 1 to 128 letters, digits, . _ : or - (hash any other text), got "a b"',
      'priority: must be one of high, medium, low, not "hihg"; did you mean high?',
      'schedule: expected an object like {"cron": ...}, got "0 9 * * *"',
      "timeout: expected a string (a duration like 30s, 1h30m or PT30S), got 30",
      'paused: expected true or false, got "yes"',
      'namespace: expected 1 to 63 lowercase letters, digits or inner hyphens, got "A"',
      "retry.max_attempts: expected 1 to 1000, got 0",
      'retry.jitter: expected a number, got "x"',
      "placement.tags.0: is empty",
      "placement.tags.1: expected a string, got 5",
      "placement.mode: must be one of any, all, not null",
      "labels.a b: is not a valid name; use 1 to 63 letters, digits, . _ / or -",
      "labels.c: expected a string, got a list",
      "description: has 1025 characters; the limit is 1024",
    ],
  );
  const detail = 'the line: expected an object like {"job_id": ...}, got a list';
  assert.deepEqual(mismatches(newJob, [], "the line"), [{ field: "", detail }]);
});

test("a body with thousands of wrong fields gets a capped list of errors", async () => {
  const { api } = await face();
  const body = Object.fromEntries(Array.from({ length: 9_000 }, (_, at) => [`prioritty${at}`, 1]));
  const problem = (await ask(api, "POST", "/api/v1/jobs", body)).json();
  assert.equal(problem.errors.length, limits.fieldErrorsShown);
  assert.match(problem.detail, /; and more$/);
});

test("exactly the invalid values get a specific error", async () => {
  const name = fc.constantFrom(
    "job_type",
    "job_id",
    "schedule",
    "retry",
    "labels",
    "placement",
    "tags",
    "max_attempts",
    "cron",
    "schedules",
    "limit",
    "id",
    "x",
  );
  const word = fc.constantFrom("noop", "high", "any", "PT1S", "", "a b", null, true);
  const leaf = fc.oneof(word, fc.integer({ min: -1, max: 2_000 }), fc.string());
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { depthSize: "small" },
      leaf,
      fc.array(tie("value"), { maxLength: 3 }),
      fc.dictionary(name, tie("value"), { maxKeys: 4 }),
    ),
  }));
  for (const schema of [newJob, jobChange, preview, newMember, jobsQuery]) {
    await fc.assert(
      fc.property(value, (each) => {
        const [first] = mismatches(schema, each, "it");
        assert.equal(first?.detail.includes("openapi.json"), Value.Check(schema, each), first?.detail);
      }),
      { numRuns: 300 },
    );
  }
});

test("suggests the nearest name", () => {
  const names = ["job_id", "job_type", "every", "at"];
  const inputs = ["JOBID", "jobtpye", "evry", "ta", "x", "evening", "y".repeat(5_000)];
  assert.deepEqual(
    inputs.map((name) => nearest(name, names)),
    ["job_id", "job_type", "every", undefined, undefined, undefined, undefined],
  );
});
