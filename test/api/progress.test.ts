// The checkpoint and heartbeat API for work that runs outside Pawl.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ask, face } from "./harness.ts";

const path = "/api/v1/executions/c-1/checkpoint";

test("a checkpoint is forwarded with its token's counter, once a second", async () => {
  const { api, backend } = await face();
  const response = await ask(api, "POST", path, { checkpoint: { row: 5 } }, { "pawl-fencing-token": "448" });
  assert.deepEqual([response.statusCode, response.json()], [200, { status: "saved", execution_id: "c-1" }]);
  assert.deepEqual(backend.changes[0]?.change, { kind: "save", executionId: "c-1", token: 7, text: '{"row":5}' });
  const again = await ask(api, "POST", path, { checkpoint: null, fencing_token: "448" });
  assert.deepEqual([again.statusCode, again.headers["retry-after"], again.json().code], [429, "1", "overloaded"]);
  assert.equal((await ask(api, "POST", path.replace("c-1", "c-2"), { checkpoint: null, fencing_token: "448" })).statusCode, 200);
});

test("a checkpoint of 5 KiB, or without its token, is rejected with a hint", async () => {
  const { api, backend } = await face();
  const large = await ask(api, "POST", path, { checkpoint: "x".repeat(5_120), fencing_token: "448" });
  assert.deepEqual([large.statusCode, large.json().code, large.json().field], [413, "too_large", "checkpoint"]);
  assert.match(large.json().detail, /5122 bytes as JSON, but the limit is 4096; save only where to resume/);
  const alone = await ask(api, "POST", path, { checkpoint: 1 });
  assert.deepEqual([alone.statusCode, alone.json().field], [400, "fencing_token"]);
  assert.match(alone.json().detail, /send the Pawl-Fencing-Token header/);
  assert.equal(backend.changes.length, 0);
});

test("an execution shows its checkpoint", async () => {
  const { api, backend } = await face();
  const checkpoint = { token: 7, atMs: 2_000, text: '{"row":5}' };
  backend.executions.set("c-1", {
    executionId: "c-1",
    jobId: "a",
    jobType: "http",
    kind: "scheduled",
    scheduledAtMs: 1_000,
    status: "running",
    attempt: 2,
    checkpoint,
  });
  const shown = (await ask(api, "GET", "/api/v1/executions/c-1")).json();
  assert.deepEqual([shown.checkpoint, shown.checkpoint_at], [{ row: 5 }, "1970-01-01T00:00:02.000Z"]);
});

test("a heartbeat goes to the attempt's node, and a superseded attempt gets stale_token", async () => {
  const { api, backend } = await face();
  const running = {
    executionId: "c-1",
    jobId: "a",
    jobType: "http",
    kind: "scheduled",
    scheduledAtMs: 1_000,
    status: "running",
    attempt: 2,
    fencingToken: "448",
    nodeId: "n2",
  } as const;
  const beat = (token: string) => ask(api, "POST", "/api/v1/executions/c-1/heartbeat", undefined, { "pawl-fencing-token": token });
  assert.equal((await beat("448")).statusCode, 404);
  backend.executions.set("c-1", running);
  assert.deepEqual((await beat("448")).json(), { status: "running", execution_id: "c-1" });
  const replaced = await beat("384");
  assert.deepEqual([replaced.statusCode, replaced.json().code], [409, "stale_token"]);
  backend.executions.set("c-1", { ...running, status: "cancelling" });
  assert.equal((await beat("448")).json().status, "cancelling");
  backend.executions.set("c-1", { ...running, status: "completed" });
  assert.deepEqual([(await beat("448")).json().code, backend.beats], ["conflict", ["n2 c-1 7", "n2 c-1 7"]]);
  backend.executions.set("c-1", running);
  await ask(api, "POST", path, { checkpoint: 1, fencing_token: "448" });
  assert.equal(backend.beats.length, 3);
});

test("a job's heartbeat_timeout can be set and cleared", async () => {
  const { api } = await face();
  const shown = async () => (await ask(api, "GET", "/api/v1/jobs/a")).json().heartbeat_timeout;
  await ask(api, "POST", "/api/v1/jobs", { job_id: "a", job_type: "noop", schedule: { every: "P1D" }, heartbeat_timeout: "PT60S" });
  assert.equal(await shown(), "PT1M");
  const short = await ask(api, "PUT", "/api/v1/jobs/a", { heartbeat_timeout: "PT0.5S" });
  assert.deepEqual([short.statusCode, short.json().field], [422, "heartbeat_timeout"]);
  assert.equal((await ask(api, "PUT", "/api/v1/jobs/a", { heartbeat_timeout: null })).statusCode, 200);
  assert.equal(await shown(), undefined);
});
