// The job library on the real state machine, through testPawl.

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { Retry, defineJob, type JobContext } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { dated } from "./support.ts";
import vectors from "./vectors.json" with { type: "json" };

const now = "2027-03-27T00:00:00Z";

async function started() {
  const ran: string[] = [];
  const note = defineJob("note", {
    run(text: string): string {
      ran.push(`${pawl.now().toISOString().slice(8, 19)} ${text}`);
      return text;
    },
  });
  const pawl = await testPawl({ jobs: [note], now });
  return { pawl, note, ran };
}

test("jobs run when the clock reaches their time, and a key queues only one", async () => {
  const { pawl, note, ran } = await started();
  await pawl.enqueue(note, "first", { key: "ann@example.com", in: "10m" });
  const again = await pawl.enqueue(note, "second", { key: "ann@example.com" });
  await pawl.advance(599_999);
  assert.deepEqual([ran, again.status, await pawl.status(again)], [[], "kept", { done: false, status: "scheduled" }]);
  await pawl.advance(1);
  assert.deepEqual(ran, ["27T00:10:00 first"]);
  assert.deepEqual([await pawl.cancel(again), await pawl.result(again.id)], [false, "first"]);
  await assert.rejects(pawl.advanceTo(now), /can't go back/);
});

test("set keeps a schedule in its zone, debounces up to atLatest, and can be cancelled", async () => {
  const { pawl, note, ran } = await started();
  await pawl.set(note, "digest", { key: "ann", cron: "0 8 * * *", timezone: "Europe/Berlin" });
  const results = [];
  for (const text of ["a", "b", "c", "d"]) {
    results.push((await pawl.set(note, text, { key: "doc", in: "5s", atLatest: "10s" })).result());
    await pawl.advance("4s");
  }
  await pawl.advance("2d");
  assert.equal(await pawl.cancel(note, "ann"), true);
  await pawl.advance("2d");
  assert.deepEqual(ran, ["27T00:00:10 c", "27T00:00:17 d", "27T07:00:00 digest", "28T06:00:00 digest"]);
  assert.deepEqual(await Promise.all(results), ["c", "c", "c", "d"]);
});

test("a job that is set again right after its run doesn't wait for the clock", async () => {
  const { pawl, note } = await started();
  for (const text of ["a", "b", "c"]) assert.equal(await (await pawl.set(note, text, { key: 1 })).result(), text);
  const burst = await Promise.all(["d", "e", "f"].map((text) => pawl.set(note, text, { key: 1 })));
  assert.equal(await burst[2]?.result(), "f");
});

test("result() follows retries and progress, whatever `around` returns or swallows", async () => {
  const year = defineJob("year", {
    input: dated,
    run({ when }, { attempt, progress }) {
      progress(attempt);
      if (attempt === 1) throw new Retry({ after: "1m" });
      return when.getUTCFullYear();
    },
  });
  await using pawl = await testPawl({ jobs: [year], now, around: async (_, next) => void (await next().catch(String)) });
  const job = await pawl.enqueue(year, { when: new Date(0) });
  const seen: number[] = [];
  const result = job.result({ onProgress: (attempt: number) => seen.push(attempt) });
  await Promise.all([assert.rejects(job.result({ timeout: "59s" }), { code: "timeout" }), pawl.advance("2m")]);
  assert.deepEqual([await result, seen], [1970, [1, 2]]);
  const misfit = await pawl.enqueue(defineJob<object>("year"), {});
  await pawl.advance("11m");
  await assert.rejects(misfit.result(), { name: "JobFailed", status: "failed", message: /^can't read the payload.when: expected a date/ });
  assert.equal((await pawl.runs(year))[0]?.attempt, 2);
});

test("result() says why there is none", async () => {
  const large = defineJob("large", { run: () => "x".repeat(300_000) });
  await using pawl = await testPawl({ jobs: [large], now, patience: 1 });
  await assert.rejects((await pawl.enqueue(large)).result(), /result was omitted: 300002 bytes/);
  await assert.rejects((await pawl.enqueue(large, undefined, { in: "1h" })).result(), /call advance/);
  await assert.rejects(pawl.result("nobody"), { code: "not_found" });
});

test("a summary sees every outcome, a repeat completes a partial group, and another list is refused", async () => {
  const half = defineJob("half", { retry: { attempts: 1 }, run: (n: number) => (n % 2 === 0 ? n / 2 : assert.fail()) });
  const then = defineJob("sum", {
    run: ({ key }: { key: string }, { upstream }: JobContext<typeof half>) => [key, ...upstream.map((run) => run.result ?? run.status)],
  });
  await using pawl = await testPawl({ jobs: [half, then], now });
  await pawl.client.namespaces.set("default", { jobs_max: 2 });
  await assert.rejects(pawl.enqueueMany(half, [2, 3, 4], { key: "k", then }), { outcome: "unknown", message: /2 of 3 items are queued/ });
  await pawl.client.namespaces.set("default", { jobs_max: null });
  await pawl.advance();
  await assert.rejects(pawl.enqueueMany(half, [2, 3, 6], { key: "k", then }), { code: "conflict", outcome: "rejected" });
  const { items, summary } = await pawl.enqueueMany(half, [2, 3, 4], { key: "k", then });
  assert.equal(items.map(({ status }) => status).join(), "kept,kept,submitted");
  assert.deepEqual(await summary.result(), ["k", 1, "failed", 2]);
  assert.deepEqual(await (await pawl.enqueueMany(half, [], { key: "none", then })).summary.result(), ["none"]);
  await assert.rejects(pawl.enqueueMany(half, [2], { key: "none", then }), { code: "conflict", outcome: "rejected" });
  for (const { type, key, payloads, ...expected } of vectors.groups) {
    if (expected.then === null) continue;
    const given = payloads.map((payload) => payload ?? undefined);
    const group = await pawl.enqueueMany(defineJob<unknown>(type), given, { key, then: defineJob(expected.then) });
    assert.deepEqual([group.items.map(({ id }) => id), group.summary.id], [expected.items, expected.summary]);
  }
});

test("the outbox sends committed rows in order, marks bad ones, and repeats nothing after a crash", async (t) => {
  t.mock.method(console, "warn", () => undefined);
  const { pawl, note, ran } = await started();
  using db = new DatabaseSync(":memory:");
  db.exec("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT NOT NULL, job TEXT, error TEXT); BEGIN");
  const outbox = pawl.outbox(db);
  await outbox.enqueue(note, "rolled back");
  await assert.rejects(pawl.sendOutbox(db, { once: true }), /has a transaction open/);
  db.exec("ROLLBACK; CREATE TRIGGER crash BEFORE DELETE ON pawl_outbox BEGIN SELECT RAISE(FAIL, 'crash'); END");
  await outbox.enqueue(note, "é");
  await outbox.set(note, "set", { key: 1 });
  await assert.rejects(pawl.sendOutbox(db, { once: true }), /crash/);
  await pawl.advance("1s");
  db.exec("DROP TRIGGER crash");
  await outbox.enqueue(note, "cancelled", { key: 2, in: "1m" });
  await outbox.cancel(note, 2);
  const rows = ["{", '{"job_type":"note","payload":9007199254740993}', '{"job_type":"note","payload":"plain"}', null];
  rows.forEach((job, at) => db.prepare("INSERT INTO pawl_outbox (job_id, job) VALUES (?, ?)").run(`row${at}`, job));
  assert.deepEqual(await pawl.sendOutbox(db, { once: true }), { sent: 6, refused: 2 });
  await pawl.advance("1h");
  assert.deepEqual(ran.sort(), ["27T00:00:00 set", "27T00:00:00 é", "27T00:00:01 plain"]);
  assert.deepEqual({ ...db.prepare("SELECT count(*) AS total, count(error) AS bad FROM pawl_outbox").get() }, { total: 2, bad: 2 });
});
