// The requests and output of `pawl job add --after`, `pawl job graph`, `pawl dead-letter` and `pawl alert`.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { JobGraph } from "../../src/client/index.ts";
import { graphTable } from "../../src/cli/commands/graph.ts";
import { fakeServer, ranWith, type Canned, type Ran } from "./helpers.ts";

const AT = "2026-11-21T09:00:00.000Z";
const rowsOf = ({ stdout }: Ran): string[][] =>
  stdout
    .trimEnd()
    .split("\n")
    .slice(1)
    .map((line) => line.split(/ {2,}/));

test("--after takes an optional condition, and ids may contain colons", async (t) => {
  const fake = await fakeServer(t, { "POST /api/v1/jobs": { status: 201, body: { status: "submitted", job_id: "load" } } });
  const sent = async (...flags: string[]): Promise<unknown> => {
    assert.equal((await ranWith(["job", "add", "--type", "noop", ...flags], { env: fake.env })).code, 0);
    return fake.asked.at(-1)?.body;
  };
  assert.deepEqual(await sent("--after", "extract", "--after", "etl:cleanup:completion", "--after", "etl:a", "--keep-result"), {
    job_type: "noop",
    keep_result: true,
    depends_on: [{ job_id: "extract" }, { job_id: "etl:cleanup", on: "completion" }, { job_id: "etl:a" }],
  });
  const both = await ranWith(["job", "add", "--after", "a", "--every", "1h", "--type", "noop"], { env: fake.env });
  assert.deepEqual([both.code, both.stderr], [2, "pawl: give only one of --every and --after\n"]);
});

test("a job with dependants is deleted only with --dependants", async (t) => {
  const refused = { status: 409, body: { code: "has_dependants", detail: "load runs after it; delete it too: dependants=cancel" } };
  const done = { body: { status: "cancelled", job_id: "a" } };
  const fake = await fakeServer(t, { "DELETE /api/v1/jobs/a": (url) => (url.includes("dependants=cancel") ? done : refused) });
  const { code, stderr } = await ranWith(["job", "rm", "a"], { env: fake.env });
  assert.deepEqual([code, stderr], [1, "pawl: load runs after it; delete it too: --dependants\n"]);
  assert.equal((await ranWith(["job", "delete", "a", "--dependants"], { env: fake.env })).stdout, "deleted a\n");
});

const node = (id: string, last: "completed" | "failed" | null = null): JobGraph["nodes"][number] => {
  return { job_id: id, status: "waiting", state: "idle", last_status: last, running: 0 };
};
const edge = (from: string, to: string, met = false): JobGraph["edges"][number] => ({ from, to, on: "success", met });
const bare = (_: unknown, text: string): string => text;

test("a small graph shows all upstream and downstream jobs", async (t) => {
  const graph: JobGraph = {
    nodes: [node("load"), node("extract", "completed"), node("fetch", "completed"), node("clean"), node("report")],
    edges: [edge("fetch", "extract"), edge("extract", "load", true), edge("clean", "load"), edge("fetch", "clean"), edge("load", "report")],
    more: 0,
  };
  const fake = await fakeServer(t, { "GET /api/v1/jobs/load/graph": { body: graph } });
  const { stdout, stderr } = await ranWith(["job", "graph", "load"], { env: fake.env });
  assert.equal(
    stdout,
    `${[
      "JOB          STATUS     LAST RUN   NEEDS",
      "load         waiting",
      "runs after",
      "  clean      waiting               success of clean",
      "    fetch    waiting    completed  success of fetch",
      "  extract    waiting    completed  success of extract, done",
      "    fetch    see above             success of fetch",
      "followed by",
      "  report     waiting               success of load",
    ].join("\n")}\n`,
  );
  assert.equal(stderr, "");
});

