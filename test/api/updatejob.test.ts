// Tests job updates. An update changes only the fields that it names, and detects a stale revision. Repeating an update returns the
// original response.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isCompletePatch, mergedChange } from "../../src/api/job-input/merge-patch.ts";
import { limits } from "../../src/limits.ts";
import fc from "../support/fc.ts";
import { ask, face, type Face } from "./harness.ts";

const URL = "/api/v1/jobs/a";
const berlin = { cron: "0 6 * * *", timezone: "Europe/Berlin", dst: { gap: "skip", overlap: "both" } };
const retry = { max_attempts: 9, backoff: "fixed", initial_delay: "PT2S", max_delay: "PT20S", multiplier: 3, jitter: 0.5 };
const misfire = { policy: "fire_all", within: "PT1H", max: 7 };
const placement = { tags: ["gpu", "eu"], mode: "any" };
const labels = { team: "a", tier: "1" };
// oxfmt-ignore
const job = {
  job_id: "a", job_type: "noop", schedule: berlin, retry, misfire, placement, labels, description: "d", priority: "high",
  timeout: "PT1M", overlap: "allow", delivery: "at_most_once",
};

type JobJson = Readonly<Record<string, unknown>>;
type Fixture = Face & { change(body: object, headers?: Record<string, string>): Promise<JobJson> };

async function setUp(body: object = job, own?: Face): Promise<Fixture> {
  if (own === undefined) return setUp(body, await face());
  own.backend.jobs.clear();
  assert.equal((await ask(own.api, "POST", "/api/v1/jobs", body)).statusCode, 201);
  return {
    ...own,
    change: async (change, headers) => {
      const response = await ask(own.api, "PUT", URL, change, headers);
      return response.statusCode === 200 ? (await ask(own.api, "GET", URL)).json() : { status: response.statusCode, ...response.json() };
    },
  };
}

test("omitted fields are unchanged, and null restores the default", async () => {
  const defaultRetry = { max_attempts: 3, backoff: "exponential", initial_delay: "PT1S", max_delay: "PT5M", multiplier: 2, jitter: 0.1 };
  const cases: readonly (readonly [change: object, expected: object])[] = [
    [{ schedule: { cron: "0 7 * * *" } }, { schedule: { ...berlin, cron: "0 7 * * *" } }],
    [{ schedule: { cron: "TZ=Asia/Tokyo 0 7 * * *" } }, { schedule: { ...berlin, cron: "0 7 * * *", timezone: "Asia/Tokyo" } }],
    [{ schedule: { timezone: "Europe/Paris" } }, { schedule: { ...berlin, timezone: "Europe/Paris" } }],
    [{ schedule: { dst: { gap: "run_at_gap_end" } } }, { schedule: { ...berlin, dst: { gap: "run_at_gap_end", overlap: "both" } } }],
    [
      { schedule: { timezone: null, dst: null } },
      { schedule: { cron: "0 6 * * *", timezone: "UTC", dst: { gap: "run_at_gap_end", overlap: "first" } } },
    ],
    [{ schedule: { every: "PT1M" } }, { schedule: { every: "PT1M", anchor: "1970-01-01T00:00:00.000Z" } }],
    [{ schedule: { cron: null, every: "PT1M" } }, { schedule: { every: "PT1M", anchor: "1970-01-01T00:00:00.000Z" } }],
    [
      { schedule_time: "2026-12-01T00:00:00Z", schedule: null },
      { schedule: null, schedule_time: "2026-12-01T00:00:00.000Z" },
    ],
    [{ retry: { max_attempts: 5 } }, { retry: { ...retry, max_attempts: 5 } }],
    [{ retry: { jitter: null, backoff: null } }, { retry: { ...retry, jitter: 0.1, backoff: "exponential" } }],
    [{ retry: { initial_delay: "PT1H" } }, { retry: { ...retry, initial_delay: "PT1H", max_delay: "PT1H" } }],
    [{ retry: null }, { retry: defaultRetry }],
    [{ retry: defaultRetry }, { retry: defaultRetry }],
    [{ misfire: { policy: "skip" } }, { misfire: { ...misfire, policy: "skip" } }],
    [{ placement: { tags: [] } }, { placement: { tags: [], mode: "any" } }],
    [
      { placement: null, misfire: null },
      { placement: { tags: [], mode: "all" }, misfire: { policy: "fire_once", within: "PT1M", max: 100 } },
    ],
    [{ labels: { team: "b" } }, { labels: { team: "b" } }],
    [
      { labels: null, description: null },
      { labels: {}, description: "" },
    ],
    [
      { priority: null, timeout: null, overlap: null, delivery: null },
      { priority: "medium", timeout: "PT1H", overlap: "skip", delivery: "at_least_once" },
    ],
  ];
  const own = await face();
  for (const [change, expected] of cases) {
    const { api, change: changed } = await setUp(job, own);
    const {
      schedule_time: _,
      next_run: __,
      revision: ___,
      schedule_text: ____,
      ...before
    } = (await ask(api, "GET", URL)).json() as JobJson;
    const after = await changed(change);
    const due = { ...before, ...expected };
    for (const [name, value] of Object.entries(due)) assert.deepEqual(after[name], value, `${JSON.stringify(change)}: ${name}`);
  }
});

