// One node as a process: what it refuses to start with, and that neither a kill nor a stop loses what was acknowledged.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { PawlError } from "../../src/base/errors.ts";
import { limits } from "../../src/limits.ts";
import { Ledger } from "../support/ledger.ts";
import { listed } from "../support/listed.ts";
import { freePorts, layOut, Pawl, ran, root, temporaryFolder, TOKEN, until } from "../support/processes.ts";

test("settings that cannot be are refused with code 2 and one line, and nothing is created", async (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, "pawl.toml");
  const dataDir = join(folder, "data");
  const sound = `[node]\nid = "a"\ndata_dir = "data"\n[cluster]\nname = "x"\n`;
  const wrong: readonly (readonly [string, RegExp])[] = [
    ["[node\n", /pawl\.toml:1: /],
    [sound.replace('id = "a"', 'id = "a b"'), /pawl\.toml: \[node\] id: expected/],
    [`${sound}[worker]\nslots = 0\n`, /pawl\.toml: .*slots/],
    [`${sound}[extra]\nkey = 1\n`, /pawl\.toml: .*extra/],
    [`${sound}[auth]\nadmin_token_file = "absent"\n`, /pawl\.toml: .*absent does not exist/],
    [`${sound}[api]\nlisten = "0.0.0.0:0"\n`, /not a loopback address, so it requires TLS/],
    [`${sound}[peer]\nlisten = "0.0.0.0:7600"\n`, /not a loopback address, so it requires TLS/],
  ];
  for (const [text, message] of wrong) {
    writeFileSync(file, text);
    const { code, stdout, stderr } = await ran(["start", "--config", file]);
    assert.match(stderr, message);
    assert.deepEqual([code, stdout, stderr.trimEnd().split("\n").length], [2, "", 1], `${text}\n${stderr}`);
    assert.deepEqual(readdirSync(folder), ["pawl.toml"]);
  }
  const { code, stderr } = await ran(["start", "--config", join(folder, "absent.toml"), "--data-dir", dataDir]);
  assert.deepEqual([code, existsSync(dataDir)], [2, false], stderr);
});

test("a data directory belongs to one node of one cluster, and to one process", async (t) => {
  const { nodes: [node] } = await layOut(t, ["a"]);
  assert.ok(node);
  node.start();
  await node.ready();
  const identity = join(node.dataDir, "identity.json");
  const starts = (): unknown => JSON.parse(readFileSync(identity, "utf8")).incarnation;
  const claimed = starts();
  const second = await ran(["start", "--config", node.configFile, "--api-listen", "127.0.0.1:0"]);
  assert.equal(starts(), claimed, "the second process has not counted as a start");
  assert.match(second.stderr, /in use|another process|is running/);
  assert.deepEqual([second.code, second.stderr.trimEnd().split("\n").length], [2, 1], second.stderr);
  assert.ok(await node.isReady(), "the first process goes on");
  assert.equal((await node.kill("SIGTERM"))?.code, 0);
  const [peer] = await freePorts(1);
  const listens = ["--peer-listen", `127.0.0.1:${peer}`, "--api-listen", "127.0.0.1:0"];
  const own = ["--cluster-name", "process", "--data-dir", node.dataDir, ...listens];
  const otherNode = await ran(["start", "--node-id", "b", ...own]);
  assert.match(otherNode.stderr, /belongs to node "a" of cluster "process", not node "b"/);
  assert.equal(otherNode.code, 2);
  const otherCluster = await ran(["start", "--node-id", "a", ...own, "--cluster-name", "other"]);
  assert.match(otherCluster.stderr, /not node "a" of cluster "other"/);
  assert.equal(otherCluster.code, 2);
});

