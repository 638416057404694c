// What requests and commands do to a real node. The release tests most of this on the HTTP layer alone, or against canned responses.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { realSystem } from "../../../src/system.ts";
import { ranWith } from "../../cli/helpers.ts";
import { Pawl, until } from "../../support/processes.ts";
import { WAIT_MS, startServer, type Server } from "./support.ts";

const dormant = { job_type: "noop", schedule: { every: "P3650D" } };

async function listed({ send }: Server, query: string): Promise<string> {
  const { body } = await send<readonly { job_id: string }[]>(`GET /jobs?${query}`);
  return body
    .map(({ job_id: id }) => id)
    .sort()
    .join(" ");
}

async function command({ env }: Server, line: string, ...more: readonly string[]): Promise<number> {
  return (await ranWith([...line.split(" "), ...more, "--json"], { env, system: realSystem })).code;
}

/** Runs a job now, and returns its finished run. */
async function run({ send }: Server, id: string, job: object): Promise<Record<string, unknown>> {
  const defaults = { job_id: id, keep_result: true, retry: { initial_delay: "1ms" } };
  assert.equal((await send("POST /jobs?if_exists=keep", { ...defaults, ...job })).status, 201);
  const { body } = await send(`GET /jobs/${id}/result?wait=30s`);
  return (await send(`GET /executions/${String(body["execution_id"])}`)).body;
}

async function selectsJobs(server: Server): Promise<void> {
  const jobs = {
    s1: { description: "team a", labels: { tier: "1" }, owner: "Zoë" },
    s2: { description: "team b", labels: { tier: "12" } },
    s3: { description: "a team", queue: "bulk" },
    xs4: { description: "crew", owner: "team" },
  };
  for (const [id, job] of Object.entries(jobs)) await server.send("POST /jobs", { job_id: id, namespace: "find", ...dormant, ...job });
  // oxfmt-ignore
  const queries = {
    "search=TEAM+b": "s2", "search=b+team": "s2", "search=%22team+a%22": "s1", "search=crew+team": "", "search=zoe": "s1",
    "search=t.am": "", "search=tier%3D1": "s1 s2", "label=tier%3D1": "s1", "prefix=s": "s1 s2 s3", "queue=bulk": "s3",
    "owner=team": "xs4", "owner=tea": "",
  };
  for (const [query, ids] of Object.entries(queries)) assert.equal(await listed(server, `namespace=find&${query}`), ids, query);
  const changes = [
    ["pause --dry-run --search", "team", "paused", ""],
    ["pause --search", "b team", "paused", "s2"],
    ["pause --select", "tier=1", "paused", "s1 s2"],
    ["resume --search", '"team a"', "paused", "s2"],
    ["rm --search", "team a", "cancelled", "s1"],
  ] as const;
  for (const [line, text, status, ids] of changes) {
    assert.equal(await command(server, `job ${line}`, text, "--namespace", "find"), 0);
    assert.equal(await listed(server, `namespace=find&status=${status}`), ids, `${line} ${text}`);
  }
}

async function updatesJobs(server: Server): Promise<void> {
  const { send, client } = server;
  const schedule = { cron: "0 0 29 2 *", timezone: "Asia/Tokyo" };
  await send("POST /jobs", { job_id: "edited", job_type: "noop", schedule, labels: { a: "1" }, retry: { max_attempts: 9, multiplier: 5 } });
  await send("PUT /jobs/edited", { schedule: { cron: "0 1 29 2 *" }, labels: { b: "2" }, retry: { multiplier: null } });
  assert.equal(await command(server, "job update edited --label c=3 --timeout 90s"), 0);
  const job = await client.jobs.get("edited");
  assert.deepEqual(job.labels, { b: "2", c: "3" });
  const retry = { max_attempts: 9, multiplier: 2 };
  assert.partialDeepStrictEqual(job, { schedule: { ...schedule, cron: "0 1 29 2 *" }, retry, timeout: "PT1M30S", revision: 3 });
  assert.equal((await send("PUT /jobs/edited", { owner: "ann" }, { "if-match": '"2"' })).status, 412);
  assert.equal(await command(server, "job rollback edited"), 0);
  assert.partialDeepStrictEqual(await client.jobs.get("edited"), { timeout: "PT1H", revision: 4 });
}

async function repeatsRequests({ send }: Server): Promise<void> {
  const key = { "idempotency-key": "k1" };
  const { status, body } = await send("POST /jobs", dormant, key);
  assert.partialDeepStrictEqual(await send("POST /jobs", dormant, key), { status, body });
  assert.equal((await send("POST /jobs", { ...dormant, owner: "ann" }, key)).body["code"], "key_reused");
  const replies: string[] = [];
  for (const query of ["", "?if_exists=keep", "?if_exists=replace", "?if_exists=replace"]) {
    const reply = await send(`POST /jobs${query}`, { ...dormant, job_id: body["job_id"], owner: "ann" });
    replies.push(`${reply.status} ${String(reply.body["code"] ?? reply.body["status"])}`);
  }
  assert.deepEqual(replies, ["409 exists", "200 kept", "200 replaced", "200 unchanged"]);
}

