// What an erasure takes beyond its selection, when it fails, and how labels and `keep` follow the data (H50).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, defineWorkflow, type ErasedJobs } from "../../src/library/index.ts";
import { limits } from "../../src/limits.ts";
import { erasureLimits } from "../../src/limits/erasure.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";
import { listed } from "../support/listed.ts";
import { now } from "./workflow-play.ts";

const labels = { user: "42" };
const label = "user=42";
const thorough = { thorough: true };
const leaf = defineJob("leaf", { run: (_payload: number) => undefined });
const total = defineJob("total", { run: (_payload: unknown) => "sum" });
const middle = defineWorkflow("middle", { run: (_: void, { call }) => call("leaf", leaf, 1) });
const top = defineWorkflow("top", {
  run: (_: void, { call }) => Promise.all([call("own", middle, undefined, { labels }), call("other", leaf, 2)]),
});
const jobs = [leaf, total, middle, top];

const nameOf = (id: string): string => id.slice(id.lastIndexOf(":") + 1);
const told = ({ erased, refused, left = [] }: ErasedJobs): string[] =>
  [
    ...erased.map(nameOf),
    ...refused.map(({ id }) => `${nameOf(id)} is refused`),
    ...left.map(({ id, reason }) => `${nameOf(id)} is left: ${reason}`),
  ].sort();

async function failure(erasure: Promise<unknown>): Promise<ErasedJobs & Error> {
  const error = await erasure.then(
    () => assert.fail("the erasure succeeded"),
    (thrown: unknown) => thrown as ErasedJobs & Error,
  );
  assert.equal(error.name, "ErasureIncomplete", error);
  return error;
}

/** The test clock doesn't stop for a `keep`, so other jobs give the leader its turns. */
async function passHours(pawl: TestPawl): Promise<void> {
  for (let hours = 1; hours < 8; hours++) await pawl.enqueue(leaf, 0, { in: `${hours}h` });
  await pawl.advance("8h");
}

test("H50e: erasing a workflow takes its descendants, and a dry run changes nothing", async () => {
  await using pawl = await testPawl({ jobs, now });
  const { id } = await pawl.enqueue(top, undefined, { key: "k" });
  await pawl.advance();
  assert.deepEqual(told(await pawl.erase(id, { dryRun: true })), ["k", "leaf", "other", "own"]);
  await assert.rejects(pawl.erase(id, { dry_run: true } as never), { code: "invalid" });
  await assert.rejects(pawl.erase({ id, dryRun: true } as never), { code: "invalid" });
  assert.equal((await pawl.client.jobs.get(id)).removed, undefined);
  assert.deepEqual(told(await pawl.erase(top, "k")), ["k", "leaf", "other", "own"]);
});

test("an option that might have narrowed an erasure is refused", async () => {
  await using pawl = await testPawl({ jobs, now });
  await assert.rejects(pawl.erase({ label }, { type: "leaf" } as never), { code: "invalid" });
  await assert.rejects(pawl.erase({ label, namespace: "other" } as never), { code: "invalid" });
});

test("H50e: a label leads to a child's parent, also once the child is erased, but never to its siblings", async () => {
  await using pawl = await testPawl({ jobs, now });
  await pawl.enqueue(top, undefined, { key: "k" });
  await pawl.advance("1m");
  assert.deepEqual(told(await pawl.erase({ label }, { dryRun: true })), ["k is left: parent", "leaf", "own"]);
  assert.deepEqual(told(await failure(pawl.erase({ label }))), ["k is left: parent", "leaf", "own"]);
  const again = await failure(pawl.erase({ label }));
  assert.deepEqual(told(again), ["k is left: parent"]);
  assert.match(again.message, /default:top:k .*thorough/);
  assert.deepEqual(told(await pawl.erase({ label }, thorough)), ["k"]);
  assert.deepEqual(await pawl.erase({ label }), { erased: [], refused: [] });
});

