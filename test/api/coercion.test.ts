// Unambiguous input is accepted in any spelling. Ambiguous input is rejected with an error that shows the correct form.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ask, face } from "./harness.ts";

test("enum values ignore case, and optional fields accept null", async () => {
  const { api } = await face();
  const body = {
    job_id: "a",
    job_type: "noop",
    priority: "HIGH",
    overlap: " Allow ",
    delivery: "At-Least-Once",
    description: null,
    labels: null,
    retry: { backoff: "Fixed", max_delay: null },
    schedule_time: null,
    schedule: { cron: "0 9 * * *", timezone: null, dst: { gap: "SKIP" } },
    payload: { kept: null },
  };
  assert.equal((await ask(api, "POST", "/api/v1/jobs", body)).statusCode, 201);
  const { priority, overlap, delivery, retry, schedule, payload } = (await ask(api, "GET", "/api/v1/jobs/a")).json();
  assert.deepEqual([priority, overlap, delivery, retry.backoff, payload], ["high", "allow", "at_least_once", "fixed", { kept: null }]);
  assert.deepEqual(schedule, { cron: "0 9 * * *", timezone: "UTC", dst: { gap: "skip", overlap: "first" } });
  assert.equal((await ask(api, "PUT", "/api/v1/jobs/a", { priority: "LOW" })).statusCode, 200);
  assert.equal((await ask(api, "GET", "/api/v1/jobs/a")).json().priority, "low");
});

test("unknown enum values and null required fields are rejected", async () => {
  const { api } = await face();
  const refused = async (body: object): Promise<unknown> => {
    const response = await ask(api, "POST", "/api/v1/jobs", { schedule_time: "2026-12-01T09:00Z", ...body });
    return [response.statusCode, response.json().field];
  };
  assert.deepEqual(await refused({ job_type: "noop", priority: "HIGHEST" }), [400, "priority"]);
  assert.deepEqual(await refused({ job_type: null }), [400, "job_type"]);
});

test("a one-off time can be given in a time zone", async () => {
  const { api } = await face();
  const create = async (schedule: object): Promise<unknown> => {
    const response = await ask(api, "POST", "/api/v1/jobs", { job_type: "noop", schedule });
    return response.headers["pawl-next-run"] ?? response.json().field;
  };
  assert.equal(await create({ at: "2026-12-24 09:00", timezone: "Europe/Berlin" }), "2026-12-24T08:00:00.000Z");
  assert.equal(await create({ at: "2026-12-24T09:00:00Z", timezone: "Europe/Berlin" }), "2026-12-24T09:00:00.000Z");
  assert.equal(await create({ at: "2026-12-24 09:00" }), "schedule.at");
  assert.equal(await create({ every: "PT1H", timezone: "Europe/Berlin" }), "schedule.timezone");
});
