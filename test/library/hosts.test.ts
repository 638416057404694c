// Runs one table of handlers (host-cases.ts) on everything that can run a handler.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Client, Execution } from "../../src/client/index.ts";
import { createNode, createWorker } from "../../src/index.ts";
import { connect, defineJob, toHandlers, type Pawl, type PawlConnection } from "../../src/library/index.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";
import { needsPython, packageFolder, python, pythonEnv } from "../python/python.ts";
import { temporaryFolder, until } from "../support/processes.ts";
import { cases, current, jobOf, workflowOf, type HostName } from "./host-cases.ts";

const timeout = "1m";

async function runCases(t: TestContext, host: HostName, pawl: Pawl & Partial<TestPawl>, client: Client): Promise<void> {
  const job = jobOf(host);
  Object.assign(current, { client, delay: pawl.delay });
  const queued = [];
  for (const [name, { after, settings, ends, except }] of Object.entries(cases)) {
    const group = after === undefined ? undefined : await pawl.enqueueMany(job, [after], { key: name, then: job, thenPayload: name });
    queued.push({ name, handle: group?.summary ?? (await pawl.enqueue(job, name, { ...settings })), ...(except?.[host] ?? ends) });
  }
  await pawl.advance?.("1m");
  for (const { name, handle, result, error, warning, attempt = 1 } of queued) {
    await t.test(`${host}: ${name}`, async () => {
      const returned = await handle.result({ timeout }).catch(() => undefined);
      const run = await client.executions.get((await client.jobs.get(handle.id)).execution_id ?? "");
      assert.match(run.warning ?? "", warning ?? /^$/);
      assert.match(run.status === "completed" ? "" : `${run.status}: ${run.error}`, error ?? /^$/);
      assert.deepEqual([returned, run.attempt], [result, attempt]);
    });
  }
}

async function runWorkflow(pawl: PawlConnection, client: Client, host: HostName): Promise<void> {
  const job = await pawl.signal(workflowOf(host), "k", "early", 1, { start: undefined });
  await until(`the workflow on ${host} waits`, 20_000, async () => (await pawl.status(job)).waits?.[0]?.name === "late");
  await pawl.signal(job, "spare");
  await pawl.signal(job, "late", { by: "ann" });
  assert.deepEqual(await pawl.result(job, { timeout }), [1, { by: "ann" }, cases["half_emoji"]?.ends.result, "failed"]);
  const runOf = async (id = ""): Promise<Execution> => client.executions.get((await client.jobs.get(id)).execution_id ?? "");
  const { execution_id: id, steps = [], unread_signals: unread } = await runOf(job.id);
  assert.deepEqual([unread, (await runOf(steps[2]?.job_id)).called_by], [[{ topic: "spare" }], id]);
}

test("on a simulated cluster", async (t) => {
  for (const host of ["strict", "testPawl"] as const) {
    await using pawl = await testPawl({ jobs: [jobOf(host)], nodes: host === "strict" ? undefined : 1 });
    await runCases(t, host, pawl, pawl.client);
  }
});

test("on a real node", async (t) => {
  t.mock.method(console, "warn", () => undefined);
  const dataDir = temporaryFolder(t, (): Promise<void> => node.stop());
  const node = await createNode({ dataDir, listen: "127.0.0.1:0", handlers: toHandlers([jobOf("embedded"), workflowOf("embedded")]) });
  const cluster = { servers: [node.apiAddress], token: readFileSync(join(dataDir, "admin.token"), "utf8").trim() };
  await using pawl = connect(cluster);
  void pawl.work([jobOf("work"), workflowOf("work")]);
  const plugins = [{ type: "on-plugin", module: join(import.meta.dirname, "host-cases.ts") }];
  const worker = await createWorker({ ...cluster, plugins, handlers: toHandlers([jobOf("createWorker"), workflowOf("createWorker")]) });
  try {
    for (const host of ["work", "embedded", "createWorker", "plugin"] as const) await runCases(t, host, pawl, node.client);
    for (const host of ["work", "embedded", "createWorker"] as const)
      await t.test(`${host}: a workflow`, () => runWorkflow(pawl, node.client, host));
  } finally {
    await worker.stop();
  }
  await t.test("in Python", needsPython(), async (inner) => {
    const env = { ...pythonEnv, PAWL_SERVER: node.apiAddress, PAWL_TOKEN: cluster.token };
    const child = spawn(python, [join(packageFolder, "tests", "host_cases.py")], { env, stdio: "ignore" });
    inner.after(() => child.kill("SIGKILL"));
    await runCases(inner, "python", pawl, node.client);
    await runWorkflow(pawl, node.client, "python");
  });
});

test("a node that restarts without a handler leaves its jobs to a worker", async (t) => {
  const dataDir = temporaryFolder(t, (): Promise<void> => node.stop());
  const job = defineJob("moved", { retry: { attempts: 1 }, run: (_, { attempt }) => attempt });
  let node = await createNode({ dataDir, handlers: toHandlers([job]) });
  await (await connect({ node }).enqueue(job)).result({ timeout });
  await node.stop();
  node = await createNode({ dataDir });
  await using pawl = connect({ node });
  const waiting = await pawl.enqueue(job);
  // Once this has run, the node is taking work.
  await pawl.result((await node.client.jobs.submit({ job_type: "noop", keep_result: true })).job_id, { timeout });
  void pawl.work([job]);
  assert.equal(await waiting.result({ timeout }), 1);
});
