// Tables and colours.

import assert from "node:assert/strict";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { painter, plain, tableLines } from "../../src/cli/output.ts";
import { fakeServer, ranWith, stillSystem } from "./helpers.ts";

const execution = {
  execution_id: "c1-a", job_id: "report", scheduled_at: "2026-11-21T09:30:00.000Z", status: "queued", detail: "retrying", attempt: 2,
  retries: 1, fencing_token: "128", node_id: "node-a", start_time: "2026-11-21T09:30:00.004Z", end_time: null, lateness_ms: 4,
  error: "bad\u001b[31m\nthing", reason: null,
};
const range = {
  ...execution, execution_id: null, status: "missed", detail: undefined, attempt: 0, retries: 0, fencing_token: null, node_id: null,
  start_time: null, lateness_ms: null, error: null, reason: "misfire", range_to: "2026-11-21T09:40:00.000Z", range_count: 7,
};
const job = {
  job_id: "report", job_type: "http", status: "scheduled", schedule_time: "2026-11-21T10:00:00.000Z", next_run: "2026-11-21T10:00:00.000Z",
  last_run: null, running: 0,
};

test("colours only on a terminal and without NO_COLOR (O1)", () => {
  const red = "\u001b[31mx\u001b[39m";
  const sink = { write: () => undefined };
  const paint = (isTTY: boolean | undefined, env: Record<string, string>): string =>
    painter({ stdout: { ...sink, isTTY }, stderr: sink, env, system: stillSystem, input: async function* () {} })("red", "x");
  assert.deepEqual([paint(true, {}), paint(true, { NO_COLOR: "" })], [red, red]);
  assert.deepEqual([paint(true, { NO_COLOR: "1" }), paint(undefined, {})], ["x", "x"]);
});

test("texts from elsewhere show their control characters (O2)", () => {
  assert.equal(plain("a\u001b[2Jb\nc\u009bd\u202ee"), "a^[[2Jb c\\u009bd\\u202ee");
  assert.deepEqual([plain(null), plain(undefined), plain(7)], ["", "", "7"]);
});

test("columns stand under their heads, painted or not", () => {
  const sink = { write: () => undefined, isTTY: true };
  const paint = painter({ stdout: sink, stderr: sink, env: {}, system: stillSystem, input: async function* () {} });
  const lines = tableLines(paint, ["A", "LONG"], [[paint("red", "wide cell"), "x"], ["y", "z"]]).map(stripVTControlCharacters);
  assert.deepEqual(lines, ["A          LONG", "wide cell  x", "y          z"]);
});

test("a table for a pipe has room for wide characters, and for any number of rows", () => {
  const unpainted = (_: unknown, text: string): string => text;
  assert.deepEqual(tableLines(unpainted, ["A", "B"], [["日本", "x"], ["é", ""]]), ["A     B", "日本  x", "é"]);
  assert.equal(tableLines(unpainted, ["A"], Array.from({ length: 200_000 }, () => ["x"])).length, 200_001);
});

test("executions as a table, as JSON, and painted on a terminal", async (t) => {
  const server = await fakeServer(t, { "GET /api/v1/executions": { body: [execution, range] } });
  const argv = ["execution", "ls", "--job", "report", "--status", "queued"];
  const table = await ranWith(argv, { env: server.env });
  assert.deepEqual(table.stdout.split("\n"), [
    "RUN       JOB     SCHEDULED             STATUS    ATTEMPT  TOKEN  NODE    LATE  TOOK  ERROR",
    "c1-a      report  2026-11-21 09:30:00Z  retrying  2        128    node-a  4 ms        bad^[[31m thing",
    "(7 runs)  report  2026-11-21 09:30:00Z  missed                                        misfire",
    "",
  ]);
  assert.equal(server.asked[0]?.url, "/api/v1/executions?status=queued&job_id=report&limit=51");
  assert.equal(server.asked[0]?.token, "Bearer a-token-for-tests");
  const json = await ranWith([...argv, "--json"], { env: server.env });
  assert.deepEqual(JSON.parse(json.stdout)[0], execution);
  const painted = await ranWith(argv, { env: { ...server.env, TZ: "UTC" }, isTTY: true });
  assert.notEqual(painted.stdout, table.stdout);
  const words = (text: string): string => text.replaceAll(/ +/g, " ");
  assert.equal(words(stripVTControlCharacters(painted.stdout)), words(table.stdout.replaceAll(/(?<=\d)Z/g, " UTC")));
});

