import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyHistoryRow, endings } from "../../src/jobs/history.ts";
import { pushEnded } from "../../src/jobs/views/runrows.ts";
import { ask, face, NOW_MS } from "./harness.ts";

const AT = "2026-12-01T10:00:00+01:00";
const job = { job_id: "report-1", job_type: "noop", schedule_time: AT, priority: "high", payload: { a: 1 } };

test("the five calls that others rely on answer exactly as written", async () => {
  const { api } = await face();
  const made = await ask(api, "POST", "/api/v1/jobs", job);
  assert.deepEqual([made.statusCode, made.json()], [201, { status: "submitted", job_id: "report-1" }]);
  const put = await ask(api, "PUT", "/api/v1/jobs/report-1", { priority: "low" });
  assert.deepEqual([put.statusCode, put.json()], [200, { status: "updated", job_id: "report-1" }]);
  const got = await ask(api, "GET", "/api/v1/jobs/report-1");
  assert.equal(got.statusCode, 200);
  assert.deepEqual(got.json(), shown);
  const list = await ask(api, "GET", "/api/v1/jobs?status=scheduled&job_type=noop&start_time=2026-11-01T00:00:00Z&limit=10");
  const { payload: _, schedule_text: _words, ...listed } = shown;
  assert.deepEqual([list.statusCode, list.json()], [200, [listed]]);
  const gone = await ask(api, "DELETE", "/api/v1/jobs/report-1");
  assert.deepEqual([gone.statusCode, gone.json()], [200, { status: "cancelled", job_id: "report-1" }]);
});

test("a new job's answer says when it is due next, and in which zone that is meant; of a paused one nobody knows", async () => {
  const { api } = await face();
  const told = async (fields: object): Promise<unknown[]> => {
    const { statusCode, headers } = await ask(api, "POST", "/api/v1/jobs", { job_type: "noop", ...fields });
    return [statusCode, headers["pawl-next-run"], headers["pawl-timezone"]];
  };
  const schedule = { cron: "0 9 * * 1-5", timezone: "Europe/Berlin" };
  assert.deepEqual(await told({ schedule }), [201, "2026-11-23T08:00:00.000Z", "Europe/Berlin"]);
  assert.deepEqual(await told({ schedule_time: AT }), [201, "2026-12-01T09:00:00.000Z", "UTC"]);
  assert.deepEqual(await told({ schedule, paused: true }), [201, undefined, undefined]);
});

const shown = {
  job_id: "report-1", job_type: "noop", status: "scheduled", schedule_time: "2026-12-01T09:00:00.000Z", schedule: null,
  schedule_text: "Once, Tue 2026-12-01 09:00 UTC", next_run: "2026-12-01T09:00:00.000Z", last_run: null,
  start_time: null, end_time: null, retries: 0, execution_id: null, error: null,
  running: 0, revision: 2, priority: "low", namespace: "default", description: "", labels: {}, overlap: "allow",
  delivery: "at_least_once", timeout: "PT1H",
  retry: { max_attempts: 3, backoff: "exponential", initial_delay: "PT1S", max_delay: "PT5M", multiplier: 2, jitter: 0.1 },
  misfire: { policy: "fire_once", within: "PT1M", max: 100 }, placement: { tags: [], mode: "all" }, queue: "default", payload: { a: 1 },
};

