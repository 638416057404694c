// A key's order holds through the backoffs that count (H46).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, defineWorkflow, Retry, type JobDefinition } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { down, now } from "./workflow-play.ts";

const retry = { delay: "1m", maxDelay: "1m", jitter: 0 };
const key = { concurrencyKey: "doc" };

/** `save` calls `fail` on its first two tries. */
async function documents(fail: () => never, isStep = false) {
  const done: string[] = [];
  let tries = 0;
  const write = (): number => (tries++ < 2 ? fail() : done.push("save"));
  const save: JobDefinition<void> = isStep
    ? defineWorkflow("save", { retry, run: (_: void, { step }) => step("write", write) })
    : defineJob("save", { retry, run: (_payload: void) => write() });
  const other = defineJob("other", { run: (name: string) => done.push(name) });
  const pawl = await testPawl({ jobs: [save, other], now, patience: "30s" });
  const { id } = await pawl.enqueue(save, undefined, key);
  return { pawl, id, other, done, [Symbol.asyncDispose]: () => pawl.close() };
}

test("later jobs wait through the backoffs of a job or of its step, whether they came before its failure or after", async () => {
  for (const isStep of [false, true]) {
    await using docs = await documents(down, isStep);
    const { pawl, other, done } = docs;
    const { id } = await pawl.enqueue(other, "remove", key);
    await pawl.advance("10s");
    assert.match((await pawl.client.jobs.why(id)).text, /the earlier job \S+ with its concurrency key doc waits to retry/);
    await pawl.enqueue(other, "restore", key);
    await pawl.advance("111s");
    assert.deepEqual(done, ["save", "remove", "restore"]);
  }
});

test("a job that arrives while nothing else waits doesn't start in its own entry", async () => {
  await using docs = await documents(down);
  await docs.pawl.advance("10s");
  await docs.pawl.enqueue(docs.other, "remove", key);
  await docs.pawl.advance("5m");
  assert.deepEqual(docs.done, ["save", "remove"]);
});

test("a retry that doesn't count gives up its place", async () => {
  for (const isStep of [false, true]) {
    await using docs = await documents(() => {
      throw new Retry("busy", { in: "1m", count: false });
    }, isStep);
    await docs.pawl.enqueue(docs.other, "remove", key);
    await docs.pawl.advance("5m");
    assert.deepEqual(docs.done, ["remove", "save"]);
  }
});

test("only the jobs that the key orders behind the failing one wait", async () => {
  await using docs = await documents(down);
  const { pawl, other, done } = docs;
  await pawl.advance("10s");
  await pawl.enqueue(other, "other queue", { ...key, queue: ":other" });
  await pawl.enqueue(other, "other priority", { ...key, priority: "low" });
  await pawl.enqueue(other, "earlier", { ...key, at: new Date(Date.parse(now) - 1_000) });
  await pawl.enqueue(other, "shared", { ...key, maxConcurrent: 2 });
  await pawl.set(other, "schedule", { ...key, key: 1, every: "15s" });
  await pawl.advance("20s");
  assert.deepEqual([...new Set(done)].sort(), ["earlier", "other priority", "other queue", "schedule", "shared"]);
});

test("the next job starts at once when the failing one is cancelled, or gets another key", async () => {
  for (const way of ["cancel", "update"]) {
    await using docs = await documents(down);
    const { pawl, id, other, done } = docs;
    await pawl.enqueue(other, "remove", key);
    await pawl.advance("10s");
    await (way === "cancel" ? pawl.cancel(id) : pawl.client.jobs.update(id, { concurrency_key: "another" }));
    await pawl.advance();
    assert.deepEqual(done, ["remove"], way);
    await pawl.enqueue(other, "later", { concurrencyKey: "another" });
    await pawl.advance("1h");
    assert.deepEqual(done, way === "cancel" ? ["remove", "later"] : ["remove", "save", "later"]);
  }
});