test("an invalid update is rejected with the field", async () => {
  const cases: readonly (readonly [change: object, status: number, field: string | undefined])[] = [
    [{ schedule: { anchor: "2026-01-01T00:00:00Z" } }, 400, "schedule.anchor"],
    [{ schedule: { every: "PT1M", timezone: "UTC" } }, 400, "schedule.timezone"],
    [{ schedule: null }, 400, "schedule"],
    [{ schedule_time: null }, 400, "schedule"],
    [{ retry: { max_delay: "PT1S" } }, 422, "retry.max_delay"],
    [{ retry: { initial_delay: "soon" } }, 400, "retry.initial_delay"],
    [{ retry: { max_attempts: "5" } }, 400, "retry.max_attempts"],
    [{ labels: { team: null } }, 400, "labels.team"],
    [{ job_type: null }, 400, "job_type"],
  ];
  const { backend, change: changed } = await setUp();
  for (const [change, status, field] of cases) {
    const response = await changed(change);
    assert.deepEqual([response["status"], response["field"], response["outcome"]], [status, field, "rejected"], JSON.stringify(change));
  }
  assert.equal(backend.changes.length, 1);
});

test("a complete object replaces the job's current value (M1)", async () => {
  const retries = fc.record({
    max_attempts: fc.integer({ min: 1, max: 9 }),
    backoff: fc.constantFrom("fixed" as const, "exponential" as const),
    initial_delay: fc.constantFrom("PT1S", "PT5M"),
    max_delay: fc.constantFrom("PT1S", "PT1H"),
    multiplier: fc.nat(9),
    jitter: fc.constant(0.5),
  });
  const window = { start_at: "2026-01-01T00:00:00Z", end_at: "2027-01-01T00:00:00Z" };
  const bounds = { ...window, jitter: "PT5M", max_executions: 5, calendar: { name: "de", on_holiday: "skip" as const }, before: "PT1M" };
  const zoned = { timezone: "UTC", dst: { gap: "skip" as const, overlap: "both" as const } };
  const schedules = fc.constantFrom(
    { cron: "* * * * *", ...zoned, ...bounds },
    { every: "P1D", anchor: "2026-01-01T00:00", ...zoned, ...bounds },
    { any_of: [{ every: "PT5M" }], ...bounds },
  );
  const whole = fc.record({
    schedule: schedules,
    retry: retries,
    misfire: fc.record({ policy: fc.constant("skip" as const), within: fc.constant("PT1S"), max: fc.nat(9) }),
    placement: fc.record({ tags: fc.array(fc.constantFrom("a", "b")), mode: fc.constantFrom("any" as const, "all" as const) }),
  });
  await fc.assert(
    fc.property(whole, whole, (change, present) => {
      assert.deepEqual([isCompletePatch(change), mergedChange(change, present)], [true, structuredClone(change)]);
    }),
  );
});

