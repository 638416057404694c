// What a set does to a job that has run: at the same time (H28m), with a restart (H40), and for a whole list. Also a schedule's `keep`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob } from "../../src/library/index.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";
import { WorkflowPlay, down, now } from "./workflow-play.ts";

const at = new Date("2027-03-01T00:01:00Z");

test("a set for the time that has run stores its payload and starts nothing", async () => {
  const sent: string[] = [];
  const remind = defineJob("remind", { run: (text: string): Promise<string> => (sent.push(text), pawl.delay("2s").then(() => text)) });
  await using pawl: TestPawl = await testPawl({ jobs: [remind], now });
  await pawl.set(remind, "first", { key: 1, at });
  await pawl.advance("61s");
  for (const text of ["running", "finished", "finished again"]) {
    const job = await pawl.set(remind, text, { key: 1, at });
    await pawl.advance("1m");
    assert.deepEqual([await job.result(), (await pawl.client.jobs.get(job.id)).payload], ["first", text]);
  }
  await pawl.set(remind, "postponed", { key: 1, in: "1h" });
  await Promise.all([pawl.set(remind, "moved back", { key: 1, at }), pawl.set(remind, "other", { key: 2, at })]);
  await pawl.advance("2h");
  assert.deepEqual(sent, ["first", "other"]);
});

test("a set without a time, with a delay, with a restart or during a backoff still runs, even in the same millisecond", async () => {
  const sent: string[] = [];
  const remind = defineJob("remind", { retry: { delay: "1h" }, run: (text: string) => (text === "bad" ? down() : sent.push(text)) });
  await using pawl = await testPawl({ jobs: [remind], now });
  const start = new Date(now);
  for (const [key, options] of [{}, { in: 0 }, { at: start, restart: true }].entries()) {
    await pawl.set(remind, "before", { key, at: start });
    await pawl.advance();
    await pawl.set(remind, "again", { key, ...options });
  }
  await pawl.set(remind, "bad", { key: "bad", at: start });
  await pawl.advance("1s");
  await pawl.set(remind, "again", { key: "bad", at: start });
  await pawl.advance("1s");
  assert.equal(sent.filter((text) => text === "again").length, 4);
});

test("every restart passes on the unread signals and the ids of all, unless it is told not to", async () => {
  for (const way of ["set", "trigger", "without signals"]) {
    await using play = await WorkflowPlay.start(async ({ waitFor, sleep, step }, { note }) => {
      const message = await waitFor("message", { timeout: "1d" });
      await step("reply", () => note(message?.value));
      await sleep("rest", "1h");
    });
    const { pawl, job, id } = play;
    const send = (text: string): Promise<unknown> => pawl.signal(job, "k", "message", text, { id: text });
    const restart = async (): Promise<void> => {
      if (way === "trigger") await pawl.client.jobs.trigger(id, { restart: true });
      else await pawl.set(job, undefined, { key: "k", restart: true, ...(way !== "set" && { keepSignals: false }) });
      await pawl.advance("1s");
    };
    await send("one");
    await pawl.advance("1s");
    await send("two");
    await restart();
    await restart();
    await send("one");
    await pawl.advance("1s");
    assert.deepEqual(play.notes, ["0 one", way === "without signals" ? "3 one" : "1 two"], way);
  }
});

test("a unique list runs again once it has finished, and not before", async () => {
  const seen: unknown[] = [];
  const item = defineJob("item", { unique: "unfinished", run: (n: number): Promise<number> => pawl.delay(n * 1_000).then(() => n) });
  const total = defineJob("total", { unique: "unfinished", run: (_, { upstream = [] }) => seen.push(upstream.map((run) => run.result)) });
  await using pawl: TestPawl = await testPawl({ jobs: [item, total], now });
  for (const list of [
    [1, 5, 2],
    [1, 5, 2],
    [3, 6],
  ]) {
    await pawl.enqueueMany(item, list, { key: "k", then: total });
    await pawl.advance("4s");
    const { items } = await pawl.enqueueMany(item, list, { key: "k", then: total });
    assert.deepEqual(new Set(items.map(({ status }) => status)), new Set(["kept"]));
    await assert.rejects(pawl.enqueueMany(item, [9], { key: "k", then: total }), { code: "conflict" });
    await pawl.advance("1m");
  }
  assert.deepEqual(seen, [
    [1, 5, 2],
    [1, 5, 2],
    [3, 6],
  ]);
});

test("repeating a unique list that was stored only in part runs the rest", async () => {
  const seen: number[] = [];
  const item = defineJob("item", { unique: "unfinished", run: (n: number) => seen.push(n) });
  await using pawl = await testPawl({ jobs: [item], now });
  const { items } = await pawl.enqueueMany(item, [1, 2], { key: "k" });
  await pawl.advance("1m");
  const { job_id, labels } = await pawl.client.jobs.get(items[0]?.id as string);
  await pawl.client.jobs.upsert({ job_id, job_type: "item", payload: 1, labels }, { if_exists: "keep_unfinished" });
  await pawl.enqueueMany(item, [1, 2], { key: "k" });
  await pawl.advance("1m");
  assert.deepEqual(seen.toSorted(), [1, 1, 2, 2]);
});

test("keep takes the result and output of each run of a schedule, once no downstream job needs it", async () => {
  const seen: unknown[] = [];
  const report = defineJob("report", { keep: { completed: "10m" }, run: (_: void, { log }) => (log.info("private"), "private") });
  const mail = defineJob("mail", { run: (_, { upstream = [] }) => seen.push(upstream[0]?.result) });
  await using pawl = await testPawl({ jobs: [report, mail], now });
  const { id } = await pawl.set(report, undefined, { key: 1, cron: "0 1 * * *" });
  const kept = async (): Promise<unknown[]> => {
    const runs = await Promise.all((await pawl.runs(report)).map((run) => pawl.client.executions.get(run.execution_id as string)));
    return runs.map((run) => run.result ?? run.result_omitted?.replace(/.*keep.*/, "expired"));
  };
  const passMinutes = async (minutes: number): Promise<void> => {
    for (let left = minutes; left > 0; left -= 5) await pawl.advance("5m");
  };
  await pawl.advance("61m");
  assert.deepEqual(await kept(), ["private"]);
  await passMinutes(20);
  assert.deepEqual(await kept(), ["expired"]);
  await pawl.client.jobs.submit({ job_id: "mail", job_type: "mail", depends_on: [{ job_id: id }], queue: "slow" });
  await pawl.client.queues.pause("slow");
  await pawl.advance("1d");
  await passMinutes(20);
  await pawl.client.queues.resume("slow");
  await passMinutes(130);
  assert.deepEqual([seen.at(-1), await kept()], ["private", ["expired", "expired"]]);
});
