// Tests the HTTP worker endpoint on a real node: the contents of attempts, the effect of results, and invalid requests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient } from "../../src/client/index.ts";
import type { Client, Execution, NewJob, TakeAnswer, TakeRequest, TakenAttempt } from "../../src/client/index.ts";
import { gauge, layOut, until, type RealNode } from "../support/processes.ts";

class Worker {
  readonly client: Client;
  private newest = "0";

  constructor(client: Client) {
    this.client = client;
  }

  async take(fields: Partial<TakeRequest> = {}): Promise<TakeAnswer> {
    const about = { instance: "of-the-test", types: ["resize", "noop"], tags: ["own"], slots: 4, namespaces: ["default"] };
    const answer = await this.client.nodes.take("w", { ...about, newest: this.newest, ...fields });
    this.newest = answer.newest;
    return answer;
  }

  async next(): Promise<TakenAttempt> {
    return until("an attempt arrives", 20_000, async () => (await this.take({ wait: "5s", limit: 1 })).attempts[0]);
  }

  async submit(job: Partial<NewJob>): Promise<void> {
    const when = job.depends_on || job.alert || job.schedule ? {} : { schedule_time: new Date().toISOString() };
    await this.client.jobs.submit({ job_type: "resize", placement: { tags: ["own"] }, ...when, ...job });
  }

  runOf({ execution_id: id }: TakenAttempt): Promise<Execution> {
    return this.client.executions.get(id);
  }
}

async function chain(worker: Worker): Promise<void> {
  const { client } = worker;
  const schedule = { cron: "0 0 1 1 *" };
  await worker.submit({ job_id: "first", schedule, payload: { size: 1 }, inputs: { month: "1" }, keep_result: true });
  const about = { labels: { team: "a" }, traceparent: `00-${"a".repeat(32)}-${"b".repeat(16)}-01` };
  await worker.submit({ ...about, job_id: "second", job_type: "noop", depends_on: [{ job_id: "first", on: "success" }] });
  await client.jobs.trigger("first", { inputs: { month: "11" } });
  const first = await worker.next();
  assert.partialDeepStrictEqual(first, { job_id: "first", payload: { size: 1, month: "11" }, inputs: { month: "11" }, attempt: 1 });
  await worker.take({ running: [{ token: first.token, output: "one\n" }], limit: 0 });
  await worker.take({ results: [{ token: first.token, error: "again", checkpoint: { row: 3 }, output: "two\n" }], limit: 0 });
  const retry = await worker.next();
  assert.partialDeepStrictEqual(retry, { execution_id: first.execution_id, attempt: 2, checkpoint: { row: 3 } });
  const results = [
    { token: first.token, result: "stale", output: "stale\n" },
    { token: retry.token, result: [7], warning: "a\nb" },
  ];
  assert.deepEqual((await worker.take({ results, limit: 0 })).confirmed, [first.token, retry.token]);
  assert.partialDeepStrictEqual(await worker.runOf(first), { status: "completed", result: [7], warning: "a b" });
  assert.deepEqual(
    (await client.executions.logs(first.execution_id)).map(({ text }) => text),
    ["one\ntwo\n"],
  );
  const second = await worker.next();
  assert.partialDeepStrictEqual(second, about);
  assert.deepEqual([first.namespace, first.labels, first.traceparent], ["default", undefined, undefined]);
  assert.partialDeepStrictEqual(second, { type: "noop", payload: null, upstream: [{ job_id: "first", status: "completed", result: [7] }] });
  await worker.take({ results: [{ token: second.token, result: "unwanted" }] });
  assert.equal((await worker.runOf(second)).result, undefined);
}

async function tooLarge(worker: Worker): Promise<void> {
  await worker.submit({ keep_result: true });
  const attempt = await worker.next();
  await worker.take({ results: [{ token: attempt.token, result: "x".repeat(300_000), checkpoint: "x".repeat(5_000) }] });
  assert.equal((await worker.runOf(attempt)).status, "completed");
  assert.match((await worker.runOf(attempt)).warning ?? "", /^result omitted: 300002 bytes/);
  assert.match((await worker.client.executions.logs(attempt.execution_id))[0]?.text ?? "", /not saved: .*\n.*result omitted/);
}

async function alerted(worker: Worker): Promise<void> {
  await worker.submit({ job_id: "page", alert: { on: ["failed"], match: { job_id: "broken" } } });
  await worker.submit({ job_id: "broken" });
  const broken = await worker.next();
  await worker.take({ results: [{ token: broken.token, error: "no paper", retry: false }], limit: 0 });
  assert.partialDeepStrictEqual(await worker.runOf(broken), { status: "failed", attempt: 1, error: "no paper" });
  const page = await worker.next();
  assert.match(page.news?.text ?? "", /no paper/);
  await worker.take({ results: [{ token: page.token }] });
}