test("jobs, with every kind of schedule", async (t) => {
  const cron = { ...job, job_id: "c", schedule: { cron: "0 9 * * *", timezone: "Europe/Berlin" }, running: 9 };
  const schedule = { every: "PT2S", anchor: "2026-11-21T00:00:00Z" };
  const recent = ["running", "queued", "failed", "completed"].map((status) => ({ status }));
  const every = { ...job, job_id: "e", schedule, last_run: "2026-11-21T09:29:58.000Z", running: 2, recent };
  const server = await fakeServer(t, { "GET /api/v1/jobs": { body: [cron, every, { ...job, job_id: "o", schedule: null }] } });
  const { stdout, stderr } = await ranWith(["job", "ls", "--limit", "2"], { env: server.env });
  assert.deepEqual(stdout.split("\n"), [
    "JOB  TYPE  STATUS     SCHEDULE                 NEXT RUN              LAST RUN              LAST RESULT  RUNNING",
    "c    http  scheduled  0 9 * * * Europe/Berlin  2026-11-21 10:00:00Z                                     9 running or waiting",
    "e    http  scheduled  every 2 s                2026-11-21 10:00:00Z  2026-11-21 09:29:58Z  failed       1 (1 waiting)",
    "",
  ]);
  assert.equal(stderr, "there are more than 2; raise --limit to see more\n");
  const all = await ranWith(["job", "ls", "--json"], { env: server.env });
  assert.deepEqual([JSON.parse(all.stdout).length, all.stderr], [3, ""]);
});

test("an empty list, one thing, nodes and the cluster", async (t) => {
  const addresses = { api: "127.0.0.1:1", peer: "127.0.0.1:2" };
  const known = { applied_index: 9, match_index: 9, lag: 0, clock_skew_ms: -12 };
  const member = { id: "node-a", role: "leader", state: "up", ...addresses, healthy: true, ...known, version: "0.1.0" };
  const times = { start_time: "2026-11-21T09:30:00.000Z", end_time: "2026-11-21T09:30:00.250Z" };
  const jobs = { jobs: 2, jobs_max: 9 };
  const node = { node_id: "node-a", state: "up", session: 1, slots: 100, running: 3, tags: ["eu", "gpu"] };
  const server = await fakeServer(t, {
    "GET /api/v1/jobs": { body: [] },
    "GET /api/v1/jobs/a%2Fb": { body: { ...job, labels: { a: "b" }, payload: null } },
    "GET /api/v1/executions/c-1": { body: { execution_id: "c-1", attempts: [
      { attempt: 1, status: "retried", node_id: "a", ...times, error: "exit code 1", cpu_ms: 31, memory_mb: 5 },
      { attempt: 2, status: "running", node_id: "b", ...times, end_time: null, error: null },
    ] } },
    "GET /api/v1/nodes": { body: [node] },
    "GET /api/v1/cluster": {
      body: { cluster_id: "c1", name: "dev", term: 4, leader_id: null, commit_index: 9, members: [member], ...jobs },
    },
    "GET /api/v1/cluster/health": { body: {
      class: "critical", problems: [{ class: "critical", code: "no_majority" }], members: [],
      notes: [{ text: "with one voter, the cluster stops whenever that node does", command: "pawl cluster add --help" }],
    } },
  });
  const told = async (...argv: readonly string[]): Promise<string[]> =>
    (await ranWith(argv, { env: server.env })).stdout.trimEnd().split("\n");
  assert.deepEqual(await told("job", "ls"), ["none"]);
  assert.deepEqual((await told("job", "get", "a/b")).slice(0, 3), ["FIELD          VALUE", "job_id         report", "job_type       http"]);
  assert.deepEqual((await told("execution", "get", "c-1")).slice(-2), [
    "attempts      #1 failed on a, 250 ms, CPU 31 ms, memory 5 MB: exit code 1",
    "              #2 running on b",
  ]);
  assert.deepEqual(await told("node", "ls"), ["NODE    STATE  RUNNING  SLOTS  TAGS", "node-a  up     3        100    eu, gpu"]);
  const offering = await fakeServer(t, { "GET /api/v1/nodes": { body: [
    { ...node, offered: { cpu: 8, memory_mb: 900 }, reserved: { cpu: 0.5, memory_mb: 100 } },
    { ...node, node_id: "b", tags: [], offered: null },
  ] } });
  assert.equal((await ranWith(["node", "ls"], { env: offering.env })).stdout, [
    "NODE    STATE  RUNNING  SLOTS  TAGS     CPU       MEMORY (MB)",
    "node-a  up     3        100    eu, gpu  0.5 of 8  100 of 900",
    "b       up     3        100",
    "",
  ].join("\n"));
  assert.deepEqual(await told("cluster", "status"), [
    "cluster dev (c1): leader none, term 4",
    "MEMBER  ROLE    STATE  APPLIED  LAG  CLOCK   VERSION  HEALTHY  API          PEER         DISK FREE",
    "node-a  leader  up     9        0    -12 ms  0.1.0    yes      127.0.0.1:1  127.0.0.1:2",
    "jobs: 2 of 9",
    "health: critical",
    "no leader has been elected; 1 of 1 voters must be up for jobs to start",
    "note: with one voter, the cluster stops whenever that node does; run `pawl cluster add --help`",
  ]);
});