test("without a token the API says 401; one is told once, and the admin's replaced without a restart", async (t) => {
  const { nodes: [node], client, folder } = await layOut(t, ["a"]);
  assert.ok(node);
  node.start();
  await node.ready();
  const job = JSON.stringify({ job_id: "j", job_type: "noop", schedule: { every: "PT1H" } });
  for (const authorization of [undefined, "Bearer wrong-token-0123456789", `Basic ${TOKEN}`]) {
    const headers = { "content-type": "application/json", ...(authorization === undefined ? {} : { authorization }) };
    const answers = [
      await fetch(`${node.api}/api/v1/jobs`, { method: "POST", headers, body: job }),
      await fetch(`${node.api}/api/v1/jobs`, { headers: authorization === undefined ? {} : { authorization } }),
    ];
    assert.deepEqual(answers.map((answer) => answer.status), [401, 401]);
  }
  assert.deepEqual(await listed(client.jobs), []);
  const { token } = await client.tokens.add({ name: "ci", grants: ["viewer@*"] });
  const { text: metrics } = await client.request({ method: "GET", path: "/metrics" });
  const told = [node.process?.stdout, JSON.stringify(await client.tokens.list()), metrics];
  for await (const part of await client.cluster.backup()) told.push(Buffer.from(part).toString("latin1"));
  assert.ok(!told.join("").includes((token ?? "").slice(20)), "a token is in its answer alone");
  const next = "another-token-of-the-process-tests";
  const status = async (given: string): Promise<number> => {
    const answer = await fetch(`${node.api}/api/v1/nodes`, { headers: { authorization: `Bearer ${given}` } });
    await answer.body?.cancel();
    return answer.status;
  };
  writeFileSync(join(folder, "admin.token"), `${TOKEN}\n${next}\n`);
  await until("the new token counts", 5_000, async () => (await status(next)) === 200);
  assert.equal(await status(TOKEN), 200, "and so does the old one");
  writeFileSync(join(folder, "admin.token"), next);
  await until("the old one does not", 5_000, async () => (await status(TOKEN)) === 401);
});

test("kill -9 in the middle of jobs loses no acknowledged job, and the next due times fire", async (t) => {
  const { nodes: [node], client } = await layOut(t, ["a"]);
  assert.ok(node);
  const ledger = await Ledger.open(t);
  node.start();
  await node.ready();
  const http = { job_type: "http", payload: { url: ledger.url(200), method: "POST" } };
  await client.jobs.submit({ job_id: "tick", ...http, schedule: { every: "PT1S" }, overlap: "allow" });
  await until("the first fire", 10_000, () => ledger.accepted.length > 0);
  const ids = Array.from({ length: 40 }, (_, at) => `later-${at}`);
  const dueMs = Date.now() + 2_000;
  const submitted = ids.map((job_id) => client.jobs.submit({ job_id, ...http, schedule_time: new Date(dueMs).toISOString() }));
  await Promise.all(submitted);
  await node.kill("SIGKILL");
  const killedMs = Date.now();
  node.start();
  await node.ready();
  await until("the interval fires again", 10_000, () => ledger.accepted.some((each) => each.scheduledAtMs > killedMs));
  await until("all one-shots are done", 20_000, async () => {
    const jobs = await Promise.all(ids.map((id) => client.jobs.get(id)));
    return jobs.every((job) => job.status === "completed");
  });
  const runs = new Map(ids.map((id) => [id, new Set(ledger.accepted.filter((each) => each.jobId === id).map((each) => each.executionId))]));
  assert.deepEqual(ids.filter((id) => runs.get(id)?.size !== 1), []);
});

/** A launcher that says which one it is, and is bin/pawl otherwise; and a `systemd-notify` that writes down what it is told. */
function programsIn(folder: string): { start(configFile: string): Pawl; put(name: string): void; readonly told: string[] } {
  const [file, told] = [join(folder, "bin", "pawl"), join(folder, "told")];
  mkdirSync(join(folder, "bin"));
  writeFileSync(join(folder, "systemd-notify"), `#!/bin/sh\necho "$1" >> ${told}\n`, { mode: 0o755 });
  return {
    start: (configFile) => new Pawl(["start", "--config", configFile], { NOTIFY_SOCKET: "/run/none", PATH: folder }, folder),
    put: (name) => {
      const note = `require("node:fs").appendFileSync(${JSON.stringify(told)}, "${name}\\n");`;
      writeFileSync(`${file}.${name}`, `${note}\nrequire(${JSON.stringify(join(root, "bin", "pawl"))});\n`);
      renameSync(`${file}.${name}`, file);
    },
    get told() {
      return readFileSync(told, "utf8").trimEnd().split("\n");
    },
  };
}

