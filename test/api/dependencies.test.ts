// The API for job dependencies, dead letters and alerts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { limits } from "../../src/limits.ts";
import type { DeadLetterView } from "../../src/jobs/views.ts";
import { ask, face, NOW_MS, type Face, type Method } from "./harness.ts";

const AT = new Date(NOW_MS).toISOString();

type ApiResult = { readonly status: number; readonly body: Record<string, unknown> };

async function call({ api }: Face, method: Method, path: string, body?: unknown, headers?: Record<string, string>): Promise<ApiResult> {
  const response = await ask(api, method, `/api/v1${path}`, body, headers);
  return { status: response.statusCode, body: response.json() };
}

const load = { job_id: "load", job_type: "noop", depends_on: [{ job_id: "extract" }, { job_id: "cleanup", on: "completion" }] };
const page = { job_id: "page", job_type: "noop", alert: { on: ["failed", "overdue"], after: "PT30M", match: { job_id: "etl-*" } } };

test("a dependent job shows its dependencies, and waits", async () => {
  const own = await face();
  assert.equal((await call(own, "POST", "/jobs", { ...load, keep_result: true })).status, 201);
  const { status, depends_on, keep_result, overlap, schedule_time, schedule, schedule_text } = (await call(own, "GET", "/jobs/load")).body;
  assert.deepEqual(
    { status, depends_on, keep_result, overlap, schedule_time, schedule, schedule_text },
    {
      status: "waiting",
      depends_on: [
        { job_id: "extract", on: "success" },
        { job_id: "cleanup", on: "completion" },
      ],
      keep_result: true,
      overlap: "queue",
      schedule_time: null,
      schedule: null,
      schedule_text: "After extract and cleanup",
    },
  );
});

test("a dependency error from the cluster is reported against depends_on", async () => {
  const own = await face();
  own.backend.failure = new PawlError("unprocessable", "depends_on: there is no job extract; make it first", { field: "depends_on" });
  const { status, body } = await call(own, "POST", "/jobs", load);
  assert.deepEqual([status, body["field"], body["outcome"]], [422, "depends_on", "rejected"]);
});

test("depends_on can be repeated but never changed, while other fields can be updated", async () => {
  const own = await face();
  await call(own, "POST", "/jobs", load);
  const table: readonly (readonly [object, number, string | undefined])[] = [
    [{ depends_on: load.depends_on, priority: "low" }, 200, undefined],
    [{ depends_on: [...load.depends_on].reverse() }, 200, undefined],
    [{ depends_on: [{ job_id: "extract" }] }, 422, "depends_on"],
    [{ depends_on: [{ job_id: "extract", on: "failure" }, load.depends_on[1]] }, 422, "depends_on"],
    [{ depends_on: null }, 422, "depends_on"],
    [{ misfire: { policy: "skip" } }, 422, "misfire"],
  ];
  for (const [change, status, field] of table) {
    const reply = await call(own, "PUT", "/jobs/load", change);
    assert.deepEqual([reply.status, reply.body["field"]], [status, field], JSON.stringify(change));
  }
  const shown = (await call(own, "GET", "/jobs/load")).body;
  assert.equal((await call(own, "PUT", "/jobs/load", { ...shown, description: "nightly" })).status, 200);
  assert.deepEqual((await call(own, "GET", "/jobs/load")).body["depends_on"], shown["depends_on"]);
  await call(own, "POST", "/jobs", { job_id: "timed", job_type: "noop", schedule: { every: "PT1H" } });
  assert.equal((await call(own, "PUT", "/jobs/timed", { depends_on: load.depends_on })).status, 422);
  assert.equal((await call(own, "PUT", "/jobs/timed", { depends_on: null, priority: "low" })).status, 200);
});