test("a concurrent change is kept, because the update is merged again with the latest job (U1)", async () => {
  const { api, backend, change } = await setUp();
  let left = 3;
  backend.before = () => {
    if (left-- === 0) backend.before = undefined;
    const view = backend.jobs.get("a");
    assert.ok(view !== undefined);
    const { retry: was } = view.spec.class;
    const spec = { ...view.spec, class: { ...view.spec.class, retry: { ...was, initialMs: was.initialMs + 1_000 } } };
    backend.jobs.set("a", { ...view, spec, revision: view.revision + 1 });
  };
  assert.deepEqual((await change({ retry: { max_attempts: 5 } }))["retry"], { ...retry, max_attempts: 5, initial_delay: "PT6S" });
  backend.before = () => {
    const view = backend.jobs.get("a");
    if (view !== undefined) backend.jobs.set("a", { ...view, revision: view.revision + 1 });
  };
  const contended = await ask(api, "PUT", URL, { retry: { max_attempts: 6 } });
  assert.deepEqual([contended.statusCode, contended.json().code, contended.json().outcome], [409, "conflict", "rejected"]);
  assert.equal(backend.changes.length, 1 + 5 + limits.changeMergesMax);
});

test("a conditional update applies only if the job's revision still matches", async () => {
  const { api, backend, change } = await setUp();
  const tag = async (): Promise<string> => String((await ask(api, "GET", URL)).headers.etag);
  const first = await tag();
  assert.equal((await change({ priority: "low" }, { "if-match": first }))["revision"], 2);
  for (const stale of [first, "1", '"1"', `W/${first}, "7"`]) {
    const response = await change({ priority: "high" }, { "if-match": stale });
    assert.deepEqual([response["status"], response["code"], response["outcome"]], [412, "conflict", "rejected"], stale);
    assert.match(String(response["detail"]), /^a is now at revision 2, not 1/);
  }
  for (const [revision, current] of [
    [2, "2"],
    [3, '"3"'],
    [4, `"9.9", W/${first.replace(".1", ".4")}`],
    [5, "*"],
  ] as const) {
    assert.equal((await change({ priority: "medium" }, { "if-match": current }))["revision"], revision + 1, current);
  }
  assert.equal((await change({ priority: "low" }, { "if-match": "new" }))["field"], "If-Match");
  assert.deepEqual([(await change({ priority: "low", revision: 5 }))["status"], (await change({ revision: 6 }))["status"]], [412, 400]);
  const second = await tag();
  backend.before = () => {
    backend.before = undefined;
    const view = backend.jobs.get("a");
    if (view !== undefined) backend.jobs.set("a", { ...view, uid: 99 });
  };
  const late = await change({ priority: "low" }, { "if-match": second });
  assert.deepEqual([late["status"], late["detail"]], [412, "a was deleted and recreated; reload it and make your change again"]);
});

test("an edited GET response works as an update, unless the job has changed since", async () => {
  const { api, change } = await setUp();
  const shown = (await ask(api, "GET", URL)).json() as JobJson & typeof job;
  const edited = { ...shown, priority: "low", schedule: { ...shown.schedule, cron: "0 7 * * *" } };
  assert.deepEqual(await change(edited), { ...edited, revision: 2, schedule_text: "At 07:00, Europe/Berlin" });
  const late = await change({ ...shown, priority: "high" });
  assert.deepEqual([late["status"], late["code"]], [412, "conflict"]);
  const { api: other, change: changeOnce } = await setUp({ job_id: "a", job_type: "noop", schedule_time: "2026-12-01T00:00:00Z" });
  const once = (await ask(other, "GET", URL)).json() as JobJson;
  assert.equal((await changeOnce({ ...once, schedule_time: "2026-12-02T00:00:00Z" }))["next_run"], "2026-12-02T00:00:00.000Z");
});