test("what limits a job is taken, shown as it was written, changed in parts, and taken back by null", async () => {
  const { api, backend } = await face();
  const limited = { overlap: "queue", max_concurrent: 3, concurrency_key: "a/7", resources: { cpu: 0.5, memory_mb: 512 } };
  const body = { job_id: "a", job_type: "noop", namespace: "etl", schedule: { every: "PT1H" }, ...limited };
  assert.equal((await ask(api, "POST", "/api/v1/jobs", body)).statusCode, 201);
  const own = backend.jobs.get("a")?.spec.class;
  assert.deepEqual([own?.concurrencyKey, own?.queue, own?.resources], ["etl/a/7", "etl", { cpuMilli: 500, memoryMib: 512 }]);
  const got = async (): Promise<Record<string, unknown>> => {
    const { overlap, max_concurrent, concurrency_key, resources, queue } = (await ask(api, "GET", "/api/v1/jobs/a")).json();
    return JSON.parse(JSON.stringify({ overlap, max_concurrent, concurrency_key, resources, queue }));
  };
  assert.deepEqual(await got(), { ...limited, queue: "etl" });
  const put = async (change: object): Promise<number> => (await ask(api, "PUT", "/api/v1/jobs/a", change)).statusCode;
  assert.equal(await put({ resources: { cpu: null }, queue: "night", concurrency_key: "b" }), 200);
  assert.deepEqual(await got(), { ...limited, concurrency_key: "b", resources: { memory_mb: 512 }, queue: "night" });
  const shownNow = (await ask(api, "GET", "/api/v1/jobs/a")).json();
  assert.equal(await put({ ...shownNow, priority: "low" }), 200);
  assert.deepEqual(await got(), { ...limited, concurrency_key: "b", resources: { memory_mb: 512 }, queue: "night" });
  assert.equal(await put({ overlap: null, max_concurrent: null, concurrency_key: null, resources: null, queue: null }), 200);
  assert.deepEqual(await got(), { overlap: "skip", queue: "etl" });
});

test("what a container may use is what its job needs, said in its payload or as resources", async () => {
  const { api, backend } = await face();
  backend.jobTypes = () => ["container"];
  const body = { job_id: "a", job_type: "container", schedule: { every: "PT1H" } };
  const payload = { image: "tool:1", memory_mb: 512 };
  const other = await ask(api, "POST", "/api/v1/jobs", { ...body, payload, resources: { memory_mb: 256 } });
  assert.deepEqual([other.statusCode, other.json().field], [422, "resources.memory_mb"]);
  const needs = () => backend.jobs.get("a")?.spec.class.resources;
  assert.equal((await ask(api, "POST", "/api/v1/jobs", { ...body, payload, resources: { cpu: 0.5 } })).statusCode, 201);
  assert.deepEqual(needs(), { cpuMilli: 500, memoryMib: 512 });
  const put = async (change: object): Promise<number> => (await ask(api, "PUT", "/api/v1/jobs/a", change)).statusCode;
  assert.equal(await put({ payload: { ...payload, memory_mb: 1_024 } }), 200);
  assert.deepEqual(needs(), { cpuMilli: 500, memoryMib: 1_024 });
  assert.equal(await put({ resources: { memory_mb: 2_048 } }), 422);
  assert.equal(await put({ payload: { image: "tool:1" } }), 200);
  assert.deepEqual(needs(), { cpuMilli: 500, memoryMib: 0 });
  assert.equal(await put({ resources: null }), 200);
});

test("a job that runs once is not limited alone, by a change neither", async () => {
  const { api } = await face();
  await ask(api, "POST", "/api/v1/jobs", { ...job, job_id: "a" });
  const refused = await ask(api, "PUT", "/api/v1/jobs/a", { max_concurrent: 2 });
  assert.deepEqual([refused.statusCode, refused.json().field], [422, "max_concurrent"]);
  assert.match(refused.json().detail, /concurrency_key/);
  assert.equal((await ask(api, "PUT", "/api/v1/jobs/a", { max_concurrent: 2, concurrency_key: "a" })).statusCode, 200);
});

test("a submission reaches the core with every default filled in", async () => {
  const { api, backend } = await face();
  await ask(api, "POST", "/api/v1/jobs", { job_id: "a", job_type: "noop", schedule: { cron: "*/5 * * * * *", timezone: "Europe/Berlin" } });
  assert.deepEqual(backend.changes[0]?.change, {
    kind: "create",
    jobId: "a",
    spec: {
      schedule: { kind: "cron", expression: "*/5 * * * * *", timezone: "Europe/Berlin", gap: "run_at_gap_end", overlap: "first" },
      class: {
        jobType: "noop", priority: "medium", overlap: "skip", misfire: { policy: "fire_once", withinMs: 60_000, max: 100 },
        retry: { maxAttempts: 3, backoff: "exponential", initialMs: 1_000, maxMs: 300_000, multiplier: 2, jitter: 0.1 },
        timeoutMs: 3_600_000, delivery: "at_least_once", placement: { tags: [], mode: "all" }, hasPayload: false,
      },
      payload: null, namespace: "default", description: "", labels: {}, paused: false,
    },
  });
  assert.deepEqual(backend.changes[0]?.origin, { principal: "admin", from: "127.0.0.1", route: "POST /api/v1/jobs" });
});