test("a terminal shows what a text would make it do, but for lines, tabs and colours; a pipe gets all of it (O2)", async (t) => {
  const text = "a\tb\r\n\u001b[1;31mred\u001b[0m 50%\r\u0007\u001b]0;title\u0007\u001b[2J\u001b[8mhidden\u001b[0;08m \u009b2J \u202e";
  const shown = "a\tb\r\n\u001b[1;31mred\u001b[0m 50%^M^G^[]0;title^G^[[2J^[[8mhidden^[[0;08m \\u009b2J \\u202e";
  const parts = [{ attempt: 1, stream: "stdout", text, truncated: false }];
  const name = "x\u009b2J\u202e";
  const server = await fakeServer(t, {
    "GET /api/v1/executions/c1-a/logs": { body: parts }, "GET /api/v1/executions/c1-a": { body: { job_id: name } },
    "GET /api/v1/executions/c1-b": { status: 404, body: { code: "not_found", detail: `there is no ${name}` } },
  });
  const told = async (isTTY: boolean, ...argv: string[]) => ranWith(argv, { env: server.env, isTTY });
  assert.equal((await told(false, "execution", "logs", "c1-a")).stdout, text);
  assert.equal((await told(true, "execution", "logs", "c1-a")).stdout, `${shown}\n\u001b[0m`);
  const json = (await told(true, "execution", "get", "c1-a", "--json")).stdout;
  assert.deepEqual([JSON.parse(json), json.includes("\u009b")], [{ job_id: name }, false]);
  assert.ok((await told(true, "execution", "get", "c1-b")).stderr.includes("there is no x\\u009b2J\\u202e"));
});

test("output of an execution goes where it came from", async (t) => {
  const parts = [
    { attempt: 1, stream: "stdout", text: "out\n", truncated: false }, { attempt: 1, stream: "stderr", text: "err", truncated: true },
  ];
  const server = await fakeServer(t, { "GET /api/v1/executions/c1-a/logs": { body: parts } });
  const ran = await ranWith(["execution", "logs", "c1-a"], { env: server.env });
  assert.deepEqual(ran, { code: 0, stdout: "out\n", stderr: "err" });
});

test("output that is followed goes where it came from, and how it ended to stderr", async (t) => {
  const events = [["output", { attempt: 1, stream: "stdout", text: "out\n" }], ["output", { attempt: 1, stream: "stderr", text: "err\n" }]];
  const text = [...events, ["end", { status: "failed" }]].map(([event, data]) => `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`);
  const server = await fakeServer(t, { "GET /api/v1/executions/c1-a/logs": { text: text.join("") } });
  const ran = await ranWith(["execution", "logs", "-f", "c1-a"], { env: server.env });
  assert.deepEqual(ran, { code: 0, stdout: "out\n", stderr: "err\nfailed\n" });
  const broken = await fakeServer(t, { "GET /api/v1/executions/c1-a/logs": { text: text[0] } });
  const { code, stdout, stderr } = await ranWith(["execution", "logs", "-f", "c1-a"], { env: broken.env });
  assert.deepEqual([code, stdout], [5, "out\n"]);
  assert.match(stderr, /was cut off before the run ended; follow it again/);
});

test("a record of one due time is in the singular", async (t) => {
  const server = await fakeServer(t, { "GET /api/v1/executions": { body: [{ ...range, range_count: 1 }] } });
  assert.match((await ranWith(["execution", "ls"], { env: server.env })).stdout, /^\(1 run\) /m);
});
