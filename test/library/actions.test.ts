// Waking jobs, cleaning up in bulk, and acting on groups, through the library and the API on a simulated clock.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { OperationRequest } from "../../src/client/operations.ts";
import { defineJob, type JobContext } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { Scripted } from "./support.ts";

async function start(t: TestContext) {
  const broken = new Set<string>();
  const done: string[] = [];
  const resize = defineJob("resize", {
    retry: { attempts: 2, delay: "1h" },
    async run(image: string, context: JobContext) {
      if (image === "sleeper") await context.sleep("nap", "1d");
      if (image === "quitter") await pawl.cancel(context.jobId);
      if (broken.has(image)) throw new Error("down");
      done.push(image);
      return image;
    },
  });
  const publish = defineJob("publish", {
    run: (_: { key: string }, { upstream }: JobContext<typeof resize>) => upstream.map((item) => item.result ?? item.status).join(),
  });
  const pawl = await testPawl({ jobs: [resize, publish], now: "2027-03-01T00:00:00Z" });
  t.after(() => pawl.close());
  const operate = async (operation: OperationRequest): Promise<number[]> => {
    const { operation_id: id } = await pawl.client.operations.begin(operation);
    await pawl.advance("5s");
    const { done: count, refused } = await pawl.client.operations.get(id);
    return [count, refused];
  };
  return { pawl, resize, publish, broken, done, operate };
}

