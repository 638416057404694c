// What an erasure reports and takes beyond its selection (H50).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, defineWorkflow, type ErasedJobs } from "../../src/library/index.ts";
import { erasureLimits } from "../../src/limits/erasure.ts";
import { testPawl } from "../../src/testing/index.ts";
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
const told = ({ erased, left = [] }: ErasedJobs): string[] =>
  [...erased.map(nameOf), ...left.map(({ id, reason }) => `${nameOf(id)} is left: ${reason}`)].sort();

test("H50e: erasing a workflow names its descendants, and a dry run changes nothing", async () => {
  await using pawl = await testPawl({ jobs, now });
  const { id } = await pawl.enqueue(top, undefined, { key: "k" });
  await pawl.advance();
  assert.deepEqual(told(await pawl.erase(id, { ...thorough, dryRun: true })), ["k", "leaf", "other", "own"]);
  await assert.rejects(pawl.erase(id, { dry_run: true } as never), { code: "invalid" });
  await pawl.erase({ id, dryRun: true } as never, { reason: "asked" } as never);
  assert.equal((await pawl.client.jobs.get(id)).removed, undefined);
  assert.deepEqual(told(await pawl.erase(top, "k")), ["k", "leaf is left: child", "other is left: child", "own is left: child"]);
  assert.deepEqual(told(await pawl.erase(top, "k", thorough)), ["k", "leaf", "other", "own"]);
});

test("H50e: a label leads to a child's parent, also once the child is erased, but never to its siblings", async () => {
  await using pawl = await testPawl({ jobs, now });
  await pawl.enqueue(top, undefined, { key: "k" });
  await pawl.advance("1m");
  assert.deepEqual(told(await pawl.erase({ label })), ["k is left: parent", "leaf", "own"]);
  assert.deepEqual(told(await pawl.erase({ label })), ["k is left: parent"]);
  assert.deepEqual(told(await pawl.erase({ label }, thorough)), ["k"]);
  assert.deepEqual(await pawl.erase({ label }), { erased: [], refused: [] });
});

test("a relative that was set again no longer belongs to the label", async () => {
  await using pawl = await testPawl({ jobs, now });
  await pawl.enqueue(top, undefined, { key: "k" });
  await pawl.advance("1m");
  await pawl.erase({ label });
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
    assert.equal((await pawl.erase(id, thorough)).refused[0]?.id, summary.id);
    await pawl.advance("2h");
    assert.deepEqual((await pawl.erase(id, thorough)).erased, [summary.id, id]);
    assert.deepEqual((await pawl.erase(summary)).left, [{ id: items[0]?.id, reason: "item" }]);
  }
});

test("relatives and jobs past their keep are found across pages", async () => {
  await using pawl = await testPawl({ jobs, now });
  const list = Array.from({ length: erasureLimits.relativesPerEntry + 1 }, (_, at) => at);
  const { summary } = await pawl.enqueueMany(leaf, list, { key: "k", labels, keep: { completed: "1h" }, then: total });
  // The test clock doesn't stop for a `keep`, so other jobs give the leader its turns.
  for (let hours = 1; hours < 8; hours++) await pawl.enqueue(leaf, 0, { in: `${hours}h` });
  await pawl.advance("8h");
  assert.equal((await pawl.erase({ label })).left?.filter(({ reason }) => reason === "past_keep").length, list.length);
  assert.equal((await pawl.erase({ label }, { ...thorough, dryRun: true })).erased.length, list.length + 1);
  assert.equal((await pawl.client.erasures.start({ label, namespace: "other" })).left, undefined);
  assert.equal((await pawl.erase(summary, thorough)).erased.length, list.length + 1);
  assert.deepEqual(told(await pawl.erase({ label })), []);
});

test("H50e: a parent that was set again is named, and not erased", async () => {
  await using pawl = await testPawl({ jobs, now });
  const parent = await pawl.enqueue(middle, undefined, { key: "k" });
  await pawl.advance("1m");
  const child = (await pawl.erase(parent, { dryRun: true })).left?.[0]?.id ?? "";
  await pawl.set(middle, undefined, { key: "k", in: "1s" });
  await pawl.advance("1m");
  const { erased, warnings } = await pawl.erase(child, thorough);
  assert.deepEqual([erased, warnings?.map((each) => each.split(" ")[0])], [[child], [parent.id]]);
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
