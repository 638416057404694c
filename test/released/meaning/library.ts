// What the calls of both job libraries mean, on a real node. The release tests most of them against scripted transports.

import assert from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { createWorker } from "pawl";
import type { Client } from "pawl/client";
import { GiveUp, JobFailed, Retry, connect, defineJob, toHandlers, type JobContext, type Pawl, type StandardSchema } from "pawl/jobs";
import { needsPython, runPython } from "../../python/python.ts";
import { WAIT_MS, startServer } from "./support.ts";

const soon = { timeout: WAIT_MS };
const retry = { attempts: 3, delay: 1 };
const LATER = "2096-01-01T00:00:00.000Z";
const text: StandardSchema<string, string> = {
  "~standard": { version: 1, validate: (value) => (typeof value === "string" ? { value } : { issues: [{ message: "expected text" }] }) },
};

const echo = defineJob("echo", { input: text, run: (given) => (given === "bad" ? Promise.reject(new GiveUp("bad")) : given) });
const gather = defineJob("gather", {
  run: ({ key }: { key: string }, { upstream }: JobContext<typeof echo>) => [key, ...upstream.map((item) => item.result ?? item.status)],
});
const fail = defineJob("fail", {
  retry,
  async run(how: string, { attempt, signal }) {
    if (how === "timeout") await once(signal, "abort");
    if (how === "uncounted" && attempt < 3) throw new Retry({ after: 1, count: false });
    if (how === "retry") throw new Retry({ after: 1 });
    throw how === "give up" ? new GiveUp(how) : new Error(how);
  },
});
const resume = defineJob("resume", {
  retry,
  async run(_: void, { step, sleep, attempt, checkpoint, save, executionId }) {
    const stored = await step("a b", ({ key }) => [attempt, key.replace(executionId, "ID"), new Date(0)]);
    if (checkpoint === undefined) {
      save({ row: 5 });
      throw new Error("again");
    }
    await sleep("rest", 1);
    return { stored, checkpoint, attempt };
  },
});
const jobs = [echo, gather, fail, resume];

async function usesKeys(pawl: Pawl, client: Client): Promise<void> {
  const first = await pawl.enqueue(echo, "first", { key: "zoë:1" });
  assert.deepEqual([first.id, await first.result(soon)], ["taken:echo:zo_c3_ab_3a1", "first"]);
  const again = await pawl.enqueue(echo, "second", { key: "zoë:1" });
  assert.deepEqual([again.status, await again.result(soon)], ["kept", "first"]);
  assert.equal(await (await pawl.set(echo, "third", { key: "zoë:1" })).result(soon), "third");
  const waiting = await pawl.set(echo, "never", { key: 7, at: new Date(LATER) });
  assert.equal((await client.jobs.get(waiting.id)).next_run, LATER);
  assert.deepEqual([await pawl.cancel(echo, "7"), await pawl.cancel(echo, 7), await pawl.cancel(echo, "zoë:1")], [true, false, false]);
  await assert.rejects(waiting.result(soon), JobFailed);
  assert.equal(await (await pawl.set(echo, "bounded", { key: 8, in: "1h", atLatest: 10 })).result(soon), "bounded");
}

async function storesSettings(pawl: Pawl, client: Client): Promise<void> {
  const settings = { timeout: 1_500, priority: "low", concurrencyKey: "k", tags: ["gpu"], retry: { attempts: 5, maxDelay: "1h" } } as const;
  const job = await pawl.set(echo, "", { key: "leap", cron: "0 0 29 2 *", ...settings });
  assert.partialDeepStrictEqual(await client.jobs.get(job.id), {
    schedule: { cron: "0 0 29 2 *", timezone: "UTC" },
    timeout: "PT1.5S",
    priority: "low",
    concurrency_key: "k",
    placement: { tags: ["gpu"] },
    retry: { max_attempts: 5, initial_delay: "PT1S", max_delay: "PT1H" },
    overlap: "skip",
  });
  await assert.rejects(job.result({ timeout: 1 }), { code: "timeout" });
  await assert.rejects(pawl.result("nobody"), { code: "not_found" });
}