test("an alert takes partial updates like other objects", async () => {
  const own = await face();
  await call(own, "POST", "/jobs", page);
  const changes: readonly (readonly [object, object])[] = [
    [{ at_most_every: "PT1H" }, { ...page.alert, at_most_every: "PT1H" }],
    [{ match: { namespace: "prod" } }, { ...page.alert, match: { namespace: "prod", job_id: "etl-*" }, at_most_every: "PT1H" }],
    [
      { match: { job_id: null }, at_most_every: null },
      { ...page.alert, match: { namespace: "prod" }, at_most_every: "PT5M" },
    ],
    [{ on: ["missed"] }, { on: ["missed"], match: { namespace: "prod" }, at_most_every: "PT5M" }],
    [{ match: null }, { on: ["missed"], match: {}, at_most_every: "PT5M" }],
  ];
  for (const [alert, expected] of changes) {
    const reply = await call(own, "PUT", "/jobs/page", { alert });
    assert.equal(reply.status, 200, JSON.stringify([alert, reply.body]));
    assert.deepEqual((await call(own, "GET", "/jobs/page")).body["alert"], expected);
  }
  assert.equal((await call(own, "PUT", "/jobs/page", { alert: { on: ["overdue"] } })).body["field"], "alert.after");
  assert.equal((await call(own, "PUT", "/jobs/page", { alert: null })).status, 400);
});

test("an alert's payload gets alert-specific validation", async () => {
  const own = await face();
  const shell = { job_type: "shell", payload: { command: "x" } };
  assert.equal((await call(own, "POST", "/jobs", { ...page, ...shell })).body["field"], "payload.command");
  assert.equal((await call(own, "POST", "/jobs", page)).status, 201);
  assert.equal((await call(own, "PUT", "/jobs/page", { job_type: "shell" })).body["field"], "payload.command");
  assert.equal((await call(own, "POST", "/jobs", { ...load, ...shell })).status, 201);
});

test("a job's dependants are deleted with it on request, in as many steps as it takes", async () => {
  const own = await face();
  await call(own, "POST", "/jobs", load);
  own.backend.steps = 2;
  const reply = await call(own, "DELETE", "/jobs/load?dependants=cancel", undefined, { "idempotency-key": "k" });
  assert.deepEqual(reply, { status: 200, body: { status: "cancelled", job_id: "load" } });
  const steps = own.backend.changes.slice(1).map(({ change, origin }) => [change.kind === "cancel" && change.dependants, origin.key]);
  assert.deepEqual(steps, [
    ["cancel", "k"],
    ["cancel", "k#1"],
    ["cancel", "k#2"],
  ]);
});

test("a job's graph shows which dependencies are met", async () => {
  const own = await face();
  assert.equal((await call(own, "GET", "/jobs/load/graph")).status, 404);
  own.backend.graph = {
    nodes: [
      { jobId: "load", status: "waiting", state: "idle", runningCount: 0 },
      { jobId: "a", status: "retrying", state: "retrying", lastStatus: "failed", runningCount: 1 },
    ],
    edges: [{ from: "a", to: "load", on: "success", isMet: false }],
    more: 3,
  };
  assert.deepEqual((await call(own, "GET", "/jobs/load/graph")).body, {
    nodes: [
      { job_id: "load", status: "waiting", state: "idle", last_status: null, running: 0 },
      { job_id: "a", status: "queued", detail: "retrying", state: "retrying", last_status: "failed", running: 1 },
    ],
    edges: [{ from: "a", to: "load", on: "success", met: false }],
    more: 3,
  });
});

function deadLetter(jobId: string): DeadLetterView {
  return {
    jobId,
    executionId: `fake-${jobId}`,
    jobType: "noop",
    namespace: "default",
    status: "failed",
    error: "no such host",
    attempts: 3,
    scheduledAtMs: NOW_MS,
    endedAtMs: NOW_MS,
    failures: 2,
    sinceMs: NOW_MS,
  };
}

async function withDeadLetters(count: number): Promise<Face> {
  const own = await face();
  for (let at = 0; at < count; at++) {
    await call(own, "POST", "/jobs", { job_id: `j${at}`, job_type: "noop", schedule: { every: "PT1H" } });
    own.backend.deadLetters.push(deadLetter(`j${at}`));
  }
  own.backend.changes.length = 0;
  return own;
}

