// Tests what the CLI sends and prints for bulk operations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BACKFILL_RESULTS } from "../../src/cli/commands/operation.ts";
import { limits } from "../../src/limits.ts";
import { NOW_MS, fakeServer, ranWith } from "./helpers.ts";

// oxfmt-ignore
const begun = {
  operation_id: "7", action: "pause", select: { labels: { team: "a" } }, dry_run: false, rate: null, status: "running", reason: null,
  began_by: "admin", began_at: "2026-11-21T09:00:00.000Z", ended_at: null, done: 0, refused: 0, left: 9, refusals: [],
};
const refusals = [{ job_id: "job-3", code: "has_dependants", message: "others run after it" }];

test("jobs are selected by filter, and the summary lists any that were rejected", async (t) => {
  const ended = { ...begun, status: "done", done: 8, refused: 1, left: 0, refusals };
  const fake = await fakeServer(t, {
    "POST /api/v1/operations/preview": { body: { total: 9, refused: 0, paused: 0, managed: 0, sample: [], complete: true } },
    "POST /api/v1/operations": { body: begun },
    "GET /api/v1/operations/7": { body: ended },
  });
  const paused = await ranWith(["job", "pause", "--select", "team=a,tier=b", "--status", "scheduled", "--rate", "5"], { env: fake.env });
  assert.deepEqual([paused.code, paused.stdout, paused.stderr], [1, "paused 8 jobs, refused 1\n", "job-3: others run after it\n"]);
  assert.deepEqual(fake.asked[0]?.body, { action: "pause", select: { labels: { team: "a", tier: "b" }, status: "scheduled" }, rate: 5 });
  await ranWith(["job", "pause", "--select", "what=a, b,tier=b"], { env: fake.env });
  assert.deepEqual(fake.asked.at(-2)?.body, { action: "pause", select: { labels: { what: "a, b", tier: "b" } } });
  await ranWith(["job", "pause", "--search", "a report"], { env: fake.env });
  assert.deepEqual(fake.asked.at(-2)?.body, { action: "pause", select: { search: "a report" } });
  await ranWith(["job", "trigger", "--queue", "a", "--skip-paused"], { env: fake.env });
  assert.deepEqual(fake.asked.at(-2)?.body, { action: "trigger", select: { queue: "a", paused: false } });
  await ranWith(["job", "rm", "--all", "--dry-run", "--running"], { env: fake.env });
  assert.deepEqual(fake.asked.at(-2)?.body, { action: "cancel", select: {}, all: true, dry_run: true, running: "cancel" });
});

test("a dry run names some jobs", async (t) => {
  const ended = { body: { ...begun, status: "done", done: 4 } };
  const operations = { "POST /api/v1/operations": ended, "GET /api/v1/operations/7": ended };
  const body = { total: 3, refused: 1, paused: 2, managed: 0, sample: ["a", "b"], complete: true };
  const current = await fakeServer(t, { ...operations, "POST /api/v1/operations/preview": { body } });
  const busy = await fakeServer(t, { ...operations, "POST /api/v1/operations/preview": { status: 429, body: { code: "overloaded" } } });
  for (const [{ env }, line, expected] of [
    [current, "trigger --all", /^$/],
    [current, "rm --all --dry-run --dependants", /^a, b and 1 more\nany other jobs that run after these/],
    [busy, "trigger --all --dry-run", /^$/],
  ] as const) {
    const { code, stderr } = await ranWith(["job", ...line.split(" ")], { env });
    assert.equal(code, 0, line);
    assert.match(stderr, expected, line);
  }
});

test("giving neither or both of names and a filter is an error", async (t) => {
  const fake = await fakeServer(t, {});
  const table: readonly (readonly [string, RegExp])[] = [
    ["job pause", /name the jobs, or use --select label=value or --all/],
    ["job rm", /name the jobs/],
    ["job pause --dry-run", /name the jobs/],
    ["job resume x --all", /either job names or a filter/],
    ["job trigger x --rate 5", /either job names or --rate/],
    ["job trigger --skip-paused", /name the jobs/],
    ["job trigger x --skip-paused", /either job names or --skip-paused/],
    ["job pause --select team", /--select: expected name=value/],
  ];
  for (const [line, message] of table) {
    const { code, stderr } = await ranWith(line.split(" "), { env: fake.env });
    assert.equal(code, 2, line);
    assert.match(stderr, message, line);
  }
  assert.equal(fake.asked.length, 0);
});

