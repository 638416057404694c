// The requests sent by `pawl cluster pause --save` and `resume --from`. test/process/rollback.test.ts uses a real cluster.

import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { findHazards, type RestoredJob } from "../../src/cli/rollback/takeover.ts";
import { limits } from "../../src/limits.ts";
import { fakeServer, folder, ranWith, type Canned, type FakeServer } from "./helpers.ts";

type Job = { readonly job_id: string; readonly [field: string]: unknown };

const at = (minute: number): string => `2026-11-21T09:${String(minute).padStart(2, "0")}:00.000Z`;
const recurring = (id: string, fields: object = {}): Job => ({
  job_id: id,
  status: "scheduled",
  schedule: { cron: "* * * * *" },
  overlap: "allow",
  next_run: at(31),
  ...fields,
});
const oneOff = (id: string, minute: number): Job => ({
  job_id: id,
  status: "unknown",
  schedule: null,
  schedule_time: at(minute),
  next_run: null,
});
const added = { body: { operation_id: "1", status: "done", done: 1, began_at: at(30), reason: null, refusals: [] } };
const operations = [{ operation_id: "3", action: "backfill", status: "running", began_at: at(1) }];
const history = [
  { execution_id: null, status: "missed", scheduled_at: at(27) },
  { execution_id: "y-1", status: "failed", scheduled_at: at(25) },
  { execution_id: null, status: "missed", scheduled_at: at(21), range_to: at(24) },
  { execution_id: null, status: "unknown", scheduled_at: at(2), range_to: at(20) },
  { execution_id: "x-1", status: "cancelled", scheduled_at: at(1), start_time: at(1), end_time: at(29) },
];

function restored(
  t: TestContext,
  jobs: readonly Job[],
  queued: readonly object[] = [],
  keys: string[] = [],
  later = (): readonly object[] => [],
): Promise<FakeServer> {
  const recordKey =
    (response: Canned) =>
    (_: string, key: string): Canned => {
      keys.push(key);
      return response;
    };
  const listed = (url: string): Canned => {
    const ids = new URL(url, "http://localhost").searchParams.get("job_ids")?.split(",");
    return { body: jobs.filter(({ job_id: id }) => ids?.includes(id) ?? true) };
  };
  return fakeServer(t, {
    "GET /api/v1/cluster": { body: { cluster_id: "new", paused: { by: "restore", at: at(20) } } },
    "POST /api/v1/cluster/resume": { body: {} },
    "GET /api/v1/jobs": listed,
    "GET /api/v1/executions": (url) => ({ body: url.includes("queued") ? queued : url.includes("job_id") ? [...later(), ...history] : [] }),
    "GET /api/v1/operations": { body: operations },
    "POST /api/v1/operations/3/cancel": { body: {} },
    "POST /api/v1/executions/x-1/cancel": { body: {} },
    "POST /api/v1/dead-letters/late/redrive": recordKey({ body: {} }),
    "GET /api/v1/jobs/a": { body: jobs[0] },
    "GET /api/v1/jobs/a/why": { body: { at: at(30) } },
    "POST /api/v1/jobs/a/backfill": recordKey(added),
  });
}

function changes({ asked }: FakeServer): unknown[][] {
  return asked.filter(({ method }) => method !== "GET").map(({ url, body }) => [url.slice("/api/v1/".length), ...(body ? [body] : [])]);
}

function fileOf(t: TestContext, value: object): string {
  const file = join(folder(t), "saved.json");
  writeFileSync(file, JSON.stringify(value));
  return file;
}

test("--from TIME first cancels the backup's runs, then runs only what was due since", async (t) => {
  const queued = [
    { execution_id: "x-1", job_id: "a", scheduled_at: at(1) },
    { execution_id: "x-9", job_id: "a", scheduled_at: at(21) },
  ];
  const jobs = [recurring("a"), recurring("off", { status: "paused", next_run: null }), oneOff("early", 9), oneOff("late", 10)];
  const fake = await restored(t, jobs, queued);
  const { code, stdout } = await ranWith(["cluster", "resume", "--from", "2026-11-21T10:10:00+01:00"], { env: fake.env });
  assert.equal(code, 0);
  assert.match(stdout, /^resumed; added 2 runs, and cancelled 1 run that would have run twice\nother overdue runs start /);
  assert.deepEqual(changes(fake).slice(0, 3), [["operations/3/cancel"], ["executions/x-1/cancel"], ["cluster/resume"]]);
  assert.deepEqual(changes(fake).slice(3).sort(), [
    ["dead-letters/late/redrive", {}],
    ["jobs/a/backfill", { from: at(10), to: at(24) }],
  ]);
});