test("dead letters are listed and counted with details for triage", async () => {
  const own = await withDeadLetters(3);
  own.backend.deadLetters[0] = { ...deadLetter("j0"), executionId: "" };
  own.backend.failures = [{ error: "no such host", count: 3, newestAtMs: NOW_MS, jobs: ["j0"] }];
  const response = await ask(own.api, "GET", "/api/v1/dead-letters?limit=1&error=HOST&namespace=default&prefix=j");
  assert.deepEqual([response.headers["pawl-total"], /cursor=1/.test(String(response.headers["link"]))], ["3", true]);
  assert.deepEqual(response.json(), [
    {
      job_id: "j0",
      execution_id: null,
      job_type: "noop",
      namespace: "default",
      status: "failed",
      error: "no such host",
      attempts: 3,
      scheduled_at: AT,
      ended_at: AT,
      failures: 2,
      failing_since: AT,
    },
  ]);
  assert.deepEqual(own.backend.queries.at(-1)?.query, {
    kind: "dead_letters",
    filter: { namespace: "default", error: "HOST", prefix: "j" },
    limit: 1,
    cursor: undefined,
  });
  const { body } = await call(own, "GET", "/dead-letters/errors");
  assert.deepEqual(body, { count: 3, matching: 3, paused: 0, errors: [{ error: "no such host", count: 3, newest_at: AT, jobs: ["j0"] }] });
});

test("every route that redrives or dismisses a dead letter handles it only once", async () => {
  const own = await withDeadLetters(3);
  const redriven = { status: "redriven", execution_id: "fake-2" };
  own.backend.executions.set("fake-j1", { jobId: "j1" } as never);
  const table: readonly (readonly [Method, string, unknown, number, object])[] = [
    ["POST", "/dead-letters/j0/redrive", { execution_id: "fake-x" }, 409, { code: "superseded" }],
    ["POST", "/dead-letters/j0/redrive", undefined, 200, { ...redriven, job_id: "j0" }],
    ["POST", "/dead-letters/j0/redrive", undefined, 409, { code: "conflict" }],
    ["POST", "/executions/fake-j1/redrive", undefined, 200, { ...redriven, job_id: "j1" }],
    ["POST", "/executions/fake-j9/redrive", undefined, 404, { code: "not_found" }],
    ["DELETE", "/dead-letters/j2?reason=known", undefined, 200, { status: "put_aside", job_id: "j2" }],
    ["DELETE", "/dead-letters/j2", undefined, 409, { code: "conflict" }],
  ];
  for (const [method, path, body, status, expected] of table) {
    const reply = await call(own, method, path, body);
    const actual = Object.fromEntries(Object.keys(expected).map((name) => [name, reply.body[name]]));
    assert.deepEqual([reply.status, actual], [status, expected], `${method} ${path}`);
  }
  const aside = own.backend.changes.find(({ change }) => change.kind === "put_aside")?.change;
  assert.deepEqual(aside, { kind: "put_aside", jobId: "j2", executionId: undefined, reason: "known" });
});

test("a bulk redrive handles each job once and lists the rejected ones", async () => {
  const own = await withDeadLetters(200);
  const jobs = own.backend.deadLetters.map(({ jobId, executionId }) => ({ job_id: jobId, execution_id: executionId }));
  own.backend.deadLetters.splice(7, 1);
  const twice = [...jobs, ...jobs];
  const reply = await call(own, "POST", "/dead-letters/redrive", { jobs: twice }, { "idempotency-key": "k" });
  const refused = { job_id: "j7", code: "conflict", message: "the newest execution of j7 did not fail" };
  assert.deepEqual(reply, { status: 200, body: { redriven: 199, refused: [refused] } });
  assert.equal(own.backend.changes.length, 200);
  assert.deepEqual((await call(own, "POST", "/dead-letters/redrive", { jobs: twice }, { "idempotency-key": "k" })).body, reply.body);
});

