// The job library on real nodes.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createNode, createWorker } from "../../src/index.ts";
import { connect, defineJob, toHandlers, type JobContext, type Pawl } from "../../src/library/index.ts";
import { TOKEN, layOut, temporaryFolder, until } from "../support/processes.ts";

const traceparent = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;
const timeout = "2m";
let progressSeen = Promise.withResolvers<unknown>();

async function describeRun(_: void, ctx: JobContext): Promise<unknown> {
  ctx.progress("half");
  return [await progressSeen.promise, ctx.jobType, ctx.namespace, ctx.labels, ctx.traceparent];
}

const taken = defineJob("taken", { run: describeRun });
const hosted = defineJob("hosted", { run: describeRun });

async function assertSameContext(pawl: Pawl, namespace: string): Promise<void> {
  for (const definition of [taken, hosted]) {
    progressSeen = Promise.withResolvers();
    const job = await pawl.set(definition, undefined, { key: 1, labels: { a: "b" }, traceparent });
    const options = { timeout, onProgress: progressSeen.resolve };
    const forged = assert.rejects(pawl.result({ id: job.id, receipt: "nonsense" }), { code: "invalid" });
    assert.deepEqual(await pawl.result(JSON.parse(JSON.stringify(job)), options), [
      "half",
      definition.type,
      namespace,
      { a: "b" },
      traceparent,
    ]);
    await forged;
  }
}

/** A job whose second step waits for `gate`. Its result lists the steps that ran. */
function durable(type: string, gate?: Promise<void>) {
  const ran: string[] = [];
  const reached = Promise.withResolvers<void>();
  const job = defineJob(type, {
    async run(_, { step, sleep }) {
      await step("reserve", () => ran.push("reserve"));
      reached.resolve();
      await step("charge", () => ran.push("charge") && gate);
      await sleep("rest", 1);
      await sleep("past", new Date(-1));
      return step("ship", () => [...ran, "ship"].join());
    },
  });
  return { job, reached: reached.promise };
}

test("an embedded node runs definitions through work() and as its own handlers", async (t) => {
  const dataDir = temporaryFolder(t, (): Promise<void> => node.stop());
  const order = durable("order").job;
  const node = await createNode({ dataDir, handlers: toHandlers([hosted, order]), listen: "127.0.0.1:0" });
  await using pawl = connect({ node });
  void pawl.work([taken]);
  await assertSameContext(pawl, "default");
  assert.equal(await (await pawl.enqueue(order)).result({ timeout }), "reserve,charge,ship");

  // Check that an open long poll can be aborted, because a worker relies on that when it drains.
  const { id } = await pawl.enqueue(taken, undefined, { in: "1h" });
  const stop = new AbortController();
  const body = { jobs: [{ job_id: id }], wait: "20s" };
  const poll = node.client.request({ method: "POST", path: "/api/v1/results", body, signal: stop.signal });
  await pawl.status(id);
  stop.abort();
  await assert.rejects(Promise.race([poll, pawl.status(id)]), { code: "unavailable" });

  // A team's token reaches only its own jobs, even if it names another namespace.
  const { token } = await node.client.tokens.add({ name: "shop", grants: ["submitter@shop"] });
  await using shop = connect({ servers: node.apiAddress, token });
  await using stranger = connect({ servers: node.apiAddress, token, namespace: "default" });
  await shop.enqueue(taken, undefined, { in: "1h", key: "ours" });
  const reader = await node.client.tokens.add({ name: "reader", grants: ["viewer@shop"] });
  await using viewer = connect({ servers: node.apiAddress, token: reader.token });
  assert.equal(await viewer.idOf(taken, "ours"), await shop.idOf(taken, "ours"));
  const ours = await shop.idOf(taken, "ours");
  const seen = await Promise.all([shop, viewer].map(async (each) => (await each.status(ours, { details: true })).details ?? {}));
  assert.deepEqual(
    seen.map((details) => "payload" in details),
    [true, false],
  );
  assert.deepEqual(await Array.fromAsync(stranger.jobs().list({ status: "completed", order: "newest", details: true })), []);
  assert.equal((await stranger.jobs().counts({ completed: true })).completed, 0);
  const keys: unknown[] = [];
  for (const each of [shop, stranger]) for await (const { key } of each.jobs().list()) keys.push(key);
  assert.deepEqual([keys, (await stranger.jobs().counts()).scheduled], [["ours"], 0]);
  assert.equal(
    await stranger
      .jobs()
      .cancel()
      .then(
        ({ changed }) => changed,
        () => 0,
      ),
    0,
  );
  assert.equal((await shop.jobs().cancel()).changed, 1);
  assert.deepEqual([(await pawl.jobs(taken).counts()).scheduled, (await pawl.jobs(taken).cancel()).changed], [1, 1]);
});

test("calls, waiters, steps and a group of 1,000 ride out a new token and the leader's death", async (t) => {
  const { nodes, client, folder } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  const { leader_id: leaderId } = await client.cluster.status();
  const leaderFirst = nodes.toSorted((a, b) => Number(b.id === leaderId) - Number(a.id === leaderId));
  const servers = leaderFirst.map(({ api }) => api);
  const tokenFile = join(folder, "shop.token");
  writeFileSync(tokenFile, "expired");
  await using pawl = connect({ servers, tokenFile, retryFor: timeout });
  writeFileSync(tokenFile, (await client.tokens.add({ name: "shop", grants: ["submitter@shop", "worker:run@shop"] })).token ?? "");

  const killed = Promise.withResolvers<void>();
  const pad = defineJob("pad", { run: (n: number) => killed.promise.then(() => String(n).padStart(3_000)) });
  const then = defineJob("total", { run: (_, { upstream }) => upstream.reduce((sum, { result }) => sum + Number(result), 0) });
  const orders = [durable("by-take", killed.promise), durable("by-socket", killed.promise)] as const;
  const ordered = await Promise.all(orders.map(({ job }) => pawl.enqueue(job)));
  void pawl.work([orders[0].job]);
  const { items, summary } = await pawl.enqueueMany(pad, Array(1_000).keys(), { key: "all", then });
  void pawl.work([pad, then, taken], { concurrency: 400 });
  const worker = await createWorker({ servers, token: TOKEN, handlers: toHandlers([hosted, orders[1].job]) });
  const results = Promise.all([summary, ...items].map((job) => job.result({ timeout })));
  try {
    await Promise.all(orders.map(({ reached }) => reached));
    const stepsAreNamed = async (): Promise<boolean> => {
      const snapshots = await Promise.all(ordered.map((order) => pawl.status(order, { details: true })));
      return snapshots.every(({ details }) => details?.currentStep?.name === "charge");
    };
    await until("both steps are named", 60_000, stepsAreNamed);
    await leaderFirst[0]?.kill("SIGKILL");
    await until("another member names them", 60_000, stepsAreNamed);
    killed.resolve();
    const late = await Promise.all([pawl.enqueue(pad, 1), pawl.set(pad, 2, { key: 2 })]);
    assert.deepEqual((await Promise.all(late.map((job) => job.result({ timeout })))).map(Number), [1, 2]);
    assert.deepEqual((await results).map(Number), [499_500, ...Array(1_000).keys()]);
    for (const order of ordered) assert.equal(await order.result({ timeout }), "reserve,charge,ship");
    await assertSameContext(pawl, "shop");
  } finally {
    await worker.stop();
  }
});