test("a submission reaches the core as it was written", async () => {
  const { api, backend } = await face();
  const body = {
    job_type: "http", schedule: { every: "PT2S", anchor: "2026-11-21T00:00:00Z" }, payload: { url: "http://127.0.0.1/" },
    priority: "low", namespace: "ops", description: "d", labels: { team: "a" }, timeout: "PT30S", overlap: "allow", paused: true,
    retry: { max_attempts: 9, backoff: "fixed", initial_delay: "PT10M" }, misfire: { policy: "fire_all", within: "PT1H", max: 7 },
    delivery: "at_most_once", placement: { tags: ["gpu"], mode: "any" },
  };
  const made = await ask(api, "POST", "/api/v1/jobs", body);
  assert.equal(made.statusCode, 201);
  const change = backend.changes[0]?.change;
  assert.ok(change?.kind === "create");
  assert.match(change.jobId, /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
  assert.deepEqual(change.spec, {
    schedule: { kind: "every", everyMs: 2_000, anchorMs: Date.UTC(2026, 10, 21) },
    class: {
      jobType: "http", priority: "low", overlap: "allow", misfire: { policy: "fire_all", withinMs: 3_600_000, max: 7 },
      retry: { maxAttempts: 9, backoff: "fixed", initialMs: 600_000, maxMs: 600_000, multiplier: 2, jitter: 0.1 },
      timeoutMs: 30_000, delivery: "at_most_once", placement: { tags: ["gpu"], mode: "any" }, hasPayload: true,
      queue: "ops", namespace: "ops",
    },
    payload: { url: "http://127.0.0.1/" }, namespace: "ops", description: "d", labels: { team: "a" }, paused: true,
  });
  const back = await ask(api, "GET", `/api/v1/jobs/${change.jobId}`);
  assert.deepEqual(back.json().schedule, { every: "PT2S", anchor: "2026-11-21T00:00:00.000Z" });
});

test("a one-shot in the past is taken: it is due at once", async () => {
  const { api, backend } = await face();
  assert.equal((await ask(api, "POST", "/api/v1/jobs", { ...job, schedule_time: "2020-01-01T00:00:00Z" })).statusCode, 201);
  const change = backend.changes[0]?.change;
  assert.ok(change?.kind === "create" && change.spec.schedule.kind === "at");
  assert.deepEqual([change.spec.schedule.atMs, change.spec.class.overlap], [Date.UTC(2020, 0, 1), "allow"]);
});

test("a change names only what it changes, and its payload is checked against the type that the job has", async () => {
  const { api, backend } = await face();
  await ask(api, "POST", "/api/v1/jobs", { ...job, job_type: "http", payload: { url: "http://a/" } });
  assert.equal((await ask(api, "PUT", "/api/v1/jobs/report-1", { timeout: "PT1M", labels: {} })).statusCode, 200);
  assert.deepEqual(backend.changes.at(-1)?.change, {
    kind: "update",
    jobId: "report-1",
    patch: { schedule: undefined, class: { timeoutMs: 60_000 }, payload: undefined, labels: {} },
  });
  assert.equal(backend.queries.length, 0, "nothing is read when the payload stays");
  const refused = await ask(api, "PUT", "/api/v1/jobs/report-1", { payload: { ur: 1 } });
  assert.deepEqual([refused.statusCode, refused.json().field, refused.json().outcome], [422, "payload.url", "rejected"]);
  const retyped = await ask(api, "PUT", "/api/v1/jobs/report-1", { job_type: "noop", payload: null });
  assert.equal(retyped.statusCode, 200);
  const untyped = await ask(api, "PUT", "/api/v1/jobs/report-1", { job_type: "http" });
  assert.deepEqual([untyped.statusCode, untyped.json().field], [422, "payload.url"], "the payload that stays must fit the new type");
  assert.equal((await ask(api, "PUT", "/api/v1/jobs/report-1", { job_id: "report-1", schedule_time: AT })).statusCode, 200);
  const nobody = await ask(api, "PUT", "/api/v1/jobs/nobody", { payload: { url: 1 } });
  assert.deepEqual([nobody.statusCode, backend.changes.at(-1)?.change.kind], [404, "update"], "existence is judged by the log alone");
});

test("pause, resume, trigger and cancel say what they did", async () => {
  const { api, backend } = await face();
  await ask(api, "POST", "/api/v1/jobs", job);
  const post = async (verb: string) => (await ask(api, "POST", `/api/v1/jobs/report-1/${verb}`)).json();
  assert.deepEqual(await post("pause"), { status: "paused", job_id: "report-1" });
  assert.deepEqual(await post("resume"), { status: "resumed", job_id: "report-1" });
  assert.deepEqual(await post("trigger"), { status: "triggered", job_id: "report-1", execution_id: "fake-1" });
  assert.deepEqual((await ask(api, "DELETE", "/api/v1/jobs/report-1?running=cancel")).json(), { status: "cancelled", job_id: "report-1" });
  assert.deepEqual(backend.changes.at(-1)?.change, { kind: "cancel", jobId: "report-1", running: "cancel" });
  await ask(api, "DELETE", "/api/v1/jobs/report-1");
  assert.deepEqual(backend.changes.at(-1)?.change, { kind: "cancel", jobId: "report-1", running: "leave" });
});

test("a retry with the same Idempotency-Key is the same change, also without a job_id (H11)", async () => {
  const { api, backend } = await face();
  const { job_id: _, ...unnamed } = job;
  const key = { "idempotency-key": "k-1" };
  const first = await ask(api, "POST", "/api/v1/jobs", unnamed, key);
  const reordered = JSON.stringify(Object.fromEntries(Object.entries(unnamed).reverse()), undefined, 2);
  const second = await ask(api, "POST", "/api/v1/jobs", reordered, key);
  assert.deepEqual([second.statusCode, second.json()], [201, first.json()]);
  assert.match(first.json().job_id, /^[0-9a-f-]{36}$/);
  const asked = backend.changes.map(({ change }) => (change.kind === "create" ? change.jobId : ""));
  assert.deepEqual(asked, [first.json().job_id, first.json().job_id], "wherever it lands, it is about the same job (H16.13)");
  assert.equal(backend.jobs.size, 1);
  const other = await ask(api, "POST", "/api/v1/jobs", { ...unnamed, priority: "low" }, key);
  assert.deepEqual([other.statusCode, other.json().code, other.json().outcome], [422, "key_reused", "rejected"]);
  const hashes = backend.changes.map(({ origin }) => origin.bodyHash);
  assert.deepEqual([hashes[0], hashes[0] === hashes[2]], [hashes[1], false]);
  await ask(api, "POST", "/api/v1/jobs/a/trigger", undefined, key);
  await ask(api, "POST", "/api/v1/jobs/b/trigger", undefined, key);
  const [a, b] = backend.changes.slice(-2).map(({ origin }) => origin);
  assert.deepEqual([a?.route, a?.key], ["POST /api/v1/jobs/{job_id}/trigger", "k-1"]);
  assert.notEqual(a?.bodyHash, b?.bodyHash, "the same key on another job is another request");
});

test("lists go on where the Link says, with the same filters", async () => {
  const { api, backend } = await face();
  for (const id of ["a", "b", "c"]) await ask(api, "POST", "/api/v1/jobs", { ...job, job_id: id });
  const first = await ask(api, "GET", "/api/v1/jobs?limit=2&job_type=noop&start_time=2026-11-21T00:00:00Z/2026-12-24T00:00:00%2B01:00");
  assert.deepEqual(first.json().map((each: { job_id: string }) => each.job_id), ["a", "b"]);
  const next = /^<(\/api\/v1\/jobs\?[^>]+)>; rel="next"$/.exec(String(first.headers.link))?.[1];
  assert.ok(next !== undefined);
  const second = await ask(api, "GET", next);
  assert.deepEqual(second.json().map((each: { job_id: string }) => each.job_id), ["c"]);
  assert.equal(second.headers.link, undefined);
  const span = { startFromMs: Date.UTC(2026, 10, 21), startToMs: Date.UTC(2026, 11, 23, 23) };
  const absent = { status: undefined, lastStatus: undefined, queue: undefined, prefix: undefined, owner: undefined };
  const filter = { ...absent, search: undefined, jobType: "noop", ...span };
  assert.deepEqual(backend.queries.map(({ query }) => query), [
    { kind: "jobs", filter, limit: 2, cursor: undefined, recent: undefined },
    { kind: "jobs", filter, limit: 2, cursor: "2", recent: undefined },
  ]);
  await ask(api, "GET", "/api/v1/jobs?start_time=2026-11-21T00:00:00+01:00");
  const last = backend.queries.at(-1)?.query;
  assert.ok(last?.kind === "jobs");
  assert.deepEqual([last.filter.startFromMs, last.filter.startToMs, last.limit], [Date.UTC(2026, 10, 20, 23), undefined, 100]);
});

test("jobs by how their newest run ended", async () => {
  const { api, backend } = await face();
  assert.equal((await ask(api, "GET", "/api/v1/jobs?last_status=unknown")).statusCode, 200);
  const { query } = backend.queries[0] ?? {};
  assert.equal(query?.kind === "jobs" && query.filter.lastStatus, "unknown");
  for (const [field, text] of [["last_status", "running"], ["prefix", "a/b"], ["label", "=a"], ["label", "a%20b=c"]]) {
    const refused = await ask(api, "GET", `/api/v1/jobs?${field}=${text}`);
    assert.deepEqual([refused.statusCode, refused.json().field], [400, field]);
  }
});

test("jobs with their newest executions, on smaller pages; what is shown can be submitted again", async () => {
  const { api, backend } = await face();
  await ask(api, "POST", "/api/v1/jobs", { ...job, job_id: "a" });
  const view = backend.jobs.get("a");
  assert.ok(view);
  const missed: number[] = [];
  pushEnded(missed, { ...emptyHistoryRow(), scheduledAtMs: NOW_MS, ending: endings.indexOf("missed") });
  backend.jobs.set("a", { ...view, recent: { idSpace: "c", numbers: new Float64Array(missed) } });
  const [listed] = (await ask(api, "GET", "/api/v1/jobs?recent=24&limit=1000")).json();
  assert.deepEqual(listed.recent, [{ execution_id: null, scheduled_at: "2026-11-21T09:00:00.000Z", status: "missed", took_ms: null }]);
  const { query } = backend.queries[0] ?? {};
  assert.deepEqual(query?.kind === "jobs" && [query.limit, query.recent], [100, 24]);
  assert.equal((await ask(api, "POST", "/api/v1/jobs", { ...listed, job_id: "b" })).statusCode, 201);
  assert.equal((await ask(api, "GET", "/api/v1/jobs?recent=25")).statusCode, 400);
});

test("jobs by what their ids begin with and by a label", async () => {
  const { api, backend } = await face();
  for (const text of ["team%3Da%3Db", "team", "team="]) await ask(api, "GET", `/api/v1/jobs?prefix=etl-&label=${text}`);
  const asked = backend.queries.map(({ query }) => query.kind === "jobs" && [query.filter.prefix, query.filter.label]);
  assert.deepEqual(asked, ["a=b", undefined, ""].map((value) => ["etl-", { key: "team", value }]));
});

test("jobs by their ids, each once, as many as an address has room for", async () => {
  const { api, backend } = await face();
  assert.equal((await ask(api, "GET", "/api/v1/jobs?job_ids=b,a,b&payload=true")).statusCode, 200);
  const { query } = backend.queries[0] ?? {};
  assert.deepEqual(query?.kind === "jobs" && query.filter.jobIds, ["b", "a"]);
  const ids = Array.from({ length: 100 }, (_, i) => `${i}`.padStart(100, "x"));
  assert.equal((await ask(api, "GET", `/api/v1/jobs?job_ids=${ids.join(",")}`)).statusCode, 200);
  for (const text of ["", "a,,b", "a%20b", [...ids, "b"].join(",")]) {
    const refused = await ask(api, "GET", `/api/v1/jobs?job_ids=${text}`);
    assert.deepEqual([refused.statusCode, refused.json().field], [400, "job_ids"]);
  }
});

test("reads are linearizable unless asked otherwise, and say how fresh they are (P3)", async () => {
  const { api, backend } = await face();
  const fresh = await ask(api, "GET", "/api/v1/jobs");
  const stale = await ask(api, "GET", "/api/v1/jobs?consistency=stale");
  assert.deepEqual(backend.queries.map(({ consistency }) => consistency), ["linearizable", "stale"]);
  assert.deepEqual([fresh.headers["pawl-applied-index"], fresh.headers["pawl-staleness-ms"]], ["42", undefined]);
  assert.deepEqual([stale.headers["pawl-applied-index"], stale.headers["pawl-staleness-ms"]], ["42", "7"]);
});

test("a one-shot shows its execution, a recurring job its next due time", async () => {
  const { api, backend } = await face();
  await ask(api, "POST", "/api/v1/jobs", job);
  const view = backend.jobs.get("report-1");
  assert.ok(view !== undefined);
  const execution = {
    executionId: "c-1", jobId: "report-1", jobType: "http", kind: "scheduled", scheduledAtMs: 1_000,
    status: "retrying", attempt: 3, startAtMs: 2_000,
  } as const;
  backend.jobs.set("report-1", { ...view, status: "retrying", nextDueAtMs: undefined, execution });
  const shownNow = (await ask(api, "GET", "/api/v1/jobs/report-1")).json();
  assert.deepEqual(
    [shownNow.status, shownNow.detail, shownNow.start_time, shownNow.end_time, shownNow.retries, shownNow.execution_id, shownNow.next_run],
    ["queued", "retrying", "1970-01-01T00:00:02.000Z", null, 2, "c-1", null],
  );
  const hourly = { kind: "cron", expression: "0 * * * *", timezone: "UTC", gap: "skip", overlap: "both" } as const;
  const spec = { ...view.spec, schedule: hourly };
  backend.jobs.set("report-1", { ...view, spec, nextDueAtMs: 7_200_000, lastScheduledAtMs: 3_600_000 });
  const recurring = (await ask(api, "GET", "/api/v1/jobs/report-1")).json();
  assert.deepEqual(
    [recurring.status, recurring.schedule_time, recurring.last_run, recurring.schedule],
    [
      "scheduled", "1970-01-01T02:00:00.000Z", "1970-01-01T01:00:00.000Z",
      { cron: "0 * * * *", timezone: "UTC", dst: { gap: "skip", overlap: "both" } },
    ],
  );
});

test("due times of a job: what became of past ones, then what its schedule says, without runs by hand", async () => {
  const { api, backend } = await face();
  await ask(api, "POST", "/api/v1/jobs", { job_id: "a", job_type: "noop", schedule: { cron: "0 * * * *" } });
  const view = backend.jobs.get("a");
  assert.ok(view);
  backend.jobs.set("a", { ...view, nextDueAtMs: NOW_MS + 3_600_000 });
  const run = { jobId: "a", jobType: "noop", attempt: 1, startAtMs: NOW_MS + 5, status: "failed", error: "exit 1" } as const;
  backend.executions.set("c-2", { ...run, executionId: "c-2", kind: "trigger", scheduledAtMs: NOW_MS });
  backend.executions.set("c-1", { ...run, executionId: "c-1", kind: "scheduled", scheduledAtMs: NOW_MS });
  const { occurrences } = (await ask(api, "GET", "/api/v1/jobs/a/occurrences?to=2026-11-21T12:00:00Z")).json();
  const coming = { status: "scheduled", execution_id: null, reason: null, lateness_ms: null };
  assert.deepEqual(occurrences, [
    { at: "2026-11-21T09:00:00.000Z", status: "failed", execution_id: "c-1", reason: "exit 1", lateness_ms: 5 },
    { ...coming, at: "2026-11-21T10:00:00.000Z" }, { ...coming, at: "2026-11-21T11:00:00.000Z" },
  ]);
  assert.equal((await ask(api, "GET", "/api/v1/jobs/b/occurrences")).statusCode, 404);
});
