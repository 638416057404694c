// What `testPawl` does with `work`, timeouts and limits. hosts.test.ts compares it with real hosts.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { defineJob, type JobSettings } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";

const retry = { attempts: 1 };

/** A job that takes as long as its payload says, whatever its signal does. `starts` has the second at which each attempt began. */
async function started(settings: JobSettings = {}) {
  const starts: number[] = [];
  const slow = defineJob("slow", {
    retry,
    ...settings,
    run(duration: string): Promise<void> {
      starts.push(Math.floor(pawl.now().getTime() / 1_000) % 86_400);
      return pawl.delay(duration);
    },
  });
  const pawl = await testPawl({ jobs: [slow], now: "2027-03-27T00:00:00Z" });
  const endings = async (): Promise<string[]> => (await pawl.runs()).map(({ status, error }) => error ?? status);
  return { pawl, slow, starts, endings };
}

test("a worker keeps its concurrency, also for jobs that were queued before it started", async () => {
  for (const hasDefaultWorker of [false, true]) {
    const { pawl, slow, starts, endings } = await started({ delivery: "at_most_once" });
    if (hasDefaultWorker) await pawl.advance();
    await pawl.enqueueMany(slow, Array<string>(5).fill("1m"));
    void pawl.work([slow], { concurrency: 2 });
    await pawl.advance("30d");
    assert.deepEqual([starts, await endings()], [[0, 0, 60, 60, 120], Array(5).fill("completed")]);
  }
});

test("a job waits for a worker with its tags and namespace", async () => {
  const { pawl, slow, starts } = await started({ tags: ["gpu"] });
  await pawl.enqueue(slow, "0s");
  await pawl.enqueue(slow, "0s", { tags: ["eu"] });
  for (const options of [{ tags: ["gpu"], namespaces: ["other"] }, { tags: ["gpu"] }, { tags: ["eu"] }]) {
    await pawl.advance("10s");
    void pawl.work([slow], options);
  }
  await pawl.advance();
  assert.deepEqual(starts, [20, 30]);
});

test("a handler that outlasts its timeout keeps its key, for up to 30 seconds", async () => {
  const { pawl, slow, starts, endings } = await started({ timeout: "10s", concurrencyKey: "k", maxConcurrent: 1 });
  for (const duration of ["35s", "1h", "9s"]) await pawl.enqueue(slow, duration);
  await pawl.advance("2h");
  assert.deepEqual(starts, [0, 35, 75]);
  assert.deepEqual(await endings(), ["completed", "timed out after 10000 ms", "completed"]);
});

test("a handler that outlasts its timeout in real time fails too", async () => {
  const hung = defineJob("hung", { retry, timeout: 1, run: (_, { signal }) => once(signal, "abort") });
  await using pawl = await testPawl({ jobs: [hung] });
  await assert.rejects((await pawl.enqueue(hung)).result(), { name: "JobFailed", message: "timed out after 1 ms" });
});

test("a stopped worker hands back what outlasts its grace, and close() doesn't wait for the clock", async () => {
  const { pawl, slow, starts, endings } = await started();
  const stop = new AbortController();
  const first = pawl.work([slow], { signal: stop.signal, name: "one" });
  await assert.rejects(pawl.work([slow], { name: "one" }), { code: "conflict" });
  for (const duration of ["10s", "50m"]) await pawl.enqueue(slow, duration);
  await pawl.advance();
  stop.abort();
  await Promise.all([first, pawl.advance("1m")]);
  const second = pawl.work([slow], { name: "one" });
  await pawl.advance();
  assert.deepEqual([starts, (await endings())[0]], [[0, 0, 60], "completed"]);
  await Promise.all([second, pawl.close()]);
});

test("a handler can await a result that takes time, and its real work after that still stops the clock", async () => {
  const { pawl, slow } = await started();
  const parent = defineJob("parent", {
    async run() {
      await (await pawl.enqueue(slow, "5m")).result();
      await new Promise(setImmediate);
      await pawl.delay("1m");
      await new Promise(setImmediate);
      return pawl.now().getUTCMinutes();
    },
  });
  void pawl.work([parent]);
  const job = await pawl.enqueue(parent);
  await pawl.advance("30m");
  assert.equal(await job.result(), 6);
});

test("work() adds handlers, also for a definition that had none", async () => {
  for (const nodes of [undefined, 1]) {
    const declared = defineJob<void, number>("late");
    await using pawl = await testPawl({ jobs: [declared], nodes });
    const job = await pawl.enqueue(declared);
    const other = defineJob("other", { run: () => 2 });
    void pawl.work([defineJob("late", { run: () => 1 }), other]);
    assert.deepEqual([await job.result(), await (await pawl.enqueue(other)).result()], [1, 2]);
  }
});

test("a test keeps a cluster's rules, and with `nodes` the jobs run there", async (t) => {
  const warn = t.mock.method(console, "warn", () => undefined);
  const job = defineJob("job", { tags: ["gpu"], run: () => 1 });
  for (const nodes of [undefined, [{ tags: ["gpu"] }]]) {
    await using pawl = await testPawl({ jobs: [job], nodes });
    const { id } = await pawl.enqueue(job);
    await pawl.advance("1m");
    assert.equal((await pawl.status(id)).done, nodes !== undefined);
    await assert.rejects(pawl.client.jobs.submit({ job_type: "noop", description: "\ud83d" }), /unpaired Unicode surrogate/);
  }
  assert.equal(warn.mock.callCount(), 0);
});