test("H50f: an unfinished job fails the erasure, which takes the rest", async () => {
  await using pawl = await testPawl({ jobs, now });
  await pawl.set(leaf, 1, { key: "daily", every: "1d", labels });
  const { id } = await pawl.enqueue(leaf, 2, { key: "done", labels });
  await pawl.advance("1m");
  assert.deepEqual(told(await failure(pawl.erase({ label }))), ["daily is refused", "done"]);
  assert.equal((await pawl.client.jobs.get(id)).removed, "erased");
});

test("H50g: work that may still have to be undone is refused, until somebody has decided about it", async () => {
  const once = { retry: { attempts: 1 } };
  const order = defineWorkflow("order", {
    ...once,
    run: (_: void, { step }) => step("charge", () => 1).then(() => assert.fail("no stock")),
  });
  const refund = defineJob("refund", {
    ...once,
    run: (_payload: void) => assert.fail("no stock"),
    onFailure: () => assert.fail("no bank"),
  });
  await using pawl = await testPawl({ jobs: [order, refund], now });
  const { id } = await pawl.enqueue(order, undefined, { key: "charged", labels });
  await pawl.enqueue(refund, undefined, { key: "hooked", labels });
  await pawl.advance("1d");
  await assert.rejects(pawl.erase(id, thorough), /stored steps/);
  const { erased, refused } = await failure(pawl.erase({ label }));
  assert.deepEqual([erased, refused.length], [[], 3]);
  await pawl.cancel(id, { final: true });
  await pawl.jobs().setAside();
  assert.equal((await pawl.erase({ label })).erased.length, 3);
});

test("a relative that was set again no longer belongs to the label", async () => {
  await using pawl = await testPawl({ jobs, now });
  await pawl.enqueue(top, undefined, { key: "k" });
  await pawl.advance("1m");
  await failure(pawl.erase({ label }));
  await pawl.set(top, undefined, { key: "k", in: "1d" });
  assert.deepEqual(await pawl.erase({ label }, thorough), { erased: [], refused: [] });
});

test("an item leads to its summary, whether that has finished or not, and even if their ids are truncated", async () => {
  for (const key of ["short", "long".repeat(40)]) {
    await using pawl = await testPawl({ jobs, now });
    await pawl.enqueueMany(leaf, [1, 2], { key: "same list", then: total });
    const { items, summary } = await pawl.enqueueMany(leaf, [1, 2], { key, in: "1h", then: total });
    const id = items[1]?.id ?? "";
    await pawl.wake(id);
    await pawl.advance("1m");
    assert.equal((await failure(pawl.erase(id, thorough))).refused[0]?.id, summary.id);
    await pawl.advance("2h");
    assert.deepEqual((await pawl.erase(id, thorough)).erased, [summary.id, id]);
    assert.deepEqual((await pawl.erase(summary)).erased, [items[0]?.id, summary.id]);
  }
});

test("H50e: a summary that stays keeps its children", async () => {
  await using pawl = await testPawl({ jobs, now });
  const { items } = await pawl.enqueueMany(leaf, [1, 2], { key: "k", then: middle, thenPayload: undefined });
  await pawl.advance("1m");
  assert.deepEqual(told(await failure(pawl.erase(items[0]?.id ?? ""))), ["0", "leaf is left: summary"]);
  assert.equal((await pawl.erase(items[0]?.id ?? "", thorough)).erased.length, 3);
});

test("relatives and jobs past their keep are found across pages", async () => {
  await using pawl = await testPawl({ jobs, now });
  const list = Array.from({ length: erasureLimits.relativesPerEntry + 1 }, (_, at) => at);
  const { summary } = await pawl.enqueueMany(leaf, list, { key: "k", labels, keep: { completed: "1h" }, then: total });
  await passHours(pawl);
  assert.equal((await pawl.client.jobs.get(summary.id)).removed, "expired");
  const planned = await pawl.erase({ label }, { dryRun: true });
  assert.deepEqual([planned.erased.length, planned.left], [list.length + 1, undefined]);
  assert.deepEqual((await pawl.client.erasures.start({ label, namespace: "other" })).erased, []);
  assert.equal((await pawl.erase({ label })).erased.length, list.length + 1);
  assert.deepEqual(told(await pawl.erase({ label })), []);
});