test("without a quorum a bulk redrive fails, skips the remaining jobs, and can be resent", async () => {
  const own = await withDeadLetters(200);
  own.backend.failure = new PawlError("no_quorum", "no majority", { outcome: "unknown" });
  const jobs = own.backend.deadLetters.map(({ jobId }) => ({ job_id: jobId }));
  const redrive = (): Promise<ApiResult> => call(own, "POST", "/dead-letters/redrive", { jobs }, { "idempotency-key": "k" });
  const { status, body } = await redrive();
  assert.deepEqual([status, body["code"], body["outcome"]], [503, "no_quorum", "unknown"]);
  assert.equal(own.backend.changes.length, limits.redrivesAtOnce);
  own.backend.failure = undefined;
  assert.deepEqual((await redrive()).body, { redriven: 200, refused: [] });
});

test("an alert can be muted, tested, and listed with its status", async () => {
  const own = await face();
  await call(own, "POST", "/jobs", page);
  await call(own, "POST", "/jobs", { job_id: "plain", job_type: "noop", schedule: { every: "PT1H" } });
  const until = new Date(NOW_MS + 3_600_000).toISOString();
  const muted = (time: string | null): Promise<ApiResult> => call(own, "POST", "/alerts/page/mute", { for: time });
  assert.deepEqual((await muted("PT1H")).body, { status: "muted", job_id: "page", muted_until: until });
  assert.deepEqual((await call(own, "GET", "/alerts")).body, [
    {
      job_id: "page",
      job_type: "noop",
      ...page.alert,
      at_most_every: "PT5M",
      paused: false,
      pending: 0,
      next_at: null,
      told_at: null,
      muted_until: until,
      error: null,
    },
  ]);
  assert.deepEqual((await muted(null)).body, { status: "muted", job_id: "page", muted_until: null });
  assert.equal((await muted("P31D")).status, 422);
  assert.deepEqual((await call(own, "POST", "/alerts/page/test")).body, { status: "triggered", job_id: "page", execution_id: "fake-1" });
  assert.equal((await call(own, "POST", "/alerts/plain/test")).status, 409);
  assert.equal((await call(own, "POST", "/alerts/nobody/test")).status, 404);
});

test("an alert is listed with what is stuck, what was late and what was dropped", async () => {
  const own = await face();
  await call(own, "POST", "/jobs", page);
  own.backend.delivery = {
    error: "HTTP 503",
    undelivered: { count: 2, sinceMs: NOW_MS, nextAttemptAtMs: NOW_MS },
    late: { atMs: NOW_MS, waitedMs: 7 },
    dropped: 3,
  };
  const { error, undelivered, late, dropped } = (await call(own, "GET", "/alerts")).body[0] as Record<string, unknown>;
  assert.deepEqual(
    { error, undelivered, late, dropped },
    {
      error: "HTTP 503",
      undelivered: { count: 2, since: AT, next_attempt_at: AT },
      late: { delivered_at: AT, waited_ms: 7, error: null },
      dropped: 3,
    },
  );
});

test("an execution includes its optional details", async () => {
  const own = await face();
  own.backend.executions.set("fake-1", {
    executionId: "fake-1",
    jobId: "load",
    jobType: "noop",
    kind: "redrive",
    scheduledAtMs: NOW_MS,
    status: "completed",
    attempt: 1,
    redriveOf: "fake-0",
    upstream: [{ jobId: "extract", executionId: "fake-9", status: "completed", result: '{"rows":3}' }],
    news: { events: [{ event: "failed", atMs: NOW_MS, jobId: "a", text: "no such host" }], more: 2 },
    result: "[1]",
    aside: { atMs: NOW_MS, by: "admin", reason: "known" },
  });
  const { body } = await call(own, "GET", "/executions/fake-1");
  const { kind, redrive_of, upstream, news, result, put_aside } = body;
  assert.deepEqual(
    { kind, redrive_of, upstream, news, result, put_aside },
    {
      kind: "redrive",
      redrive_of: "fake-0",
      upstream: [{ job_id: "extract", execution_id: "fake-9", status: "completed", result: { rows: 3 } }],
      news: { events: [{ event: "failed", at: AT, job_id: "a", text: "no such host" }], more: 2 },
      result: [1],
      put_aside: { by: "admin", at: AT, reason: "known" },
    },
  );
});
