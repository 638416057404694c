// CLI output and exit codes when members are down: stale reads, picking the most useful error, and --check severities.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { fakeServer, folder, ranWith, type Canned, type FakeServer } from "./helpers.ts";

const DEAD = "http://127.0.0.1:1";
const detail = "no majority confirmed the leader in time; ask again, or read with ?consistency=stale";
const noQuorum: Canned = {
  status: 503,
  body: { type: "urn:pawl:problem:no_quorum", code: "no_quorum", reason: "read_unconfirmed", detail },
};

function member(id: string, state = "up"): object {
  return { id, role: "voter", state, healthy: state === "up", api: "", peer: "", version: "" };
}

function cluster(members: readonly object[], more: object = {}): object {
  return { cluster_id: "c1", name: "prod", term: 4, leader_id: "a", paused: null, jobs: 0, jobs_max: 9, members, ...more };
}

/** Starts a fake server that acts as the only surviving node of a three-node cluster. */
function survivor(t: TestContext, age = "12000"): Promise<FakeServer> {
  const headers = { "pawl-staleness-ms": age, "pawl-node": "a" };
  const stale =
    (response: Canned) =>
    (url: string): Canned =>
      url.includes("consistency=stale") ? { ...response, headers } : noQuorum;
  const members = [member("a", "no_leader"), member("b", "unreachable"), member("c", "unreachable")];
  return fakeServer(t, {
    "GET /api/v1/cluster": stale({ body: cluster(members, { leader_id: null }) }),
    "GET /api/v1/cluster/health": { body: { class: "ok", problems: [], notes: [], members: [] } },
    "GET /api/v1/queues/mail": stale({ body: { name: "mail" } }),
    "GET /api/v1/jobs/gone": stale({ status: 404, body: { code: "not_found", detail: "there is no job gone" } }),
    "PUT /api/v1/queues/mail": noQuorum,
  });
}