test("a node whose program is replaced under load lets work finish at SIGTERM, and goes on with the new one", async (t) => {
  const { nodes: [node], client, folder } = await layOut(t, ["a"]);
  assert.ok(node);
  const ledger = await Ledger.open(t);
  const programs = programsIn(folder);
  programs.put("old");
  node.process = programs.start(node.configFile);
  await node.ready();
  const taken: string[] = [];
  const load = new AbortController();
  const ended = (async () => {
    for (let at = 0; !load.signal.aborted; at++) {
      const job = { job_id: `job-${at}`, job_type: "noop", schedule_time: new Date().toISOString() };
      const refused = (error: unknown): void => assert.ok(error instanceof PawlError, String(error));
      await client.jobs.submit(job).then(() => void taken.push(job.job_id), refused);
      await pause(20);
    }
  })();
  const http = { job_type: "http", payload: { url: ledger.url(1_000), method: "POST" } };
  await client.jobs.submit({ job_id: "now", ...http, schedule_time: new Date().toISOString() });
  await client.jobs.submit({ job_id: "daily", job_type: "noop", schedule: { cron: "0 0 * * *" }, payload: { duration_ms: 7 } });
  await until("the one-shot runs", 10_000, () => ledger.accepted.length === 1);
  programs.put("new");
  const beganMs = performance.now();
  assert.deepEqual(await node.kill("SIGTERM"), { code: 0, signal: null }, node.process.tail);
  assert.ok(performance.now() - beganMs < limits.stopMaxMs);
  const before = taken.length;
  node.process = programs.start(node.configFile);
  await node.ready();
  await until("jobs are taken again", 20_000, () => taken.length > before);
  load.abort();
  await ended;
  assert.equal((await client.jobs.get("now")).status, "completed");
  assert.deepEqual((await client.jobs.get("daily")).payload, { duration_ms: 7 });
  assert.equal(ledger.asked.length, 1, "what had finished is not done again");
  await until("all jobs that were taken have run, once each", 20_000, async () => {
    const runs: string[] = [];
    for await (const { job_id: id, status } of client.executions.list()) if (taken.includes(id)) runs.push(`${id} ${status}`);
    return runs.sort().join() === taken.map((id) => `${id} completed`).sort().join();
  });
  await until("systemd has heard of each", 10_000, () => programs.told.length >= 5);
  assert.deepEqual(programs.told.filter((word) => !word.startsWith("STOPPING")), ["old", "READY=1", "new", "READY=1"]);
});

test("with node.grace_seconds, a stopping node finishes a run that outlasts the default", async (t) => {
  const { nodes: [node], client } = await layOut(t, ["a"]);
  assert.ok(node);
  writeFileSync(node.configFile, readFileSync(node.configFile, "utf8").replace("[node]", "[node]\ngrace_seconds = 60"));
  const ledger = await Ledger.open(t);
  node.start();
  await node.ready();
  const payload = { url: ledger.url(limits.drainMs + 1_000), method: "POST" };
  await client.jobs.submit({ job_id: "long", job_type: "http", payload, schedule_time: new Date().toISOString() });
  await until("the run starts", 10_000, () => ledger.asked.length === 1);
  assert.equal((await node.kill("SIGTERM"))?.code, 0);
  node.start();
  await node.ready();
  await until("the job completes", 20_000, async () => (await client.jobs.get("long")).status === "completed");
  assert.equal(ledger.asked.length, 1);
});