test("a graph shows which run of the root job a job waits for", () => {
  const report = { ...node("report"), awaited_run: { execution_id: "c-7", job_id: "extract" } };
  const edges = [edge("slow", "report", false), edge("quick", "report", true)];
  const { rows } = graphTable({ nodes: [report, node("slow"), node("quick")], edges, more: 0 }, "report", 3, bare);
  assert.deepEqual(
    rows.slice(2).map((row) => row.at(-1)),
    ["success of slow for run c-7 of extract", "success of quick, done"],
  );
});

test("a large graph shows the nearest jobs, failed ones first, and counts the rest", () => {
  const many = Array.from({ length: 300 }, (_, at) => `up-${at}`);
  const graph: JobGraph = {
    nodes: [node("load"), ...many.map((id, at) => node(id, at === 250 ? "failed" : "completed")), node("far")],
    edges: [...many.map((id, at) => edge(id, "load", at !== 250)), edge("far", "up-0")],
    more: 40,
  };
  const { rows, left } = graphTable(graph, "load", 3, bare);
  assert.deepEqual(
    rows.map(([text]) => text),
    ["load", "runs after", "  up-250", "  up-0", "    and 1 more", "  up-1", "  and 297 more"],
  );
  assert.equal(left, 298 + 40);
  assert.deepEqual(graphTable({ nodes: [node("a")], edges: [], more: 0 }, "a", 3, bare).rows[1], ["no job runs before or after it"]);
});

// oxfmt-ignore
const deadLetter = {
  job_id: "load", execution_id: "x-7", job_type: "http", namespace: "default", status: "failed", error: "no such host", attempts: 3,
  scheduled_at: AT, ended_at: AT, failures: 4, failing_since: "2026-11-20T09:00:00.000Z",
} as const;

test("dead letters are listed, and counted by error", async (t) => {
  const errors = { count: 9, errors: [{ error: "no such host", count: 9, newest_at: AT, jobs: ["a", "b", "c", "d"] }] };
  const fake = await fakeServer(t, {
    "GET /api/v1/dead-letters": { body: [deadLetter] },
    "GET /api/v1/dead-letters/errors": { body: errors },
  });
  const listed = await ranWith(["dead-letter", "ls", "--error", "host", "--namespace", "prod"], { env: fake.env });
  assert.deepEqual(rowsOf(listed), [["load", "2026-11-21 09:00:00Z", "4", "3", "no such host"]]);
  assert.match(fake.asked[0]?.url ?? "", /error=host&namespace=prod/);
  const counted = await ranWith(["dead-letter", "ls", "--by-error"], { env: fake.env });
  assert.deepEqual(rowsOf(counted), [["9", "2026-11-21 09:00:00Z", "no such host", "a, b, c, ..."]]);
});

test("a dead letter is shown with the details for triage", async (t) => {
  const attempt = { attempt: 3, fencing_token: "1", node_id: "n", start_time: AT, end_time: AT, status: "failed", error: "no such host" };
  const fake = await fakeServer(t, {
    "GET /api/v1/dead-letters": { body: [deadLetter] },
    "GET /api/v1/jobs/load": { body: { job_id: "load", payload: { url: "http://x/" } } },
    "GET /api/v1/jobs/loa": { body: { job_id: "loa" } },
    "GET /api/v1/executions": { body: [{ execution_id: "x-2", scheduled_at: "2026-11-19T09:00:00.000Z" }] },
    "GET /api/v1/executions/x-7": { body: { execution_id: "x-7", attempts: [attempt] } },
    "GET /api/v1/executions/x-7/logs": { body: [{ attempt: 3, stream: "response", text: "nothing", truncated: false }] },
  });
  const { stdout } = await ranWith(["dead-letter", "show", "load"], { env: fake.env });
  for (const part of [
    /error +no such host/,
    /failures +4 unhandled, since 2026-11-20/,
    /last_success +2026-11-19 09:00:00Z \(x-2\)/,
    /attempts +#3 failed on n/,
    /payload +\{"url":"http:\/\/x\/"\}/,
    /response of attempt 3:\nnothing\n/,
  ])
    assert.match(stdout, part);
  const other = await ranWith(["dead-letter", "show", "loa"], { env: fake.env });
  assert.deepEqual([other.code, /loa has nothing to redrive/.test(other.stderr)], [4, true]);
});

