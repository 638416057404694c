// Hooks, and what else tells an application about failures, on the test clock. test/process/hooks.test.ts has real processes.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { defineJob, GiveUp, Retry, type HookContext, type JobContext } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { dated } from "./support.ts";

const fail = (message = "boom"): never => {
  throw new Error(message);
};

for (const nodes of [undefined, 1]) {
  test(`onFailure gets the payload, the error and the stored steps, inside \`around\` (nodes: ${nodes})`, async () => {
    const calls: [unknown, HookContext][] = [];
    const wrapped: string[] = [];
    const order = defineJob("order", {
      input: dated,
      retry: { attempts: 2 },
      async run(_, { step }) {
        await step("charge", () => ({ id: "ch_1" }));
        await step("__proto__", () => undefined);
        fail();
      },
      onFailure: (payload, ctx) => calls.push([payload, ctx]),
    });
    const around = (ctx: JobContext, next: () => unknown): unknown => [wrapped.push(ctx.hook ?? ctx.jobType), next()];
    await using pawl = await testPawl({ jobs: [order], nodes, around });
    const { id } = await pawl.enqueue(order, { when: new Date(0) }, { key: 7 });
    await pawl.advance("1h");
    const [run] = await pawl.runs(order);
    const [[payload, { jobType, jobId, executionId, status, error, key, steps, attempt }] = fail()] = calls;
    assert.deepEqual([payload, jobType, jobId, executionId, attempt], [{ when: new Date(0) }, "order", id, run?.execution_id, 1]);
    assert.deepEqual([status, error, key], ["failed", run?.error, `${executionId}~onFailure`]);
    assert.deepEqual(Object.entries(steps).flat(), ["charge", { id: "ch_1" }, "__proto__", undefined]);
    assert.deepEqual(wrapped, ["order", "order", "onFailure"]);
    assert.equal((await pawl.status(id)).status, "failed");
  });
}

test("a hook that fails is a dead letter of its own, and keeps its key when it is redriven", async () => {
  const keys: string[] = [];
  let [runs, isBroken] = [0, true];
  const scan = defineJob("scan", {
    delivery: "at_most_once",
    run: () => fail(`run ${++runs}`),
    onFailure: (_, { key }) => keys.push(key) && isBroken && fail("no database"),
  });
  await using pawl = await testPawl({ jobs: [scan] });
  const { client } = pawl;
  const letters = async (): Promise<string[]> => (await client.deadLetters.page()).items.map(({ job_id: id }) => id).sort();
  const { id } = await pawl.enqueue(scan);
  await pawl.advance("5s");
  const hookId = `${id}~onFailure.1`;
  await assert.rejects(client.jobs.pause(hookId), /is a hook of/);
  await assert.rejects(client.jobs.trigger(hookId), /is a hook of/);
  await assert.rejects(client.jobs.update(hookId, { timeout: "1s" }), /is a hook of/);
  await assert.rejects(client.jobs.submit({ job_type: "noop", depends_on: [{ job_id: hookId }] }), /is a hook of/);
  await pawl.advance("1h");
  assert.deepEqual([keys.length, await letters()], [10, [id, hookId]]);
  const [listed] = await Array.fromAsync(pawl.jobs().list({ status: "failed", error: "no database" }));
  assert.deepEqual([listed?.id, (await pawl.status(hookId)).status], [hookId, "failed"]);
  isBroken = false;
  await client.deadLetters.redrive(hookId);
  await pawl.advance();
  assert.deepEqual([runs, keys.length, new Set(keys).size, await letters()], [1, 11, 1, [id]]);
});

test("a payload that `input` refuses still reaches onFailure, and a forged hook doesn't", async () => {
  const payloads: unknown[] = [];
  const remind = defineJob("remind", { input: dated, run: () => undefined, onFailure: (payload) => payloads.push(payload) });
  await using pawl = await testPawl({ jobs: [remind] });
  await pawl.enqueue(defineJob<string>("remind"), "tomorrow");
  const forged = await pawl.enqueue(defineJob<object>("remind~onFailure"), { payload: "forged", steps: [], inputs: {} });
  await pawl.advance("11m");
  assert.deepEqual(payloads, ["tomorrow"]);
  assert.match((await pawl.status(forged)).error ?? "", /only Pawl creates/);
});