async function refusals(worker: Worker): Promise<void> {
  const wrong: readonly (readonly [Partial<TakeRequest>, string, RegExp])[] = [
    [{ types: ["shell"] }, "invalid", /shell is built in/],
    [{ types: ["a\u001b[2J"] }, "invalid", /types: a\?\[2J has a control character/],
    [{ tags: ["node:n1"] }, "invalid", /node:n1 is reserved/],
    [{ wait: "31s" }, "invalid", /wait: expected 0s to 30s/],
    [{ lost_after: "soon" }, "invalid", /lost_after: expected a duration/],
    [{ slots: 5 }, "invalid", /slots: differs/],
    [{ results: [{ token: "64", outcome: "completed", error: "both" }] }, "invalid", /results\.0\.error/],
    [{ newest: "64000000000" }, "conflict", /never issued/],
  ];
  for (const [fields, code, message] of wrong) await assert.rejects(worker.take(fields), { code, message });
}

async function revoked(node: RealNode, admin: Client): Promise<void> {
  const { token } = await admin.tokens.add({ name: "pool", grants: ["worker:run@*"] });
  const client = createClient({ server: node.api, token: token ?? "" });
  const refused = assert.rejects(new Worker(client).take({ wait: "30s", limit: 0 }), { code: "unauthorized" });
  await until("the call is open", 10_000, async () => (await gauge(node, "pawl_worker_calls_open")) === 1);
  await admin.tokens.remove("pool");
  await refused;
  await client.close();
}

async function clientWith(node: RealNode, admin: Client, name: string, grants: string[]): Promise<Client> {
  const { token } = await admin.tokens.add({ name, grants });
  return createClient({ server: node.api, token: token ?? "" });
}

async function scoped(node: RealNode, other: Worker): Promise<void> {
  const admin = other.client;
  const team = await clientWith(node, admin, "team", ["worker:run@shop"]);
  const about = { instance: "of-the-test", types: ["invoice"], slots: 4 };
  await assert.rejects(team.nodes.take("w", about), { code: "forbidden", message: /choose another name/ });
  await assert.rejects(team.nodes.take("s", { ...about, namespaces: ["shop", "default"] }), { message: /lacks worker:run in default/ });
  await assert.rejects(team.request({ method: "GET", path: "/api/v1/workers/connect" }), { code: "forbidden" });
  await team.nodes.take("s", { ...about, namespaces: [] });
  for (const namespace of ["default", "shop"]) await other.submit({ job_type: "invoice", namespace, placement: {} });
  const { attempts } = await team.nodes.take("s", { ...about, wait: "20s" });
  assert.deepEqual(
    attempts.map(({ namespace }) => namespace),
    ["shop"],
  );
  await other.submit({});
  const foreign = await other.next();
  await team.nodes.take("s", { ...about, results: [...attempts, foreign].map(({ token }) => ({ token, output: "from shop" })) });
  assert.equal((await other.runOf(attempts[0] as TakenAttempt)).status, "completed");
  assert.equal((await other.runOf(foreign)).status, "running");
  await assert.rejects(admin.executions.logs(foreign.execution_id), { message: /no output is stored/ });
  await other.take({ results: [{ token: foreign.token }] });
  await team.close();
}

async function leastGrants(node: RealNode, admin: Client): Promise<void> {
  const writer = await clientWith(node, admin, "enqueues", ["jobs:write@shop"]);
  const setter = await clientWith(node, admin, "sets", ["jobs:write@shop", "jobs:read@shop"]);
  const job = { job_id: "shop:a", job_type: "noop", schedule: { cron: "0 0 1 1 *" } };
  for (const status of ["submitted", "kept"]) assert.equal((await writer.jobs.upsert(job, { if_exists: "keep" })).status, status);
  assert.equal((await setter.jobs.upsert({ ...job, description: "new" }, { if_exists: "replace" })).status, "replaced");
  await setter.request({ method: "DELETE", path: "/api/v1/jobs/shop:a?finished=leave", change: true });
  const waiter = await clientWith(node, admin, "waits", ["executions:read@shop"]);
  assert.match((await waiter.request({ method: "GET", path: "/api/v1/jobs/shop:a/result" })).text, /"status":"cancelled"/);
  await Promise.all([writer.close(), setter.close(), waiter.close()]);
}

async function hungUp(node: RealNode, client: Client): Promise<void> {
  const closing = new AbortController();
  const call = client.nodes.take("other", { instance: "hangs-up", types: ["x"], wait: "30s" }, { signal: closing.signal });
  await until("the call is open", 10_000, async () => (await gauge(node, "pawl_worker_calls_open")) === 1);
  closing.abort();
  await assert.rejects(call);
  await until("the call is closed", 5_000, async () => (await gauge(node, "pawl_worker_calls_open")) === 0);
}

test("an HTTP worker at a real node", async (t) => {
  const { nodes, client } = await layOut(t, ["n1"]);
  const node = nodes[0] as RealNode;
  node.start();
  await node.ready();
  const worker = new Worker(client);
  await worker.take();
  await t.test("gets inputs, checkpoints and upstream results, and reports output, warnings and results", () => chain(worker));
  await t.test("loses no run to a result or checkpoint that is too large", () => tooLarge(worker));
  await t.test("can give up, and deliver alerts", () => alerted(worker));
  await t.test("is told what is wrong with a call", () => refusals(worker));
  await t.test("loses its open call with its token", () => revoked(node, client));
  await t.test("ends its call by hanging up", () => hungUp(node, client));
  await t.test("stays within the namespaces of its token", () => scoped(node, worker));
  await t.test("has an application that needs only the documented grants", () => leastGrants(node, client));
  await t.test("leaves", async () => {
    assert.equal((await worker.take({ leaving: true })).leave, true);
    assert.partialDeepStrictEqual(
      (await client.nodes.list()).find(({ node_id: id }) => id === "w"),
      { state: "down", kind: "worker" },
    );
  });
});
