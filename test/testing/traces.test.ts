// A job's `traceparent`: where it arrives, and which comparisons ignore it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { jobFields } from "../../src/api/apply/desired-state.ts";
import { linesWithoutTraces } from "../../src/api/job-input/traces.ts";
import { jobSpecOf } from "../../src/api/parse.ts";
import { definitionOf } from "../../src/protocol/definition.ts";
import type { Client } from "../../src/client/index.ts";
import { simulate } from "../../src/testing/index.ts";
import type { HandlerContext } from "../../src/worker/plugin.ts";

const traceOf = (digit: string): string => `00-${digit.repeat(32)}-${digit.repeat(16)}-01`;
const traceparent = traceOf("a");
const job = { job_id: "j", job_type: "mail", schedule_time: "2027-01-01T00:00:05Z" };

async function contextsAfter(jobs: (client: Client) => Promise<void>): Promise<HandlerContext[]> {
  const seen: HandlerContext[] = [];
  await simulate({ from: "2027-01-01T00:00:00Z", for: "PT1M", jobs, handlers: { mail: (context) => void seen.push(context) } });
  return seen;
}

test("a handler gets its job's type, namespace, labels, inputs and trace", async () => {
  const about = { namespace: "shop", labels: { team: "a" }, inputs: { month: "1" }, traceparent };
  const [first, second] = await contextsAfter(async ({ jobs }) => {
    await jobs.submit({ ...job, ...about });
    await jobs.update("j", { description: "keeps the trace" });
    await jobs.submit({ job_type: "mail", depends_on: [{ job_id: "j", on: "success" }], traceparent: traceOf("b") });
  });
  assert.partialDeepStrictEqual(first, { jobType: "mail", ...about });
  assert.deepEqual([second?.namespace, second?.labels, second?.inputs, second?.traceparent], ["default", {}, {}, traceOf("b")]);
});

test("a malformed trace is refused, and neither an export nor a recurring job has one", async () => {
  await contextsAfter(async ({ jobs }) => {
    for (const wrong of [traceOf("0"), traceOf("A"), `${traceparent}\n`, `ff${traceparent.slice(2)}`]) {
      await assert.rejects(jobs.submit({ ...job, traceparent: wrong }), { field: "traceparent" });
    }
    await jobs.submit({ ...job, traceparent });
    const shown = await jobs.get("j");
    assert.deepEqual([shown.traceparent, definitionOf(shown)?.traceparent], [traceparent, undefined]);
    const schedule = { cron: "0 8 * * *" };
    await jobs.update("j", { schedule });
    await jobs.submit({ job_id: "daily", job_type: "mail", schedule, traceparent });
    for (const id of ["j", "daily"]) assert.equal((await jobs.get(id)).traceparent, undefined);
  });
});

test("a repeat with another trace, or none, gets the first response", async () => {
  const seen = await contextsAfter(async ({ jobs, request }) => {
    for (const trace of [{ traceparent }, { traceparent: traceOf("b") }, {}]) {
      await jobs.submit({ ...job, ...trace }, { idempotencyKey: "single" });
      const lines = Buffer.from(JSON.stringify({ ...job, job_id: "line", ...trace }));
      const { text } = await request({ method: "POST", path: "/api/v1/jobs/batch", lines, change: true, idempotencyKey: "batch" });
      assert.match(text, /"submitted":1/);
    }
  });
  assert.deepEqual(
    seen.map((context) => context.traceparent),
    [traceparent, traceparent],
  );
});

test("only the job's own trace is left out of a batch's hash", () => {
  const field = `"traceparent": "${traceparent}"`;
  const rest = String.raw`"description": "ü\"{", "payload": {"a": "}", ${field}}`;
  const lines = ['{{"broken', `{${field}, ${rest}}`, `{${rest}, ${field}}`].join("\n");
  assert.equal(linesWithoutTraces(Buffer.from(lines)).toString(), `{{"broken\n{${rest}}\n{${rest}}`);
});

test("a trace is no difference to `pawl apply`", () => {
  const known = { jobTypes: () => ["mail"], validatePayload: () => undefined };
  const spec = jobSpecOf({ ...job, traceparent }, known, 0);
  assert.deepEqual(jobFields(spec), jobFields(jobSpecOf(job, known, 0)));
});

test("replace takes the newest trace, but a trace alone changes no recurring or dependent job", async () => {
  const seen = await contextsAfter(async ({ jobs }) => {
    const daily = { job_id: "daily", job_type: "noop", schedule: { cron: "0 8 * * *" } };
    const after = { job_id: "after", job_type: "noop", depends_on: [{ job_id: "daily", on: "success" as const }] };
    for (const each of [job, daily, after]) {
      await jobs.submit({ ...each, traceparent });
      const { status } = await jobs.upsert({ ...each, traceparent: traceOf("b") }, { if_exists: "replace" });
      assert.equal(status, each === job ? "replaced" : "unchanged");
    }
  });
  assert.equal(seen[0]?.traceparent, traceOf("b"));
});