test("cancel() with `running` stops the attempt, and the next run under its key waits for onCancel", async () => {
  const events: string[] = [];
  const scan = defineJob("scan", {
    run: (album: string, { signal }) => events.push(`run ${album}`) && once(signal, "abort"),
    async onCancel(album, { status }) {
      await pawl.delay("1m");
      events.push(`${status} ${album}`);
    },
  });
  const slow = scan.implement((album, { signal }) => pawl.delay("50m", { signal }).then(() => [events.push(`ran ${album}`)]));
  await using pawl = await testPawl({ jobs: [slow] });
  await pawl.enqueue(scan, "a", { key: 1 });
  await pawl.advance("1s");
  assert.equal(await pawl.cancel(scan, 1, { running: true }), true);
  const next = await pawl.set(scan, "b", { key: 1 });
  await pawl.advance("30s");
  assert.equal((await pawl.status(next)).status, "scheduled");
  await pawl.advance("2m");
  assert.equal(await pawl.cancel(next, { running: true }), true);
  await pawl.advance("1h");
  assert.deepEqual(events, ["cancelled a", "cancelled b"]);
});

test("isLastAttempt follows the attempts that count, and status() has the last error", async () => {
  const seen: string[] = [];
  const send = defineJob("send", {
    retry: { attempts: 2, delay: "1m", backoff: "fixed", jitter: 0 },
    async run(_: { to: string }, ctx) {
      seen.push(`${ctx.attempt} ${ctx.isLastAttempt} ${JSON.stringify(ctx.payload)}`);
      if (ctx.attempt === 1) throw new Retry({ count: false });
      if (ctx.attempt === 3) seen.push(`after a step: ${await ctx.step("a", () => 1).then(() => ctx.isLastAttempt)}`);
      fail(`attempt ${ctx.attempt}`);
    },
  });
  await using pawl = await testPawl({ jobs: [send] });
  const job = await pawl.enqueue(send, { to: "ann" });
  await pawl.advance("10s");
  const { done, lastError } = await pawl.status(job);
  assert.deepEqual([done, lastError], [false, "attempt 2"]);
  await pawl.advance("1h");
  const to = '{"to":"ann"}';
  assert.deepEqual(seen, [`1 false ${to}`, `2 false ${to}`, `3 true ${to}`, "after a step: false", `4 true ${to}`]);
  assert.deepEqual(await pawl.status(job), { done: true, status: "failed", error: "attempt 4" });
});

test("a summary gets the error of a failed item", async () => {
  const item = defineJob("item", { run: (isGood: boolean) => isGood || Promise.reject(new GiveUp("no such user")) });
  const then = defineJob("sum", { run: (_: unknown, { upstream }) => upstream.map(({ error }) => error ?? null) });
  await using pawl = await testPawl({ jobs: [item, then] });
  const { summary } = await pawl.enqueueMany(item, [true, false], { key: "k", then });
  await pawl.advance("1s");
  assert.deepEqual(await summary.result(), [null, "no such user"]);
});

test("implement() adds a handler and hooks to a copy of the definition", async () => {
  const mail = defineJob<{ to: string }, number>("mail", { retry: { attempts: 1 } });
  const failed: string[] = [];
  await using pawl = await testPawl({ jobs: [mail] });
  void pawl.work([mail.implement(({ to }) => to.length || fail(), { onFailure: (_, { error }) => failed.push(error) })]);
  assert.equal(await (await pawl.enqueue(mail, { to: "ann" })).result(), 3);
  await pawl.enqueue(mail, { to: "" });
  await pawl.advance();
  assert.deepEqual([failed, mail], [["boom"], { type: "mail", options: { retry: { attempts: 1 } } }]);
  assert.throws(() => mail.implement(undefined as never), { field: "run" });
  assert.throws(() => mail.implement(() => 1, { onFailure: "log" as never }), { field: "onFailure" });
  assert.throws(() => mail.implement(() => 1, { queue: "other" } as object), { field: "queue" });
});

test("the hook of a failure keeps its copy of the job's data no longer than the job does", async () => {
  const order = defineJob("order", { retry: { attempts: 1 }, keep: { failed: "1h" }, run: () => fail(), onFailure: () => undefined });
  await using pawl = await testPawl({ jobs: [order] });
  await pawl.enqueue(order, undefined);
  await pawl.advance("1m");
  const [hook] = (await pawl.client.jobs.page({ job_type: "order~onFailure" })).items;
  const { status, kept_until: keptUntil } = await pawl.client.jobs.get(hook?.job_id ?? "");
  assert.deepEqual([status, typeof keptUntil], ["completed", "string"]);
});