test("H50e: a parent that was set again is named, and not erased", async () => {
  await using pawl = await testPawl({ jobs, now });
  const parent = await pawl.enqueue(middle, undefined, { key: "k" });
  await pawl.advance("1m");
  const [child = ""] = (await pawl.erase(parent, { dryRun: true })).erased;
  await pawl.set(middle, undefined, { key: "k", in: "1s" });
  await pawl.advance("1m");
  assert.deepEqual(told(await failure(pawl.erase(child, thorough))), ["k is left: reused", "leaf"]);
});

test("H50d: an id that had the label before it was used again is named, and not erased", async () => {
  await using pawl = await testPawl({ jobs, now });
  await pawl.set(leaf, 1, { key: "brief", labels, keep: { completed: "1h" } });
  await pawl.set(leaf, 1, { key: "moved", labels });
  await pawl.set(leaf, 1, { key: "same", labels });
  await passHours(pawl);
  for (const key of ["brief", "same"]) await pawl.set(leaf, 2, { key });
  await pawl.set(leaf, 2, { key: "moved", labels: { user: "43" } });
  await pawl.advance("1m");
  assert.deepEqual(told(await failure(pawl.erase({ label }))), ["brief is left: reused", "moved is left: reused", "same"]);
  for (const key of ["brief", "moved"]) await pawl.erase(leaf, key);
  assert.deepEqual(told(await pawl.erase({ label })), []);
});

test("H50h: set keeps the labels that it doesn't name, in every state", async () => {
  await using pawl = await testPawl({ jobs, now });
  const times = { waiting: { in: "1d" }, recurring: { every: "1d" }, finished: {} };
  for (const [key, when] of Object.entries(times)) await pawl.set(leaf, 1, { key, ...when, labels: { ...labels, plan: "free" } });
  await passHours(pawl);
  for (const [key, when] of Object.entries(times)) {
    const { id } = await pawl.set(leaf, 2, { key, ...when, labels: { plan: "paid" } });
    assert.deepEqual((await pawl.client.jobs.get(id)).labels, { ...labels, plan: "paid" }, key);
  }
  assert.equal((await pawl.set(leaf, 2, { key: "recurring", every: "1d" })).status, "unchanged");
  const many = Object.fromEntries(Array.from({ length: limits.labelsMax }, (_, at) => [`n${at}`, "1"]));
  await assert.rejects(pawl.set(leaf, 2, { key: "waiting", labels: many }), /labels/);
});

test("H50h: a summary gets the call's labels and keep, and a child its parent's keep, unless they have their own", async () => {
  const own = defineJob("own", { labels: { kind: "own" }, keep: { completed: "2d" }, run: (_payload: unknown) => undefined });
  const parent = defineWorkflow("parent", { run: (_: void, { call }) => Promise.all([call("leaf", leaf, 1), call("own", own, 1)]) });
  await using pawl = await testPawl({ jobs: [...jobs, own, parent], now });
  const options = { key: "k", labels: { ...labels, kind: "item" }, keep: { completed: "1h" } };
  await pawl.enqueueMany(leaf, [1], { ...options, then: total, thenLabels: { more: "1" } });
  const { summary } = await pawl.enqueueMany(leaf, [1], { ...options, key: "other", then: own });
  await pawl.enqueue(parent, undefined, options);
  await pawl.advance("1m");
  const { "pawl-group": _, ...got } = (await pawl.client.jobs.get("default:total:k:of:leaf")).labels;
  assert.deepEqual([got, (await pawl.client.jobs.get(summary.id)).labels["kind"]], [{ ...options.labels, more: "1" }, "own"]);
  await passHours(pawl);
  const kept = (await listed(pawl.client.jobs, { label })).map(({ job_type: type }) => type);
  assert.deepEqual(kept, ["own", "own"]);
  for (const each of await listed(pawl.client.jobs, { job_type: "total" })) assert.equal(each.removed, "expired");
});