test("without a majority, cluster status shows what one node knows, its age and who is missing, and still exits with 5", async (t) => {
  const { env } = await survivor(t);
  const { code, stdout, stderr } = await ranWith(["cluster", "status"], { env });
  assert.match(stdout, /^missing: b, c; 2 of 3 voters must be up for jobs to start$/m);
  assert.deepEqual([code, stderr], [5, "pawl: the cluster has no majority, so this is what a knew 12 s ago\n"]);
  const json = await ranWith(["cluster", "status", "--json"], { env });
  const { stale, health } = JSON.parse(json.stdout);
  assert.deepEqual([json.code, stale, health.class], [5, { node_id: "a", age_ms: 12_000 }, "critical"]);
  assert.equal(JSON.parse(json.stderr).error.code, "no_quorum");
  const restarted = await survivor(t, "Infinity");
  assert.match((await ranWith(["cluster", "status"], { env: restarted.env })).stderr, /hasn't heard from a leader since it started/);
});

test("a read falls back to stale data in a terminal, but a script needs --stale", async (t) => {
  const { env } = await survivor(t);
  const get = ["queue", "get", "mail"];
  const atTerminal = await ranWith(get, { env, isTTY: true });
  assert.deepEqual([atTerminal.code, atTerminal.stdout.includes("mail"), atTerminal.stderr.includes("12 s ago")], [5, true, true]);
  assert.deepEqual(await ranWith(get, { env }), {
    code: 5,
    stdout: "",
    stderr: "pawl: the cluster has no majority; `pawl cluster status` shows the missing nodes, and --stale shows what one node knows\n",
  });
  assert.equal((await ranWith([...get, "--json"], { env, isTTY: true })).stdout, "");
  const explicit = await ranWith([...get, "--stale", "--json"], { env });
  assert.deepEqual([explicit.code, JSON.parse(explicit.stdout)], [0, { name: "mail" }]);
  assert.equal(explicit.stderr, "warning: this may be out of date: it is what a knew 12 s ago\n");
  assert.equal((await ranWith(["job", "get", "gone"], { env, isTTY: true })).code, 5, "one node can't know that there is no such job");
  const gone = await ranWith(["job", "get", "gone", "--stale"], { env });
  assert.deepEqual([gone.code, gone.stderr], [4, "pawl: as far as one node knows, there is no job gone\n"]);
});

test("a change never relies on a stale read, and its error names no query parameter", async (t) => {
  const server = await survivor(t);
  for (const argv of [
    ["cluster", "remove", "b"],
    ["queue", "set", "mail", "--weight", "2"],
  ]) {
    const { code, stderr } = await ranWith(argv, { env: server.env, isTTY: true });
    assert.ok(code === 5 || code === 3, stderr);
    assert.match(stderr, /^pawl: the cluster has no majority; `pawl cluster status` shows the missing nodes( \(|\n)/);
  }
  assert.deepEqual(
    server.asked.filter(({ url }) => url.includes("stale")),
    [],
  );
  assert.equal((await ranWith(["cluster", "remove", "b", "--stale"], { env: server.env })).code, 2);
});

test("a live node's response wins over errors from dead ones, wherever it is in the list", async (t) => {
  const { url, env } = await survivor(t);
  for (const servers of [
    [url, DEAD],
    [DEAD, url],
    [DEAD, url, DEAD],
    [DEAD, DEAD, DEAD, DEAD, url],
  ]) {
    const { stderr } = await ranWith(["queue", "get", "mail"], { env: { ...env, PAWL_SERVER: servers.join(",") } });
    assert.match(stderr, /has no majority/, servers.join(","));
  }
});

test("--check prints one line and exits with the class of the worst problem", async (t) => {
  for (const [worst, texts, code, line] of [
    ["ok", [], 0, "OK - 2 members up, leader a"],
    ["warning", ["b is catching up", "the cluster is paused"], 1, "WARNING - b is catching up; the cluster is paused"],
    ["critical", ["node.pem of b expires in 6 d"], 2, "CRITICAL - node.pem of b expires in 6 d"],
  ] as const) {
    const { env } = await fakeServer(t, {
      "GET /api/v1/cluster": { body: cluster([member("a"), member("b")]) },
      "GET /api/v1/cluster/health": { body: { class: worst, problems: texts.map((text) => ({ text })), notes: [], members: [] } },
    });
    assert.deepEqual(await ranWith(["cluster", "status", "--check"], { env }), { code, stdout: `PAWL ${line}\n`, stderr: "" });
  }
  const check = async (env: Record<string, string>): Promise<string> => {
    const { code, stdout, stderr } = await ranWith(["cluster", "status", "--check"], { env });
    return `${code} ${stdout}${stderr}`;
  };
  const { env } = await survivor(t);
  assert.equal(await check(env), "2 PAWL CRITICAL - no majority; b is unreachable; c is unreachable\n");
  assert.match(await check({ ...env, PAWL_SERVER: DEAD }), /^2 PAWL CRITICAL - .*127\.0\.0\.1:1.*\n$/);
  const refusing = await fakeServer(t, { "GET /api/v1/cluster": { status: 401, body: { code: "unauthorized", detail: "who?" } } });
  assert.equal(await check(refusing.env), "3 PAWL UNKNOWN - who?\n");
});

test("without --check, an unreachable member keeps exit code 0", async (t) => {
  const problems = [
    { class: "warning", code: "member_unreachable", text: "b is unreachable", command: "journalctl -u pawl", node_id: "b" },
  ];
  const { env } = await fakeServer(t, {
    "GET /api/v1/cluster": { body: cluster([member("a"), member("b", "unreachable")]) },
    "GET /api/v1/cluster/health": { body: { class: "warning", problems, notes: [], members: [] } },
  });
  const { code, stdout } = await ranWith(["cluster", "status", "--json"], { env });
  assert.deepEqual([code, JSON.parse(stdout).health, JSON.parse(stdout).stale], [0, { class: "warning", problems }, null]);
});

test("an export never replaces a file with stale jobs unasked", async (t) => {
  const { env } = await fakeServer(t, { "GET /api/v1/jobs": (url) => (url.includes("consistency=stale") ? { body: [] } : noQuorum) });
  const file = join(folder(t), "jobs.ndjson");
  writeFileSync(file, "yesterday");
  assert.equal((await ranWith(["job", "export", "--out", file], { env, isTTY: true })).code, 5);
  assert.equal(readFileSync(file, "utf8"), "yesterday");
});