test("a woken job runs once, and hints follow what the job offers", async (t) => {
  const { pawl, resize, broken, done } = await start(t);
  broken.add("a");
  const [{ id }, isWoken] = await Promise.all([pawl.enqueue(resize, "a", { key: "a", in: "1d" }), pawl.wake(resize, "a")]);
  await pawl.advance();
  assert.match((await pawl.client.jobs.why(id)).next_step, /pawl job wake \S+ retries it now/);
  broken.clear();
  assert.deepEqual([isWoken, await pawl.wake(id), await pawl.wake(id)], [true, true, false]);
  await pawl.advance("2d");
  assert.deepEqual([done, await pawl.wake(id), await pawl.wake(resize, "none")], [["a"], false, false]);

  const { id: delayed } = await pawl.enqueue(resize, "b", { in: "1d" });
  assert.match((await pawl.client.jobs.why(delayed)).next_step, /^`pawl job wake/);
  assert.equal((await pawl.client.jobs.get(delayed)).actions, undefined);
  assert.deepEqual((await pawl.client.jobs.get(delayed, { actions: true })).actions, ["wake", "trigger", "pause", "update", "cancel"]);
  assert.equal((await pawl.client.jobs.trigger(delayed)).repeats, "job");
});

test("a bulk wake ends only backoffs, unless its filter names another wait", async (t) => {
  const { pawl, resize, broken, done, operate } = await start(t);
  broken.add("once").add("daily");
  await pawl.enqueueMany(resize, ["once", "sleeper"]);
  await pawl.enqueue(resize, "delayed", { in: "1d" });
  await pawl.enqueue(resize, "daily", { key: "daily", cron: "1 0 * * *" });
  await pawl.advance("2m");
  broken.clear();
  assert.deepEqual(await operate({ action: "wake", select: { status: "retrying" }, dry_run: true }), [2, 0]);
  for (const [status, woken] of [
    [undefined, ["daily", "once"]],
    ["sleeping", ["sleeper"]],
    ["scheduled", ["delayed"]],
  ] as const) {
    assert.deepEqual(await operate({ action: "wake", select: { job_type: "resize", ...(status && { status }) } }), [woken.length, 0]);
    assert.deepEqual(done.splice(0).sort(), woken);
  }
});

test("dead letters are set aside by filter, with the reason", async (t) => {
  const { pawl, resize, broken, operate } = await start(t);
  broken.add("x");
  for (const key of ["a", "b"]) await pawl.enqueueMany(resize, ["x", "x"], { key });
  await pawl.advance("2h");
  const [first] = (await pawl.client.deadLetters.page()).items;
  const request = { action: "put_aside", select: { prefix: "default:resize:a" }, reason: "outage" } as const;
  assert.deepEqual([await operate({ ...request, dry_run: true }), await operate(request)].flat(), [2, 0, 2, 0]);
  assert.equal((await pawl.client.deadLetters.page()).items.length, 2);
  assert.equal((await pawl.client.executions.get(first?.execution_id ?? "")).put_aside?.reason, "outage");
});

test("a summary sees a cancelled item, and waits for one that was cancelled while it ran", async (t) => {
  const { pawl, resize, publish, broken } = await start(t);
  broken.add("b");
  const { items, summary } = await pawl.enqueueMany(resize, ["a", "b", "quitter", "d"], { key: "k", then: publish, in: "1m" });
  assert.equal(await pawl.cancel(items[0]?.id ?? ""), true);
  await pawl.advance("2m");
  assert.equal(await pawl.cancel(items[1]?.id ?? ""), true);
  assert.equal(await summary.result(), "cancelled,cancelled,quitter,d");
});

test("a group is cancelled by its key or by a filter, and its summary never starts", async (t) => {
  const { pawl, resize, publish, done, operate } = await start(t);
  const key = "a long key ".repeat(20);
  const enqueue = (): Promise<unknown> => pawl.enqueueMany(resize, ["a", "b", "c"], { key, then: publish, in: "1m" });
  const group = pawl.group(resize, key);
  await assert.rejects(group.status(), { code: "not_found" });
  const [before, , count, again] = await Promise.all([group.cancel(), enqueue(), group.cancel(), group.cancel()]);
  assert.deepEqual([before, count, again, (await group.status()).counts], [0, 4, 0, { cancelled: 3 }]);
  await assert.rejects(group.summarize(), { code: "conflict" });
  await enqueue();
  assert.deepEqual(await operate({ action: "cancel", select: { prefix: "default:" }, rate: 1 }), [4, 0]);
  await pawl.advance("2m");
  assert.deepEqual([done, await pawl.runs(publish)], [[], []]);
});

test("a summary runs again once the redriven items have finished", async (t) => {
  const { pawl, resize, publish, broken } = await start(t);
  broken.add("b");
  const { summary } = await pawl.enqueueMany(resize, ["a", "b"], { key: 7, then: publish });
  await pawl.advance("2h");
  assert.equal(await summary.result(), "a,failed");
  const group = pawl.group(resize, 7);
  const { items, ...others } = await group.status();
  assert.deepEqual(others, { counts: { completed: 1, failed: 1 }, summary: { id: summary.id, status: "completed" } });
  await pawl.client.deadLetters.redrive(items[1]?.id ?? "");
  const [again] = await Promise.all([group.summarize(), group.summarize()]);
  await pawl.advance("1m");
  assert.deepEqual(await pawl.status(again.id), { done: false, status: "waiting" });
  broken.clear();
  await pawl.advance("2h");
  assert.deepEqual([await again.result(), (await pawl.runs(publish)).length], ["a,b", 2]);

  await pawl.client.jobs.cancel(items[0]?.id ?? "");
  await pawl.client.jobs.submit({ job_id: items[0]?.id ?? "", job_type: "noop", namespace: "other" });
  await assert.rejects(group.summarize(), /another job has taken its id/);
  assert.equal((await group.status()).items.length, 1);
});

test("an older server's missing route isn't taken for a missing job", async () => {
  const cluster = new Scripted();
  cluster.version = "0.4.0";
  const mail = defineJob<unknown>("mail");
  for (const call of [() => cluster.pawl.wake(mail, "k"), () => cluster.pawl.group(mail, "k").cancel()]) {
    const refused = assert.rejects(call(), { code: "upgrade_pending" });
    (await cluster.one()).refuse(404, "not_found", undefined, "there is no /api/v1/that");
    await refused;
  }
});

test("a set's dry run counts the jobs and changes none", async (t) => {
  const { pawl, resize, broken } = await start(t);
  broken.add("bad");
  const { id } = await pawl.enqueue(resize, "bad");
  await pawl.advance("3h");
  await pawl.enqueue(resize, "bad");
  await pawl.advance("1s");
  const set = pawl.jobs(resize);
  const before = await set.counts();
  const calls = [
    [set.cancel, {}],
    [set.wake, {}],
    [set.redrive, {}],
    [set.redrive, { id }],
    [set.setAside, {}],
    [set.setAside, { id }],
  ] as const;
  for (const [call, filter] of calls) {
    assert.equal((await call({ ...filter, dryRun: true })).changed, 1);
    await pawl.advance("1s");
    assert.deepEqual(await set.counts(), before, call.name);
  }
  await set.cancel({ dryRun: false });
  assert.equal((await set.counts()).retrying, 0);
});

test("summarizing again warns once an item's result is gone", async (t) => {
  const warn = t.mock.method(console, "warn", () => undefined);
  const item = defineJob("item", { run: (size: number) => size });
  const sum = defineJob("sum", { run: ({ key }: { key: string }) => key });
  await using pawl = await testPawl({ jobs: [item, sum] });
  await pawl.enqueueMany(item, [1, 2], { key: "a", then: sum });
  await pawl.advance("1m");
  await pawl.group(item, "a").summarize();
  await pawl.advance("1m");
  assert.equal(warn.mock.callCount(), 0);
  await assert.rejects(pawl.erase("default:item:a:0"), { name: "ErasureIncomplete", erased: ["default:item:a:0"] });
  await pawl.group(item, "a").summarize();
  assert.match(String(warn.mock.calls.at(-1)?.arguments), /without the results of 1 of its 2 items/);
});
