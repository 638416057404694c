// What an application sees of concurrency keys, on the test clock: their order (H46), their rates, and schedules that wait for them (H9d).

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { defineJob } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";

const numbers = Array.from({ length: 12 }, (_, at) => at);

async function started() {
  const ran: unknown[] = [];
  const run = (payload: unknown): void => void ran.push(payload);
  const [follow, unfollow] = [defineJob("follow", { run }), defineJob("unfollow", { run })];
  const slow = defineJob("slow", { run: (): Promise<void> => pawl.delay("57s") });
  const pawl = await testPawl({ jobs: [follow, unfollow, slow], now: "2027-03-27T00:30:00Z" });
  return { pawl, ran, follow, slow, typeOf: (at: number) => (at % 2 === 0 ? follow : unfollow), [Symbol.asyncDispose]: () => pawl.close() };
}

test("calls with one concurrency key run in call order, whatever their types and keys, and although one is invalid", async () => {
  await using app = await started();
  const ways = (at: number): object[] => [{ key: `${at}`.repeat(200) }, {}, { key: at, unique: "unfinished" }, { key: at }, { key: "" }];
  await Promise.allSettled(numbers.map((at) => app.pawl.enqueue(app.typeOf(at), at, { concurrencyKey: "ann", ...ways(at)[at % 5] })));
  await app.pawl.advance("1s");
  assert.deepEqual(
    app.ran,
    numbers.filter((at) => at % 5 !== 4),
  );
});

test("a key with a limit above one doesn't make a call wait for an earlier one's validation", async () => {
  await using app = await started();
  const shared = { concurrencyKey: "ann", maxConcurrent: 2 };
  const gate = Promise.withResolvers<{ value: unknown }>();
  const checked = defineJob("checked", { input: { "~standard": { version: 1, validate: () => gate.promise } } });
  const first = app.pawl.enqueue(checked, 1, shared);
  assert.equal((await app.pawl.enqueue(app.follow, 2, shared)).status, "submitted");
  gate.resolve({ value: 1 });
  await first;
});

test("outbox rows with one concurrency key run in the order of the rows", async () => {
  await using app = await started();
  const db = new DatabaseSync(":memory:");
  db.exec("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT NOT NULL, job TEXT, error TEXT)");
  for (const at of numbers)
    await app.pawl.outbox(db)[at % 3 === 2 ? "set" : "enqueue"](app.typeOf(at), at, { concurrencyKey: "ann", key: at });
  await app.pawl.sendOutbox(db, { once: true });
  await app.pawl.advance("1s");
  assert.deepEqual(app.ran, numbers);
});

for (const [limit, options] of [
  ["key", { concurrencyKey: "ann" }],
  ["queue", { queue: "default:narrow" }],
] as const) {
  test(`H9d: the overlap policy applies to the times that pass while an earlier one waits for its ${limit}`, async () => {
    await using app = await started();
    const { pawl, follow } = app;
    await pawl.queue("default:narrow").set({ concurrency: 1 });
    await pawl.enqueue(app.slow, undefined, options);
    for (const overlap of ["skip", "allow"] as const) await pawl.set(follow, overlap, { ...options, key: overlap, every: "5s", overlap });
    await pawl.advance("59s");
    assert.deepEqual(
      ["skip", "allow"].map((name) => app.ran.filter((each) => each === name).length),
      [1, 11],
    );
    const runs = await Array.fromAsync(pawl.client.executions.list({ job_id: await pawl.idOf(follow, "skip") }));
    assert.deepEqual(runs.map(({ status }) => status).toSorted(), ["completed", "skipped"]);
  });
}

test("a job's details name the earlier job that it waits for", async () => {
  const slow = defineJob("video", { run: (): Promise<void> => pawl.delay("20s") });
  const mail = defineJob("mail", { run: () => undefined });
  await using pawl = await testPawl({ jobs: [mail] });
  pawl.work([slow], { concurrency: 1 });
  await pawl.enqueue(slow, undefined);
  await pawl.enqueue(slow, undefined, { key: "first", concurrencyKey: "ann" });
  const { id } = await pawl.enqueue(mail, undefined, { concurrencyKey: "ann" });
  await pawl.advance("2s");
  assert.match(
    String((await pawl.status(id, { details: true })).details?.waitingFor),
    /the earlier job \S*first with its concurrency key ann/,
  );
  await pawl.advance("1m");
});

for (const [what, optionsOf] of [
  ["no key", () => ({})],
  ["a key each", (at: number) => ({ concurrencyKey: `customer-${at}` })],
  ["a delay, and labels or limits of their own", (at: number) => ({ in: "1m", timeout: `${1 + (at % 3)}m` })],
] as const) {
  test(`H46h: a queue's jobs that are due together start in the order of their creation, with ${what}`, async () => {
    await using app = await started();
    const { pawl } = app;
    await pawl.queue(":narrow").set({ concurrency: 1 });
    await pawl.enqueue(app.slow, undefined, { queue: ":narrow" });
    for (const at of numbers) await pawl.enqueue(app.typeOf(at >> (at % 2)), at, { queue: ":narrow", ...optionsOf(at) });
    await pawl.advance("2m");
    assert.deepEqual(app.ran, numbers);
  });
}

test("H46h: a job that can't start holds back no later one of its queue", async () => {
  await using app = await started();
  await app.pawl.queue(":narrow").set({ concurrency: 1 });
  await app.pawl.enqueue(defineJob("orphan"), undefined, { queue: ":narrow" });
  await app.pawl.enqueue(app.follow, 1, { queue: ":narrow" });
  await app.pawl.advance();
  assert.deepEqual(app.ran, [1]);
});

test("H46h: a new job doesn't get the place of one that was cancelled", async () => {
  await using app = await started();
  const { pawl } = app;
  const queue = pawl.queue(":narrow");
  await queue.set({ concurrency: 1 });
  await pawl.enqueue(app.slow, undefined, { queue: ":narrow" });
  const jobs = [];
  for (const at of [0, 1, 2]) jobs.push(await pawl.enqueue(app.follow, at, { queue: ":narrow" }));
  await pawl.advance();
  await pawl.cancel(jobs[1]?.id as string);
  await pawl.advance("10s");
  for (const at of [3, 4]) await pawl.enqueue(app.follow, at, { queue: ":narrow" });
  await pawl.advance("2m");
  assert.deepEqual(app.ran, [0, 2, 3, 4]);
});
