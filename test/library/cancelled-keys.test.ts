// A cancelled job that has begun keeps its key, and a cancellation ends a dead letter (H44).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, type JobDefinition } from "../../src/library/index.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";
import { WorkflowPlay, down, now, type Program } from "./workflow-play.ts";

const once = { retry: { attempts: 1 } };
const ways: Record<string, (pawl: TestPawl, job: JobDefinition<void>, id: string) => Promise<unknown>> = {
  "by key": (pawl, job) => pawl.cancel(job, "k"),
  "and stop": (pawl, job) => pawl.cancel(job, "k", { running: true }),
  "in bulk": (pawl, job) => pawl.jobs(job).cancel(),
  "its run": async (pawl, _, id) => pawl.client.executions.cancel((await pawl.client.jobs.get(id)).execution_id as string),
};
const order: Program = async ({ step, sleep }, { note }) => {
  await step("charge", () => note("charge"));
  await sleep("wait", "1d");
};
const enqueued = async (pawl: TestPawl, job: JobDefinition<void>): Promise<string> =>
  (await pawl.enqueue(job, undefined, { key: "k" })).status;

for (const [way, cancel] of Object.entries(ways)) {
  test(`a workflow that is cancelled ${way} keeps its key, until it is deleted`, async () => {
    await using play = await WorkflowPlay.start(order);
    const { pawl, job, id } = play;
    await cancel(pawl, job, id);
    await pawl.advance("1m");
    assert.equal(await enqueued(pawl, job), "kept");
    await pawl.client.jobs.cancel(id);
    assert.equal(await enqueued(pawl, job), "submitted");
  });

  test(`a job that is cancelled ${way} during a backoff keeps its key only if it gets onCancel`, async () => {
    for (const hooks of [{}, { onCancel: () => undefined }]) {
      const job = defineJob("mail", { retry: { delay: "1m" }, ...hooks, run: (_payload: void) => down() });
      await using pawl = await testPawl({ jobs: [job], now });
      const { id } = await pawl.enqueue(job, undefined, { key: "k" });
      await pawl.advance("1s");
      await cancel(pawl, job, id);
      assert.equal(await enqueued(pawl, job), "onCancel" in hooks ? "kept" : "submitted");
    }
  });

  test(`the end of an attempt that is cancelled ${way} decides about its key`, async () => {
    for (const completes of [true, false]) {
      // It doesn't read its signal, so a return counts.
      const job = defineJob("mail", {
        run: (_payload: void): Promise<void> => pawl.delay("2s").then(() => (completes ? undefined : down())),
      });
      await using pawl: TestPawl = await testPawl({ jobs: [job], now });
      const { id } = await pawl.enqueue(job, undefined, { key: "k" });
      await pawl.advance("1s");
      await cancel(pawl, job, id);
      const again = (): Promise<unknown> => pawl.client.jobs.upsert({ job_id: id, job_type: "mail" }, { if_exists: "keep" });
      await assert.rejects(again(), { code: "conflict", reason: "being_cancelled" });
      await pawl.advance("10s");
      const { status } = await pawl.client.jobs.get(id);
      assert.equal(await enqueued(pawl, job), completes || status === "failed" ? "kept" : "submitted");
    }
  });
}

test("a reminder, a schedule and a group's item free their keys, and set and unique start a cancelled workflow again", async () => {
  await using play = await WorkflowPlay.start(order);
  const { pawl, job } = play;
  const starts = {
    set: () => pawl.set(job, undefined, { key: "k" }),
    unique: () => pawl.enqueue(job, undefined, { key: "k", unique: "unfinished" }),
    reminder: () => pawl.enqueue(job, undefined, { key: "reminder", in: "1d" }),
    item: async () => (await pawl.enqueueMany(job, [undefined, undefined], { key: "list" })).items[1],
    schedule: () => pawl.set(job, undefined, { key: "schedule", every: "1s" }),
  };
  for (const [name, start] of [...Object.entries(starts), ...Object.entries(starts)]) {
    await pawl.jobs(job).cancel();
    assert.equal((await start())?.status, "submitted", name);
    await pawl.advance("2s");
  }
  await pawl.cancel(job, "schedule");
  assert.equal((await pawl.enqueue(job, undefined, { key: "schedule" })).status, "submitted");
});

test("cancelling a failed workflow ends its dead letter with onCancel, unless it may have been undone", async () => {
  for (const kind of ["plain", "paused", "refunded"]) {
    const hooks: string[] = [];
    const onFailure = kind === "refunded" && { onFailure: () => hooks.push("onFailure") };
    await using play = await WorkflowPlay.start(
      async ({ step, sleep }) => {
        await step("charge", () => 1);
        await sleep("wait", "1s");
        await step("ship", down);
      },
      { ...once, ...onFailure, onCancel: () => hooks.push("onCancel") },
    );
    const { pawl, job, id } = play;
    if (kind === "paused") await pawl.client.jobs.pause(id);
    await pawl.advance("5s");
    if (kind !== "paused") assert.equal((await pawl.jobs(job).cancel()).changed, 0);
    assert.equal(await pawl.cancel(job, "k", { dryRun: true }), kind !== "refunded");
    assert.equal(await pawl.cancel(job, "k"), kind !== "refunded");
    await pawl.advance("5s");
    assert.deepEqual(hooks, [kind === "refunded" ? "onFailure" : "onCancel"], kind);
    assert.deepEqual([(await pawl.jobs(job).redrive()).changed, await enqueued(pawl, job)], [0, "kept"]);
  }
});

test("cancelling a plain dead letter frees its key, unless a hook has dealt with it", async () => {
  for (const hooks of [{}, { onFailure: () => undefined }]) {
    const job = defineJob("mail", { ...once, ...hooks, run: (_payload: void) => down() });
    await using pawl = await testPawl({ jobs: [job], now });
    await enqueued(pawl, job);
    await pawl.advance("1s");
    assert.equal(await pawl.cancel(job, "k"), true);
    assert.equal(await enqueued(pawl, job), "onFailure" in hooks ? "kept" : "submitted");
  }
});

test("final keeps the key of a job whose attempt turns out to do nothing, and a deletion frees it at once", async () => {
  for (const isFinal of [true, false]) {
    const job = defineJob("mail", { run: (_payload: void): Promise<void> => pawl.delay("2s").then(down) });
    await using pawl: TestPawl = await testPawl({ jobs: [job], now });
    const { id } = await pawl.enqueue(job, undefined, { key: "k" });
    await pawl.advance("1s");
    await pawl.cancel(id, { final: isFinal });
    if (isFinal) await pawl.advance("10s");
    else await pawl.client.jobs.cancel(id);
    assert.equal(await enqueued(pawl, job), isFinal ? "kept" : "submitted");
  }
});