test("--all redrives every match by execution id, page by page, and reports rejections", async (t) => {
  const first = [{ ...deadLetter, refusal: null }];
  const second = [{ ...deadLetter, job_id: "z", execution_id: null, refusal: null }];
  const next = { link: '</api/v1/dead-letters?cursor=load>; rel="next"' };
  const refused = [{ job_id: "z", code: "conflict", message: "somebody has decided about it already" }];
  const fake = await fakeServer(t, {
    "GET /api/v1/dead-letters": (url): Canned => (url.includes("cursor=load") ? { body: second } : { body: first, headers: next }),
    "POST /api/v1/dead-letters/redrive": { body: { redriven: 1, refused } },
    "POST /api/v1/dead-letters/load/redrive": { body: { status: "redriven", job_id: "load", execution_id: "x-8" } },
  });
  const redrive = (...words: string[]): Promise<Ran> => ranWith(["dead-letter", "redrive", ...words], { env: fake.env });
  const dry = await redrive("--all", "--dry-run");
  assert.deepEqual([dry.code, dry.stdout, dry.stderr], [0, "load\nz\n", "2 jobs would run again\n"]);
  const changes = (): readonly unknown[] => fake.asked.filter(({ method }) => method === "POST").map(({ body }) => body);
  assert.deepEqual(changes(), []);
  const all = await redrive("--all", "--error", "host");
  assert.deepEqual([all.code, all.stdout, all.stderr], [1, "redriven 1, refused 1\n", "z: somebody has decided about it already\n"]);
  assert.deepEqual(changes(), [{ jobs: [{ job_id: "load", execution_id: "x-7" }, { job_id: "z" }] }]);
  assert.equal((await redrive("load")).stdout, "redriven load x-8\n");
  for (const wrong of [[], ["--error", "host"], ["load", "--all"]]) assert.equal((await redrive(...wrong)).code, 2, wrong.join(" "));
});

test("a failure is set aside with a reason", async (t) => {
  const fake = await fakeServer(t, { "DELETE /api/v1/dead-letters/a": { body: { status: "put_aside", job_id: "a" } } });
  assert.equal((await ranWith(["dead-letter", "aside", "a", "--reason", "a known one"], { env: fake.env })).stdout, "set aside a\n");
  assert.match(fake.asked[0]?.url ?? "", /reason=a\+known\+one/);
  assert.equal((await ranWith(["dead-letter", "aside", "a"], { env: fake.env })).code, 2);
});