test("a bulk backfill gives all unpaused recurring jobs the same start, and continues after a rejection", async (t) => {
  const job = (id: string, fields: object = {}): object => ({
    job_id: id,
    status: "scheduled",
    schedule: { cron: "* * * * *" },
    labels: { a: "1", b: "2" },
    ...fields,
  });
  const items = [
    job("gone"),
    job("slow"),
    job("plain"),
    job("all@web1", { status: "running" }),
    job("all", { copies: {} }),
    job("held", { status: "paused" }),
    job("once", { schedule: null }),
    job("boot", { schedule: { at_boot: true } }),
    job("other", { labels: { a: "1" } }),
  ];
  const ran = { body: { ...begun, action: "backfill", status: "done", done: 2 } };
  const fake = await fakeServer(t, {
    "GET /api/v1/jobs": { body: items },
    "POST /api/v1/jobs/plain/backfill": ran,
    "POST /api/v1/jobs/all%40web1/backfill": ran,
    "POST /api/v1/jobs/slow/backfill": { body: begun },
  });
  const backfill = (words: string): ReturnType<typeof ranWith> => ranWith(`job backfill --from 1h ${words}`.split(" "), { env: fake.env });
  const { code, stdout, stderr } = await backfill("--select a=1,b=2");
  assert.deepEqual([code, stdout.split("\n").at(-3), stderr.split(":")[0]], [1, "checked 4 jobs: added 4 runs, refused 1", "gone"]);
  assert.match(stdout, /^slow: finished; its runs are not counted/m);
  const period = { from: new Date(NOW_MS - 3_600_000).toISOString() };
  assert.deepEqual(
    fake.asked.flatMap(({ body }) => body ?? []),
    [period, period, period, period],
  );
  for (const words of ["--dry-run", "plain --all"]) assert.match((await backfill(words)).stderr, /either name one job/);
});

test("a bulk backfill waits while the cluster is at its limit of operations", async (t) => {
  // Return 429 often enough to exhaust the client's own retries.
  const responses = Array.from({ length: 10 }, () => ({ status: 429, body: { code: "overloaded", detail: "no room" } }));
  const fake = await fakeServer(t, {
    "GET /api/v1/jobs": { body: [{ job_id: "a", status: "scheduled", schedule: { cron: "* * * * *" } }] },
    "POST /api/v1/jobs/a/backfill": () => responses.pop() ?? { body: { ...begun, status: "done", done: 2 } },
  });
  const { code, stdout, stderr } = await ranWith("job backfill --from 1h --all".split(" "), { env: fake.env });
  assert.deepEqual([code, stdout, stderr], [0, `a: 2\nchecked 1 job: added 2 runs\n${BACKFILL_RESULTS}\n`, "waiting: no room\n"]);
});

test("a bulk backfill rejects too many jobs before it starts any", async (t) => {
  const job = { job_id: "a", status: "scheduled", schedule: { cron: "* * * * *" } };
  const fake = await fakeServer(t, { "GET /api/v1/jobs": { body: Array.from({ length: limits.backfillJobsMax + 1 }, () => job) } });
  const { code, stderr } = await ranWith("job backfill --from 1h --all".split(" "), { env: fake.env });
  assert.deepEqual([code, /up to 100000 jobs/.test(stderr), fake.asked.length], [1, true, 1]);
});

test("a command that loses track of its operation doesn't advise repeating it", async (t) => {
  const starting = { status: 503, body: { code: "unavailable", detail: "it is starting; try again in a moment", outcome: "rejected" } };
  const { env } = await fakeServer(t, { "POST /api/v1/operations": { body: begun }, "GET /api/v1/operations/7": starting });
  const { stderr } = await ranWith(["job", "trigger", "--all"], { env });
  assert.match(stderr, /operation 7 has begun.* `pawl operation get 7` .*\(the outcome is unknown\)\n$/);
});