async function grantsRoles({ send, client }: Server): Promise<void> {
  await send("POST /jobs", { job_id: "blue", namespace: "blue", ...dormant });
  const requests = [
    ["GET /jobs/blue"],
    ["POST /jobs", { namespace: "blue", ...dormant }],
    ["POST /jobs/blue/pause"],
    ["GET /users"],
  ] as const;
  const roles = {
    "viewer@blue": "200 403 403 403",
    "submitter@blue": "200 201 200 403",
    "operator@red": "404 403 404 403",
    "admin@*": "200 201 200 200",
  };
  for (const [grant, statuses] of Object.entries(roles)) {
    const { token } = await client.tokens.add({ name: grant.replace(/@.*/, "-token"), grants: [grant] });
    const replies = await Promise.all(requests.map(([route, body]) => send(route, body, { authorization: `Bearer ${token}` })));
    assert.equal(replies.map(({ status }) => status).join(" "), statuses, grant);
  }
}

async function runsCommands(server: Server): Promise<void> {
  const shell = (id: string, line: string, more: object = {}) =>
    run(server, id, { job_type: "shell", payload: { command: line }, ...more });
  const resume = '[ -s "$PAWL_CHECKPOINT" ] || { echo 7 > "$PAWL_CHECKPOINT"; exit 1; }';
  const report = String.raw`echo "[$(cat "$PAWL_CHECKPOINT"), $PAWL_ATTEMPT, \"$PAWL_JOB_ID $REGION\"]" > "$PAWL_RESULT"`;
  const result = [7, 2, "first eu"];
  assert.deepEqual((await shell("first", `${resume}; ${report}`, { inputs: { REGION: "eu" } }))["result"], result);
  const next = await shell("next", 'cat "$PAWL_UPSTREAM_FILE" > "$PAWL_RESULT"', { depends_on: [{ job_id: "first" }] });
  assert.partialDeepStrictEqual(next["result"], [{ job_id: "first", status: "completed", result }]);
  const ends = await Promise.all([1, 2, 3].map((code) => shell(`exit-${code}`, `exit ${code}`, { exit_codes: "2=warn 3=give-up" })));
  assert.deepEqual(
    ends.map(({ status, attempt }) => [status, attempt]),
    [
      ["failed", 3],
      ["completed", 1],
      ["failed", 1],
    ],
  );
  for (const [id, code] of Object.entries({ "exit-1": 1, "exit-2": 0, nobody: 4 })) {
    assert.equal((await new Pawl(["job", "wait", id], server.env).ended).code, code, id);
  }
}

async function callsTargets(server: Server): Promise<void> {
  const calls: IncomingHttpHeaders[] = [];
  await using target = createServer(({ headers }, response) => {
    response
      .writeHead(calls.push(headers) === 1 ? 503 : 200, { "content-type": "application/json", connection: "close" })
      .end('{"rows":3}');
  });
  await once(target.listen(0, "127.0.0.1"), "listening");
  const payload = { url: `http://127.0.0.1:${(target.address() as AddressInfo).port}/`, headers: { "x-key": { $secret: "probe" } } };
  const { result, execution_id: id, fencing_token: token } = await run(server, "call", { job_type: "http", payload });
  assert.deepEqual(result, { rows: 3 });
  const same = { "idempotency-key": id, "pawl-job-id": "call", "x-key": "a long enough value" };
  assert.partialDeepStrictEqual(calls, [
    { ...same, "pawl-attempt": "1" },
    { ...same, "pawl-attempt": "2", "pawl-fencing-token": token },
  ]);
}

async function stopsRuns(server: Server): Promise<void> {
  const { client } = server;
  const statusOf = async (id: string) => (await client.executions.page({ job_id: id })).items[0]?.status;
  for (const [id, flags] of Object.entries({ continues: [], stops: ["--running"] })) {
    await client.jobs.submit({ job_id: id, job_type: "noop", payload: { duration_ms: 600_000 } });
    await until(`${id} runs`, WAIT_MS, async () => (await statusOf(id)) === "running");
    assert.equal(await command(server, `job rm ${id}`, ...flags), 0);
  }
  await until("the second run stops", WAIT_MS, async () => (await statusOf("stops")) === "cancelled");
  assert.equal(await statusOf("continues"), "running");
}

test("a real node", async (t) => {
  const server = await startServer(t, "[shell]\nenabled = true\n");
  await t.test("passes its own check", async () => assert.equal(await command(server, "cluster status --check"), 0));
  await t.test("selects the same jobs for lists and bulk changes", () => selectsJobs(server));
  await t.test("updates only the fields that are named", () => updatesJobs(server));
  await t.test("recognizes a repeated request", () => repeatsRequests(server));
  await t.test("gives each role the same rights", () => grantsRoles(server));
  await t.test("gives commands their files, and reads their exit codes", () => runsCommands(server));
  await t.test("gives HTTP targets their headers, and keeps their responses", () => callsTargets(server));
  await t.test("stops a deleted job's run only on request", () => stopsRuns(server));
});