test("an alert is built from its receiver, events and filter, and named after its channel by default", async (t) => {
  let taken = 1;
  const submit = (): Canned =>
    taken-- > 0
      ? { status: 409, body: { code: "exists", detail: "there is one" } }
      : { status: 201, body: { status: "submitted", job_id: "alert-email-2" } };
  const fake = await fakeServer(t, { "PUT /api/v1/secrets/*": { body: { name: "a" } }, "POST /api/v1/jobs": submit });
  const add = (...words: string[]): Promise<Ran> => ranWith(["alert", "add", ...words], { env: fake.env });
  const made = await add("--on", "failed", "--on", "missed", "--email", "ops@example.com");
  assert.deepEqual([made.code, made.stdout], [0, "submitted alert-email-2\n"]);
  const email = { job_type: "email", payload: { to: "ops@example.com" }, alert: { on: ["failed", "missed"] } };
  assert.deepEqual(
    fake.asked.map(({ body }) => body),
    ["alert-email", "alert-email-2"].map((id) => ({ job_id: id, ...email })),
  );
  await add("both", "--on", "failed,missed", "--email", "ops@example.com", "--email", "dba@example.com");
  assert.deepEqual(fake.asked.at(-1)?.body, { job_id: "both", ...email, payload: { to: "ops@example.com,dba@example.com" } });
  const scope = ["--match", "etl-*", "--namespace", "prod", "--label", "tier=1"];
  await add("late", "--on", "overdue", "--after", "30m", "--every", "10m", ...scope, "--webhook", "http://127.0.0.1/x");
  const secret = fake.asked.at(-2);
  assert.deepEqual(secret?.body, { value: "http://127.0.0.1/x" });
  assert.deepEqual(fake.asked.at(-1)?.body, {
    job_id: "late",
    job_type: "http",
    payload: { url: { $secret: secret.url.split("/").at(-1) } },
    alert: {
      on: ["overdue"],
      after: "PT1800S",
      at_most_every: "PT600S",
      match: { namespace: "prod", job_id: "etl-*", labels: { tier: "1" } },
    },
  });
  await add("own", "--in", "prod", "--email", "ops@example.com");
  const inProd = { namespace: "prod", alert: { on: ["failed"], match: { namespace: "prod" } } };
  assert.deepEqual(fake.asked.at(-1)?.body, { job_id: "own", ...email, ...inProd });
  const requestCount = fake.asked.length;
  const twoScopes = ["--email", "a", "--in", "a", "--namespace", "b"];
  for (const wrong of [[], ["--email", "a", "--slack", "b"], ["--slack", "no-url"], twoScopes]) assert.equal((await add(...wrong)).code, 2);
  assert.match((await add("--email", "a", "--in", "*")).stderr, /^pawl: --in: expected [^;]*$/);
  assert.equal(fake.asked.length, requestCount);
});

test("alert test waits for the outcome, and explains a failed delivery", async (t) => {
  let runs: readonly object[] = [];
  const fake = await fakeServer(t, {
    "POST /api/v1/alerts/a/test": { body: { status: "triggered", job_id: "a", execution_id: "x-1" } },
    "GET /api/v1/executions/x-1": () => {
      const [run, ...rest] = runs;
      if (rest.length > 0) runs = rest;
      return { body: run };
    },
  });
  const testAlert = (...states: object[]): Promise<Ran> => {
    runs = states;
    return ranWith(["alert", "test", "a", "--wait", "2s"], { env: fake.env });
  };
  const retrying = { status: "queued", detail: "retrying", attempt: 1, error: "refused" };
  const good = await testAlert({ status: "queued" }, retrying, { status: "running", attempt: 2 }, { status: "completed" });
  assert.deepEqual([good.code, good.stdout], [0, "a works: the message was delivered\n"]);
  assert.equal(good.stderr, "attempt 1 failed: refused; retrying\n");
  const accepted = await testAlert({ status: "completed", job_type: "http" });
  assert.deepEqual([accepted.code, accepted.stdout], [0, "a works: the receiver accepted the message; check that it shows up there\n"]);
  const bad = await testAlert(retrying, { status: "failed", error: "HTTP 403" });
  assert.deepEqual([bad.code, bad.stdout], [1, "a doesn't work: HTTP 403\n"]);
  const late = await testAlert(retrying);
  assert.deepEqual([late.code, late.stdout], [3, "not delivered after 2s: refused; check on it with `pawl execution get x-1`\n"]);
});

// oxfmt-ignore
const state = {
  job_id: "page", job_type: "http", on: ["failed", "overdue"], after: "PT30M", match: { job_id: "etl-*" }, at_most_every: "PT5M",
  paused: false, pending: 0, next_at: null, told_at: AT, muted_until: "2026-11-21T10:30:00.000Z", error: "HTTP 403",
};

const cluster = { cluster_id: "c", name: "n", term: 1, leader_id: "a", commit_index: 1, jobs: 0, jobs_max: 9, members: [] };
const health = { class: "warning", problems: [{ class: "warning", code: "alert_undelivered" }], notes: [], members: [] };

