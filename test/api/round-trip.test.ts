// A job returned by the API can be submitted again to create the same job. Its status fields are ignored.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../support/fc.ts";
import { newFollowers, newJobs } from "../support/newjobs.ts";
import { job } from "../../src/api/answers.ts";
import { newJob } from "../../src/api/schemas.ts";
import { stateFields } from "../../src/protocol/definition.ts";
import { createClient, type NewJob } from "../../src/client/index.ts";
import { embeddedTransport } from "../../src/api/embedded.ts";
import type { Api } from "../../src/api/server.ts";
import { limits } from "../../src/limits.ts";
import { good } from "./badjobs.ts";
import { TOKEN, ask, face } from "./harness.ts";

async function getJob(api: Api, id = "a"): Promise<Record<string, unknown>> {
  return (await ask(api, "GET", `/api/v1/jobs/${id}`)).json();
}

async function submit(api: Api, body: unknown): Promise<unknown> {
  const response = await ask(api, "POST", "/api/v1/jobs", body);
  assert.equal(response.statusCode, 201, response.body);
  return getJob(api);
}

test("resubmitting a GET response creates the same job, alone or in a batch", async () => {
  const { api, backend } = await face();
  await fc.assert(
    fc.property(fc.oneof(newJobs, newFollowers), async (definition) => {
      backend.jobs.clear();
      const response = await submit(api, { ...definition, job_id: "a" });
      backend.jobs.clear();
      assert.deepEqual(await submit(api, response), response);
      backend.jobs.clear();
      const results = await ask(api, "POST", "/api/v1/jobs/batch", JSON.stringify(response), { "content-type": "application/x-ndjson" });
      assert.deepEqual(await getJob(api), response, results.body);
    }),
  );
});

test("every response field is either definition or status", () => {
  const defining = new Set(Object.keys(newJob.properties));
  assert.deepEqual(
    Object.keys(job.properties)
      .filter((name) => !defining.has(name))
      .sort(),
    stateFields.filter((name) => name !== "traceparent").sort(),
  );
});

test("status fields are accepted only in a full response, and not if the job would rerun", async () => {
  const { api, backend } = await face();
  const response = { ...((await submit(api, good)) as object), job_id: "b" };
  const cases: readonly (readonly [object, number, string])[] = [
    [{ ...good, status: "scheduled" }, 400, "status"],
    [{ ...good, revision: 1 }, 400, "revision"],
    [{ ...response, prioritty: "low" }, 400, "prioritty"],
    [{ ...response, status: "completed" }, 422, "status"],
    [{ ...response, status: "running" }, 422, "status"],
  ];
  for (const [body, status, field] of cases) {
    const refused = await ask(api, "POST", "/api/v1/jobs", body);
    assert.deepEqual([refused.statusCode, refused.json().field], [status, field], refused.body);
    assert.equal(refused.json().errors, undefined, "nothing is said of fields that are no mistake");
  }
  assert.equal(backend.changes.length, 1);
});

test("a batch dry run changes nothing, and reports what would be rejected", async () => {
  const { api, backend } = await face();
  const lines = [JSON.stringify(good), "{", JSON.stringify({ ...good, job_type: "cobol" })].join("\n");
  const response = await ask(api, "POST", "/api/v1/jobs/batch?dry_run=true", lines, { "content-type": "application/x-ndjson" });
  const results = response.body
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  assert.deepEqual(
    results.slice(0, 2).map(({ line, error }) => [line, error.code]),
    [
      [2, "invalid"],
      [3, "unprocessable"],
    ],
  );
  assert.deepEqual(results.at(-1), { done: true, cursor: "3", submitted: 0, refused: 2 });
  assert.equal(backend.changes.length, 0);
});

test("jobs are listed with their payloads on request, and exported as they were defined", async () => {
  const { api, backend } = await face();
  const client = createClient({ server: "http://embedded", token: TOKEN, transport: embeddedTransport(api) });
  const count = limits.payloadPageMax + 1;
  await client.jobs.submit({ job_id: "third", job_type: "noop", depends_on: [{ job_id: "second" }, { job_id: "j0" }] });
  await client.jobs.submit({ job_id: "second", job_type: "noop", depends_on: [{ job_id: "j0" }] });
  for (let at = 0; at < count; at++) await client.jobs.submit({ ...good, job_id: `j${at}`, payload: { at }, paused: at === 3 });
  const [view] = backend.jobs.values();
  assert.ok(view);
  backend.jobs.set("ended", { ...view, jobId: "ended", status: "completed" });
  const page = (await ask(api, "GET", "/api/v1/jobs?payload=true&limit=1000")).json();
  assert.deepEqual([page.length, page[9].payload], [limits.payloadPageMax, { at: 7 }]);
  assert.equal("payload" in (await ask(api, "GET", "/api/v1/jobs")).json()[0], false);
  const exported: NewJob[] = [];
  for await (const each of client.jobs.export()) exported.push(each);
  assert.deepEqual(
    exported.splice(count).map(({ job_id: id }) => id),
    ["second", "third"],
    "each can be made when its line comes",
  );
  const { job_id, schedule_time, payload, paused } = exported[3] ?? {};
  assert.deepEqual([job_id, schedule_time, payload, paused], ["j3", "2026-12-01T00:00:00.000Z", { at: 3 }, true]);
  assert.deepEqual(
    Object.keys(exported[3] ?? {}).filter((name) => !(name in newJob.properties)),
    [],
  );
});