async function countsAttempts(pawl: Pawl, client: Client): Promise<void> {
  const attemptsOf = async ({ id }: { id: string }): Promise<number | undefined> => {
    await assert.rejects(pawl.result(id, soon), JobFailed);
    return (await client.executions.page({ job_id: id })).items[0]?.attempt;
  };
  for (const [how, attempts] of Object.entries({ error: 3, retry: 3, "give up": 1, uncounted: 5 })) {
    assert.equal(await attemptsOf(await pawl.enqueue(fail, how)), attempts, how);
  }
  assert.equal(await attemptsOf(await pawl.enqueue(fail, "timeout", { timeout: 200 })), 3);
  assert.equal(await attemptsOf(await pawl.enqueue(defineJob<number>("echo", {}), 1)), 1, "a payload that the schema refuses");
  const resumed = await (await pawl.enqueue(resume)).result(soon);
  assert.deepEqual(resumed, { stored: [1, "ID:a%20b", "1970-01-01T00:00:00.000Z"], checkpoint: { row: 5 }, attempt: 3 });
}

async function gathersResults(pawl: Pawl): Promise<void> {
  const group = (key: string, items: readonly string[]) => pawl.enqueueMany(echo, items, { key, then: gather });
  assert.deepEqual(await (await group("g", ["b", "bad", "a"])).summary.result(soon), ["g", "b", "failed", "a"]);
  assert.deepEqual(await (await group("empty", [])).summary.result(soon), ["empty"]);
  await assert.rejects(group("g", ["other"]), { code: "conflict" });
  await assert.rejects((await pawl.enqueue(echo, "x".repeat(5_000))).result(soon), { code: "gone" });
}

async function sendsOutbox(pawl: Pawl): Promise<void> {
  using database = new DatabaseSync(":memory:");
  database.exec("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT, job TEXT, error TEXT); BEGIN");
  const outbox = pawl.outbox(database);
  await outbox.enqueue(echo, "rolled back", { key: "row" });
  database.exec("ROLLBACK");
  await outbox.enqueue(echo, "old", { key: "row", at: LATER });
  await outbox.set(echo, "new", { key: "row" });
  assert.partialDeepStrictEqual(await pawl.sendOutbox(database, { once: true }), { sent: 2, refused: 0 });
  assert.equal(await pawl.result(await pawl.idOf(echo, "row"), soon), "new");
  assert.deepEqual(database.prepare("SELECT id FROM pawl_outbox").all(), []);
}

test("the job libraries", async (t) => {
  const { client, env } = await startServer(t);
  const cluster = { servers: env.PAWL_SERVER, token: env.PAWL_TOKEN };
  await using taken = connect({ ...cluster, namespace: "taken" });
  const working = taken.work(jobs);
  await t.test("enqueue keeps, set replaces and cancel deletes a key's job", () => usesKeys(taken, client));
  await t.test("settings become the same job fields", () => storesSettings(taken, client));
  await t.test("work() counts attempts and resumes", () => countsAttempts(taken, client));
  await t.test("work() gives a summary its items' results", () => gathersResults(taken));
  await t.test("the outbox sends committed rows in order", () => sendsOutbox(taken));
  await Promise.all([taken.close(), working]);

  await using hosted = connect({ ...cluster, namespace: "hosted" });
  const worker = await createWorker({ servers: [cluster.servers], token: cluster.token, name: "host", handlers: toHandlers(jobs) });
  await t.test("createWorker counts attempts and resumes", () => countsAttempts(hosted, client));
  await t.test("createWorker gives a summary its items' results", () => gathersResults(hosted));
  await worker.stop();

  await t.test("Python's calls mean the same", needsPython(), async () => {
    assert.match(await runPython([join(import.meta.dirname, "library.py")], env), /^Ran [1-9].*\n\nOK$/m);
  });
});