test("a repeated request gets its first response, even if the job has changed (U2)", async () => {
  const { api, backend } = await setUp();
  const { etag } = (await ask(api, "GET", URL)).headers;
  const zone = { schedule: { timezone: "Europe/Paris" } };
  const key = { "idempotency-key": "k", "if-match": String(etag) };
  const first = await ask(api, "PUT", URL, zone, key);
  assert.deepEqual([first.statusCode, first.json()], [200, { status: "updated", job_id: "a" }]);
  const again = async () => ask(api, "PUT", URL, zone, key);
  assert.deepEqual((await again()).json(), first.json(), "its own change has moved the job on");
  await ask(api, "PUT", URL, { schedule: { every: "PT1M" } });
  assert.deepEqual((await again()).json(), first.json(), "an interval has no zone");
  const unconditional = { "idempotency-key": "k2" };
  const refused = await ask(api, "PUT", URL, zone, unconditional);
  assert.deepEqual([refused.statusCode, refused.json().field], [400, "schedule.timezone"]);
  backend.jobs.delete("a");
  assert.deepEqual((await again()).json(), first.json(), "the job is gone");
});

test("the error for a finished job says when it ended and how to rerun it", async () => {
  const { api, backend } = await setUp({ ...job, schedule: undefined, schedule_time: "2026-12-01T00:00:00Z" });
  const view = backend.jobs.get("a");
  assert.ok(view !== undefined);
  const requests = [
    ["PUT", URL, { priority: "low" }],
    ["PUT", URL, { schedule: { timezone: "UTC" } }],
    ["POST", `${URL}/trigger`, undefined],
  ] as const;
  const ends = [
    ["completed", /^a already finished \(completed\) at 2026-12-01T00:00:01.000Z; to run it again, /],
    ["cancelled", /^a was cancelled or deleted; to run it again, submit it again$/],
  ] as const;
  for (const [status, text] of ends) {
    backend.jobs.set("a", { ...view, status, endedAtMs: Date.UTC(2026, 11, 1, 0, 0, 1) });
    for (const [method, url, body] of requests) {
      const response = await ask(api, method, url, body);
      assert.deepEqual([response.statusCode, response.json().code], [404, "not_found"]);
      assert.match(response.json().detail, text);
    }
  }
  assert.match((await ask(api, "POST", "/api/v1/jobs/nobody/trigger")).json().detail, /^there is no job nobody/);
});

test("a job requires the tag of its pod template, through every kind of update", async () => {
  const own = await face();
  own.backend.jobTypes = () => ["container", "noop"];
  const pod = { ...job, job_type: "container", payload: { image: "i", template: "a" }, placement: { tags: ["eu"], mode: "any" } };
  const cases: readonly (readonly [change: object, tags: readonly string[]])[] = [
    [{ priority: "low" }, ["eu", "template:a"]],
    [{ payload: { image: "i", template: "b" } }, ["eu", "template:b"]],
    [{ job_type: "container", payload: { image: "i" } }, ["eu"]],
    [{ job_type: "noop", payload: null }, ["eu"]],
    [{ placement: null }, ["template:a"]],
    [{ job_type: "noop", payload: null, placement: { tags: ["eu", "template:a"], mode: "all" } }, ["eu"]],
    [{ job_type: "container", payload: { image: "i", template: "b" }, placement: null }, ["template:b"]],
    [{ placement: { tags: ["us", "template:b"], mode: "any" } }, ["template:a", "us"]],
  ];
  for (const [body, tags] of cases) assert.deepEqual((await (await setUp(pod, own)).change(body))["placement"], { tags, mode: "all" });
  assert.equal((await (await setUp(pod, own)).change({ placement }))["status"], 422);
});

test("an update that gives the type, payload and placement doesn't read the job first", async () => {
  const { api, backend } = await setUp();
  backend.queries.length = 0;
  assert.equal((await ask(api, "PUT", URL, { job_type: "noop", payload: null, placement })).statusCode, 200);
  assert.deepEqual(backend.queries, []);
});