test("alerts are listed with their problems, can be muted, and appear in cluster status", async (t) => {
  const fake = await fakeServer(t, {
    "GET /api/v1/alerts": { body: [state] },
    "GET /api/v1/cluster": { body: cluster },
    "GET /api/v1/cluster/health": { body: health },
    "POST /api/v1/alerts/page/mute": { body: { status: "muted", job_id: "page", muted_until: null } },
  });
  assert.deepEqual(rowsOf(await ranWith(["alert", "ls"], { env: fake.env })), [
    [
      "page",
      "http",
      "failed, overdue 30 min",
      "job_id etl-*",
      "2026-11-21 09:00:00Z",
      "muted until 2026-11-21 10:30:00Z; not delivered: HTTP 403",
    ],
  ]);
  const status = await ranWith(["cluster", "status"], { env: fake.env });
  assert.equal(status.code, 1);
  assert.match(status.stdout, /^the alert page can't be delivered: HTTP 403$/m);
  assert.equal((await ranWith(["alert", "mute", "page", "1h"], { env: fake.env })).code, 0);
  assert.deepEqual(fake.asked.at(-1)?.body, { for: "PT3600S" });
  assert.equal((await ranWith(["alert", "unmute", "page"], { env: fake.env })).stdout, "page is unmuted\n");
  assert.deepEqual(fake.asked.at(-1)?.body, { for: null });
});

test("an undelivered message fails cluster status, while a late one is only shown", async (t) => {
  const quiet = { ...state, muted_until: null };
  let alert: object = { ...quiet, undelivered: { count: 3, since: AT, next_attempt_at: "2026-11-21T09:05:00.000Z" } };
  const fake = await fakeServer(t, {
    "GET /api/v1/alerts": () => ({ body: [alert] }),
    "GET /api/v1/cluster": { body: cluster },
    "GET /api/v1/cluster/health": () => ({ body: { ...health, problems: "undelivered" in alert ? health.problems : [] } }),
  });
  const shown = async (): Promise<unknown[]> => {
    const { code, stdout } = await ranWith(["cluster", "status"], { env: fake.env });
    return [code, stdout.trimEnd().split("\n").at(-1), rowsOf(await ranWith(["alert", "ls"], { env: fake.env }))[0]?.at(-1)];
  };
  const stuck = "HTTP 403 (3 events waiting since 2026-11-21 09:00:00Z, next attempt at 2026-11-21 09:05:00Z)";
  assert.deepEqual(await shown(), [1, `the alert page can't be delivered: ${stuck}`, `not delivered: ${stuck}`]);
  alert = { ...quiet, error: null, late: { delivered_at: AT, waited_ms: 7_500_000, error: "HTTP 503" }, dropped: 1 };
  const late = "delivered 2 h 5 min late at 2026-11-21 09:00:00Z (HTTP 503)";
  assert.deepEqual(await shown(), [0, `the alert page was ${late}`, `${late}; 1 event dropped while muted or paused`]);
});

test("a dry run with --resume leaves out the jobs whose payload has changed", async (t) => {
  const refusal = { code: "conflict", message: "its payload has changed", reason: "needs_fresh" };
  const body = [
    { ...deadLetter, refusal: null },
    { ...deadLetter, job_id: "z", refusal },
  ];
  const { env } = await fakeServer(t, { "GET /api/v1/dead-letters": { body } });
  const { stdout, stderr } = await ranWith(["dead-letter", "redrive", "--all", "--dry-run", "--resume"], { env });
  assert.deepEqual([stdout, stderr], ["load\n", "1 job would run again\n1 job with a changed payload or inputs would need --fresh: z\n"]);
});

test("a bulk redrive skips a dead letter without a run if its work may have been undone", async (t) => {
  const letter = { job_id: "a:ship", execution_id: null, may_be_undone: "its parent was cancelled" };
  const fake = await fakeServer(t, { "GET /api/v1/dead-letters": { body: [letter] } });
  const { code, stdout, stderr } = await ranWith(["dead-letter", "redrive", "--all"], { env: fake.env });
  assert.match(stdout + stderr, /a:ship may have been undone.*--force/s);
  assert.deepEqual([code, fake.asked.length], [1, 1]);
});
