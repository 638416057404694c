// A redrive continues the failed run, and is refused where it could repeat or undo work (H30, H44).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, GiveUp, type JobDefinition } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { WorkflowPlay, down, now } from "./workflow-play.ts";

const once = { retry: { attempts: 1 } };

/** A job that notes its idempotency key and its checkpoint, and fails while the mail is down. */
function order(options: object = {}) {
  const own = { isDown: true, keys: [] as string[], checkpoints: [] as unknown[] };
  const job: JobDefinition<unknown> = defineJob("order", {
    ...once,
    ...options,
    async run(_: unknown, { executionId, checkpoint, save }) {
      own.keys.push(executionId);
      own.checkpoints.push(checkpoint);
      await save({ charged: own.keys.length });
      if (own.isDown) down();
    },
  });
  return Object.assign(own, { job });
}

test("every redrive has the first run's key and the last checkpoint, until one starts fresh", async () => {
  const shop = order();
  await using pawl = await testPawl({ jobs: [shop.job], now });
  const { id } = await pawl.enqueue(shop.job, 1, { key: 1 });
  for (const choice of [{}, { id }, { steps: "fresh" }, {}] as const) {
    await pawl.advance("2s");
    assert.equal((await pawl.jobs(shop.job).redrive(choice)).changed, 1);
  }
  await pawl.advance("2s");
  const numbers = shop.keys.map((key) => shop.keys.indexOf(key));
  assert.deepEqual(numbers, [0, 0, 0, 3, 3]);
  assert.deepEqual(shop.checkpoints, [undefined, { charged: 1 }, { charged: 2 }, undefined, { charged: 4 }]);
});

test("a changed payload gets a new key", async () => {
  const shop = order();
  await using pawl = await testPawl({ jobs: [shop.job], now });
  const { id } = await pawl.set(shop.job, 1, { key: 1, every: "1d" });
  await pawl.client.jobs.trigger(id);
  await pawl.advance("2s");
  await pawl.set(shop.job, 2, { key: 1, every: "1d" });
  assert.equal((await pawl.jobs(shop.job).redrive()).changed, 1);
  await pawl.advance("2s");
  assert.deepEqual([new Set(shop.keys).size, shop.checkpoints[1]], [2, undefined]);
});

test("the key that a hook may have refunded is used again only with force, and the hook knows the run by it", async () => {
  const refunded: string[] = [];
  const shop = order({ onFailure: (_: unknown, { executionId }: { executionId: string }) => refunded.push(executionId) });
  await using pawl = await testPawl({ jobs: [shop.job], now });
  const { id } = await pawl.enqueue(shop.job, 1, { key: 1 });
  await pawl.advance("2s");
  for (const choice of [{}, { id }, { steps: "resume" }] as const) {
    const { refusals } = await pawl.jobs(shop.job).redrive(choice);
    assert.match(refusals[0]?.message ?? "", /onFailure hook\. To run it under a new idempotency key, start fresh/);
  }
  await pawl.jobs(shop.job).redrive({ force: true });
  await pawl.advance("2s");
  await pawl.jobs(shop.job).redrive({ steps: "fresh" });
  await pawl.advance("2s");
  assert.deepEqual([shop.keys.map((key) => shop.keys.indexOf(key)), refunded], [[0, 0, 2], shop.keys]);
});

test("a workflow resumes without being told to, and its child keeps its key", async () => {
  const shop = order();
  await using play = await WorkflowPlay.start(
    async ({ step, call }, { note }) => {
      await step("charge", () => note("charge"));
      await call("ship", shop.job, 1);
    },
    { others: [shop.job] },
  );
  await play.pawl.advance("2s");
  shop.isDown = false;
  assert.equal((await play.pawl.jobs(play.job).redrive()).changed, 1);
  await play.pawl.result(play.id);
  assert.deepEqual([play.notes, shop.keys], [["0 charge"], [shop.keys[0], shop.keys[0]]]);
});

test("the first run's id reaches the redrive that continues it", async () => {
  const ids: string[] = [];
  await using play = await WorkflowPlay.start(async ({ executionId, step, sleep, waitFor }, { note }) => {
    ids.push(executionId);
    await step("ship", () => (ids.length === 1 ? Promise.reject(new GiveUp("closed")) : 1));
    await sleep("night", "8h");
    await step("note", () => note("woken"));
    await waitFor("paid", { timeout: "1d" });
    await step("thank", () => note("paid"));
    await sleep("year", "300d");
  });
  const { pawl } = play;
  const [first = ""] = ids;
  await pawl.jobs(play.job).redrive();
  await pawl.advance("1s");
  await pawl.client.executions.wake(first);
  await pawl.advance("1s");
  await pawl.signal({ executionId: first }, "paid");
  await pawl.advance("1s");
  assert.equal((await pawl.client.executions.cancel(first)).status, "cancelled");
  assert.deepEqual([play.notes, new Set(ids).size], [["1 woken", "2 paid"], 1]);
});

test("a new time for a workflow that has begun is refused", async () => {
  await using play = await WorkflowPlay.start(async ({ step, sleep }, { note }) => {
    await step("charge", () => note("charge"));
    await sleep("wait", "1d");
  });
  const change = play.pawl.client.jobs.update(play.id, { schedule_time: "2027-03-01T00:00:01Z" });
  await assert.rejects(change, { code: "conflict", reason: "needs_restart" });
  await play.pawl.advance("2d");
  assert.deepEqual(play.notes, ["0 charge"]);
});
