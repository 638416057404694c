// Options that did nothing are refused, but stored jobs can still have them, and the programs of 0.8.0 send two by themselves.

import assert from "node:assert/strict";
import { test } from "node:test";
import { definitionOf } from "../../src/protocol/definition.ts";
import { good } from "./badjobs.ts";
import { ask, face } from "./harness.ts";

test("a removed option is refused by name", async () => {
  const { api, backend } = await face();
  const calls = [
    ["POST", "/jobs", { ...good, large_values: true }],
    ["PUT", "/jobs/a", { large_values: false }],
    ["POST", "/dead-letters/a/redrive", { large_values: true }],
    ["POST", "/operations", { action: "redrive", select: { queue: "a" }, large_values: true }],
  ] as const;
  for (const [method, path, body] of calls) {
    const response = await ask(api, method, `/api/v1${path}`, body);
    assert.deepEqual([response.statusCode, response.json().field], [422, "large_values"], response.body);
    assert.match(response.json().detail, /no longer exists.*remove it/);
  }
  assert.deepEqual(backend.changes, []);
});

test("a stored job hides large_values, and what 0.8.0 showed or exported of it can be sent back", async () => {
  const { api, backend } = await face();
  await ask(api, "POST", "/api/v1/jobs", { ...good, job_id: "a" });
  const stored = backend.jobs.get("a") ?? assert.fail();
  backend.jobs.set("a", { ...stored, spec: { ...stored.spec, class: { ...stored.spec.class, hasLargeValues: true } } });
  const shown: Record<string, unknown> = (await ask(api, "GET", "/api/v1/jobs/a")).json();
  assert.deepEqual([shown["job_id"], "large_values" in shown], ["a", false]);
  const responses = [
    await ask(api, "PUT", "/api/v1/jobs/a", { ...shown, large_values: true }),
    await ask(api, "POST", "/api/v1/jobs", { ...shown, large_values: true, job_id: "b" }),
    await ask(api, "POST", "/api/v1/jobs", { ...definitionOf(shown), large_values: true, job_id: "c" }),
  ];
  assert.deepEqual(
    responses.map(({ statusCode }) => statusCode),
    [200, 201, 201],
  );
  assert.equal(backend.jobs.get("c")?.spec.class.hasLargeValues, undefined);
});

test("what 0.8.0's import and bulk cancel send by themselves is accepted, but isn't in the OpenAPI document", async () => {
  const { api } = await face();
  await ask(api, "POST", "/api/v1/jobs", { ...good, job_id: "a", lost_if_evicted: true });
  assert.equal((await ask(api, "GET", "/api/v1/jobs/a")).json().lost_if_evicted, true);
  const cancel = await ask(api, "POST", "/api/v1/operations", { action: "cancel", select: { job_type: "http", alerts: false } });
  assert.deepEqual([cancel.statusCode, cancel.json().select], [202, { job_type: "http" }]);
  const { body } = await ask(api, "GET", "/api/v1/openapi.json");
  assert.match(body, /"give_up_on_timeout"/);
  assert.doesNotMatch(body, /large_values|lost_if_evicted|overrun_types|"deprecated"/);
});