test("--dry-run lists what would be stopped, and only reads", async (t) => {
  const fake = await restored(t, [recurring("a"), recurring("gone")], [{ execution_id: "x-1", job_id: "a", scheduled_at: at(1) }]);
  const file = fileOf(t, { cluster_id: "old", jobs: [{ job_id: "a", next_run: at(12) }], waiting: [] });
  const preview = (...flags: string[]) => ranWith(["cluster", "resume", "--dry-run", ...flags], { env: fake.env });
  const { code, stdout, stderr } = await preview("--from", file);
  assert.equal(code, 0);
  assert.match(stdout, /^would cancel operation 3\nwould cancel run x-1 of a\ngone: would be paused, because .*\nwould check 1 job /);
  assert.match(stderr, /doesn't count the runs/);
  assert.deepEqual(JSON.parse((await preview("--from", at(10), "--json")).stdout).would_check, ["a", "gone"]);
  assert.equal((await preview("--from", fileOf(t, { cluster_id: "new", jobs: [], waiting: [] }))).code, 1);
  assert.equal((await preview()).code, 2);
  assert.deepEqual(changes(fake), []);
});

test("a repeated command sends the same idempotency keys, a different one for each request", async (t) => {
  const keys: string[] = [];
  const { env } = await restored(t, [recurring("a"), oneOff("late", 10)], [], keys);
  await ranWith(["cluster", "resume", "--from", at(10)], { env });
  await ranWith(["cluster", "resume", "--from", at(10)], { env });
  assert.deepEqual([keys.length, new Set(keys).size], [4, 2]);
});

test("a waiting run that the backup lacks is added, and jobs that can't catch up are named", async (t) => {
  const jobs = [recurring("a"), recurring("held", { next_run: at(5) }), recurring("off", { status: "paused", next_run: null })];
  const fake = await restored(t, [...jobs, recurring("load", { schedule: null, depends_on: [], next_run: null })]);
  const saved = ["a", "held", "off", "load"].map((id) => ({ job_id: id, next_run: at(12) }));
  const file = fileOf(t, { cluster_id: "old", jobs: saved, waiting: [{ execution_id: "x-2", job_id: "a", scheduled_at: at(7) }] });
  const { code, stderr } = await ranWith(["cluster", "resume", "--from", file], { env: fake.env });
  assert.equal(code, 1);
  assert.match(stderr, /off: it is paused; .*09:12:00Z\n/);
  assert.match(stderr, /load: its waiting run .*held: it is held up, /s);
  const periods = changes(fake)
    .slice(2)
    .map(([, period]) => period);
  assert.deepEqual(periods, [
    { from: at(7), to: at(7), max_concurrent: 10_000 },
    { from: at(12), to: at(24) },
  ]);
});

test("a run with steps that the backup lacks is named, and doesn't start over", async (t) => {
  const fake = await restored(t, [oneOff("order", 7)]);
  const waiting = [{ execution_id: "x-2", job_id: "order", scheduled_at: at(7), has_steps: true }];
  const file = fileOf(t, { cluster_id: "old", jobs: [{ job_id: "order", next_run: null }], waiting });
  const { stderr } = await ranWith(["cluster", "resume", "--from", file], { env: fake.env });
  assert.match(stderr, /order: its run of .* had stored steps/);
  assert.deepEqual(changes(fake).slice(2), []);
});

test("regular runs that a backfill displaced are added, unless the job can't catch up", async (t) => {
  const ran = (minute: number, start: number, end?: number): object => ({
    scheduled_at: at(minute),
    status: end ? "failed" : "running",
    start_time: at(start),
    end_time: end ? at(end) : null,
  });
  const backfilled = (minute: number, start: number, end?: number): object => ({ ...ran(minute, start, end), kind: "backfill" });
  const skip = (minute: number, more = {}): object => ({
    execution_id: null,
    status: "skipped",
    reason: "overlap",
    scheduled_at: at(minute),
    ...more,
  });
  const slow = [backfilled(10, 30, 33), skip(31, { range_to: at(31), range_count: 30 })];
  /**
   * Each row has:
   * - the history records that each backfill adds
   * - the minutes that must be backfilled again
   * - the expected stderr
   * - optional job fields
   */
  const table: readonly (readonly [readonly object[][], readonly number[], RegExp, object?])[] = [
    [
      [
        [backfilled(10, 30, 32), skip(31)],
        [backfilled(31, 32, 34), skip(33)],
        [backfilled(33, 34, 35), skip(36)],
      ],
      [31, 33],
      /repeat the command\n$/,
    ],
    [[[ran(29, 30, 32), skip(31)], [backfilled(31, 32, 33)]], [31], /repeat the command\n$/],
    [[slow], [], /a: its runs are too slow/],
    [[slow, [backfilled(31, 33, 34)]], [31], /repeat the command\n$/, { max_concurrent: 9, overlap: "queue" }],
    [[[{ scheduled_at: at(2), status: "queued", attempt: 1 }]], [], /repeat the command\n$/],
    [[[{ scheduled_at: at(29), status: "queued", attempt: 0 }]], [], /a: it hasn't caught up/],
    [[[backfilled(10, 30), skip(31)]], [], /a: it hasn't caught up/],
  ];
  for (const [rounds, minutes, expected, fields] of table) {
    const keys: string[] = [];
    const fake = await restored(t, [recurring("a", { overlap: "skip", ...fields })], [], keys, () => rounds.slice(0, keys.length).flat());
    assert.match((await ranWith(["cluster", "resume", "--from", at(10)], { env: fake.env })).stderr, expected);
    assert.deepEqual(
      changes(fake)
        .slice(3)
        .map(([, period]) => period),
      minutes.map((minute) => ({ from: at(minute), to: at(minute) })),
    );
  }
});

test("a job that no node can run holds the command only briefly", async (t) => {
  const waiting = { scheduled_at: at(29), status: "queued", attempt: 0, waiting_for: { reason: "placement", text: "no node is up" } };
  const fake = await restored(t, [recurring("a", { overlap: "skip" })], [], [], () => [waiting]);
  assert.match((await ranWith(["cluster", "resume", "--from", at(10)], { env: fake.env })).stderr, /\na: it hasn't caught up/);
  const polls = fake.asked.filter(({ url }) => url.includes("executions?job_id=a")).length;
  assert.ok(polls > 2 && polls < (2 * limits.takeoverWaitMaxMs) / limits.operationPollMs, `${polls} polls`);
});

test("a job whose node is away for a moment, long after the resume, still catches up", async (t) => {
  const backfill = { kind: "backfill", scheduled_at: at(10), status: "running", start_time: at(30) };
  const away = { ...backfill, status: "queued", waiting_for: { reason: "placement", text: "no node is up" } };
  let reads = 0;
  const later = (): object[] => [++reads < 40 ? backfill : reads < 43 ? away : { ...backfill, status: "completed", end_time: at(31) }];
  const { env } = await restored(t, [recurring("a", { overlap: "skip" })], [], [], later);
  assert.equal((await ranWith(["cluster", "resume", "--from", at(10)], { env })).code, 0);
});

test("a chained job that skipped a run while its upstream job caught up is named", async (t) => {
  const chained = (id: string, overlap: string): Job => recurring(id, { schedule: null, depends_on: [], next_run: null, overlap });
  const jobs = [recurring("a"), chained("skips", "skip"), chained("merges", "queue")];
  const file = fileOf(t, { cluster_id: "old", jobs: jobs.map(({ job_id }) => ({ job_id, next_run: null })), waiting: [] });
  for (const [reason, code, expected] of [
    ["overlap", 1, /^skips: it was busy /],
    ["paused", 0, /^$/],
  ] as const) {
    const { env } = await restored(t, jobs, [], [], () => [{ execution_id: null, status: "skipped", reason, scheduled_at: at(31) }]);
    const done = await ranWith(["cluster", "resume", "--from", file], { env });
    assert.equal(done.code, code);
    assert.match(done.stderr, expected);
    assert.doesNotMatch(done.stderr, /merges/);
  }
});

test("with --from TIME too, a chained job is checked only after its upstream catches up", async (t) => {
  const jobs = [recurring("a"), recurring("skips", { schedule: null, depends_on: [{ job_id: "a" }], next_run: null, overlap: "skip" })];
  const backfill = { kind: "backfill", scheduled_at: at(10), status: "running", start_time: at(30) };
  const skipped = { execution_id: null, status: "skipped", reason: "overlap", scheduled_at: at(40) };
  let reads = 0;
  const later = (): object[] => (++reads < 5 ? [backfill] : [{ ...backfill, status: "completed", end_time: at(31) }, skipped]);
  const { env } = await restored(t, jobs, [], [], later);
  assert.match((await ranWith(["cluster", "resume", "--from", at(10)], { env })).stderr, /\nskips: it was busy /);
});

test("a limited or finished job gets no extra runs, and only the runs it missed are reported", async (t) => {
  const skipped = { execution_id: null, status: "skipped", reason: "overlap", scheduled_at: at(31) };
  const backfilled = (minute: number): object => ({
    kind: "backfill",
    status: "completed",
    scheduled_at: at(minute),
    start_time: at(32),
    end_time: at(32),
  });
  const file = fileOf(t, { cluster_id: "old", jobs: [{ job_id: "a", next_run: at(12), executions_made: 1 }], waiting: [] });
  const table: readonly (readonly [object, RegExp])[] = [
    [{ executions_made: 1 }, /^$/],
    [{ status: "completed", next_run: null }, /^a: it has finished .* from \S+ \S+:31:\S+ to [^\n]+\n$/],
  ];
  for (const [fields, expected] of table) {
    const fake = await restored(t, [recurring("a", { overlap: "skip", ...fields })], [], [], () => [skipped, backfilled(24)]);
    assert.match((await ranWith(["cluster", "resume", "--from", file], { env: fake.env })).stderr, expected);
    assert.deepEqual(changes(fake).at(-1), ["cluster/resume"]);
  }
});

test("a wrong --from, or a pause that isn't a restore's, changes nothing", async (t) => {
  const fake = await fakeServer(t, {
    "GET /api/v1/cluster": { body: { cluster_id: "new", paused: { by: "anna", at: at(20) } } },
    "GET /api/v1/executions": { body: [] },
    "GET /api/v1/jobs": { body: [] },
  });
  const table: readonly (readonly [string, RegExp])[] = [
    ["nothing.json", /can't read nothing.json/],
    [fileOf(t, { cluster_id: "old" }), /wasn't written by/],
    ["2026-11-21T09:00:00", /needs a time zone/],
    [at(59), /in the future/],
    [at(10), /paused by anna, not by/],
  ];
  for (const [from, refusal] of table) {
    assert.match((await ranWith(["cluster", "resume", "--from", from], { env: fake.env })).stderr, refusal);
  }
  assert.deepEqual(changes(fake), []);
});

test("a time before the backup doesn't repeat what the backup had done", async (t) => {
  const fake = await restored(t, [recurring("a")]);
  await ranWith(["cluster", "resume", "--from", at(0)], { env: fake.env });
  assert.deepEqual(changes(fake).at(-1), ["jobs/a/backfill", { from: at(2), to: at(24) }]);
});

test("jobs that would run wrongly after the restore are found", () => {
  const after = (id: string, on: string): object => ({ schedule: null, next_run: null, depends_on: [{ job_id: id, on }] });
  const once = (minute: number): object => ({ schedule: null, next_run: at(minute) });
  /** Columns: the job in the backup, the job at the pause, the expected warning. */
  const table: readonly (readonly [object, object | undefined, RegExp])[] = [
    [{}, {}, /^$/],
    [{}, undefined, /^true .*finished, or was paused or deleted/],
    [once(15), undefined, /^$/],
    [once(40), undefined, /^true .*finished/],
    [once(40), once(40), /^$/],
    [once(40), once(50), /^true .*time was changed/],
    [{ executions_made: 2 }, { executions_made: 2 }, /^$/],
    [{ executions_made: 2 }, { executions_made: 5 }, /^true .*last 3 runs/],
    [after("due", "success"), {}, /^$/],
    [after("due", "failure"), {}, /^true .*failure of due/],
    [after("other", "completion"), {}, /^$/],
    [after("cut", "completion"), {}, /^true .*completion of cut/],
    [after("other", "success"), { met: "x" }, /^false .*were x at the pause, but are none/],
  ];
  for (const [now, then, expected] of table) {
    const jobs = [recurring("job", now), recurring("due", once(15))].map((job) => ({ ...job, met: "" }) as RestoredJob);
    const backlog = { cluster_id: "old", jobs: then ? [{ job_id: "job", next_run: null, ...then }] : [], waiting: [] };
    const found = findHazards(backlog, { jobs, restoredAt: at(20), interrupted: new Set(["cut"]) });
    assert.match(found.map(({ mustPause, text }) => `${mustPause} ${text}`).join(), expected, JSON.stringify([now, then]));
  }
});

test("nothing is saved while a run or an operation is in progress", async (t) => {
  const busy = await restored(t, []);
  const refused = await ranWith(["cluster", "pause", "--save", join(folder(t), "saved.json")], { env: busy.env });
  assert.deepEqual([/operation 3 \(backfill\) is still running/.test(refused.stderr), changes(busy)], [true, []]);
  const fake = await fakeServer(t, {
    "GET /api/v1/operations": { body: [] },
    "POST /api/v1/cluster/pause": { body: { status: "paused" } },
    "GET /api/v1/nodes": { body: [{ running: 0 }, { running: 2 }] },
  });
  const file = join(folder(t), "saved.json");
  const { stderr } = await ranWith(["cluster", "pause", "--save", file], { env: fake.env });
  assert.match(stderr, /the cluster is paused, but 2 runs are still in progress; repeat the command with --wait/);
  assert.equal(existsSync(file), false);
});