test("calls that take an id or a key can be passed to map, whose index is no key", async () => {
  await using pawl = await testPawl({ jobs, now });
  const ids = await Promise.all([1, 2].map(async (key) => (await pawl.enqueue(leaf, key, { key, in: "1h" })).id));
  assert.deepEqual(await Promise.all(ids.slice(1).map(pawl.wake)), [true]);
  await pawl.advance();
  assert.deepEqual(await Promise.all(ids.map(pawl.cancel as never)), [true, false]);
  await assert.rejects(pawl.erase(ids[0] as never, 0), { code: "invalid" });
  assert.deepEqual((await Promise.all(ids.map(pawl.erase))).flatMap(told), ["1", "2"]);
});

const cancel = { cancel: true };

test("with cancel, one call ends a person's jobs, waits for their attempts and hooks, and takes what those add", async () => {
  const seen: string[] = [];
  const slow = defineJob("slow", {
    async run() {
      await pawl.delay("10m");
      await pawl.enqueue(leaf, 1, { key: "added", in: "1d", labels });
    },
  });
  const order = defineWorkflow("order", {
    run: (_: void, { call }) => call("late", nap).catch(() => seen.push("caught")),
    onCancel: () => void seen.push("onCancel"),
  });
  const nap = defineWorkflow("nap", { run: (_: void, { sleep }) => sleep("long", "30d") });
  const summary = defineJob("summary", { run: (_payload: unknown) => void seen.push("summary") });
  await using pawl: TestPawl = await testPawl({ jobs: [leaf, slow, order, nap, summary], now });
  await pawl.set(leaf, 1, { key: "daily", every: "1d", labels });
  await pawl.enqueueMany(leaf, [1], { key: "list", in: "1d", labels, then: summary });
  for (const job of [slow, order]) await pawl.enqueue(job, undefined, { key: job.type, labels });
  const stranger = await pawl.enqueue(leaf, 1, { in: "1d", labels: { user: "43" } });
  await pawl.advance("1m");
  const planned = await pawl.erase({ label }, { ...cancel, dryRun: true });
  assert.deepEqual([planned.erased.length, planned.refused, (await pawl.jobs().counts()).scheduled], [6, [], 4]);
  assert.ok(told(await failure(pawl.erase({ label }, { ...cancel, timeout: 0 }))).includes("slow is refused"));
  const [{ erased }] = await Promise.all([pawl.erase({ label }, cancel), pawl.advance("10m")]);
  assert.deepEqual(
    ["added", "slow"].map((key) => erased.map(nameOf).includes(key)),
    [true, true],
  );
  await pawl.advance("2d");
  assert.deepEqual([seen, await listed(pawl.client.jobs, { label }), await stranger.result()], [["onCancel"], [], undefined]);
  assert.equal((await pawl.enqueue(leaf, 1, { key: "added", labels })).status, "kept");
  assert.deepEqual(await pawl.client.operations.list(), [], "an operation would keep the label");
});

test("with cancel, a job that a stranger's depends on and a failed workflow stay, and one job can be named", async () => {
  const order = defineWorkflow("order", {
    retry: { attempts: 1 },
    run: (_: void, { step }) => step("charge", () => 1).then(() => assert.fail("no stock")),
    onCancel: () => assert.fail("refunded without a decision"),
  });
  await using pawl = await testPawl({ jobs: [leaf, order], now });
  await pawl.enqueue(order, undefined, { key: "charged", labels });
  const { id } = await pawl.enqueue(leaf, 1, { key: "first", in: "1d", labels });
  await pawl.client.jobs.submit({ job_id: "next", job_type: "noop", depends_on: [{ job_id: id }] });
  await pawl.advance("1m");
  assert.deepEqual(told(await failure(pawl.erase({ label }, cancel))), ["charged is refused", "first is refused"]);
  await assert.rejects(pawl.erase(id, cancel), { code: "has_dependants" });
  assert.deepEqual((await pawl.erase("next", cancel)).erased, ["next"]);
  await assert.rejects(pawl.erase({ label }, { timeout: 1 }), { field: "timeout" });
});
