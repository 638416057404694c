// The outbox on the real state machine. Time passes after every round, as if the sender crashed and came back later.

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { defineJob } from "../../src/library/index.ts";
import { libraryLimits } from "../../src/limits/library.ts";
import { testPawl } from "../../src/testing/index.ts";
import { sized } from "../support/depth.ts";
import { Scripted } from "./support.ts";

function database(): DatabaseSync {
  const db = new DatabaseSync(":memory:");
  db.exec("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT NOT NULL, job TEXT, error TEXT)");
  return db;
}

async function started() {
  const ran: string[] = [];
  const note = defineJob("note", { run: (text: string) => (ran.push(text), text) });
  const pawl = await testPawl({ jobs: [note] });
  const db = database();
  const query = async (sql: string, values: string[]): Promise<unknown> => {
    if (sql === "COMMIT") await pawl.advance("1s");
    return { rows: / pawl_outbox /.test(sql) ? db.prepare(sql.replaceAll("$", "?")).all(...values) : [] };
  };
  const pool = { idleCount: 0, connect: async () => ({ query, release: () => undefined }) };
  const insert = (id: string, job: string | null): unknown =>
    db.prepare("INSERT INTO pawl_outbox (job_id, job) VALUES (?, ?)").run(id, job);
  return { pawl, note, ran, db, insert, outbox: pawl.outbox(db), send: () => pawl.sendOutbox(pool, { once: true }) };
}

test("H28i: any three rows for a job all apply before it starts, and a refused row replaces nothing", async (t) => {
  t.mock.method(console, "warn", () => undefined);
  const { pawl, note, ran, insert, outbox, send } = await started();
  const write: Readonly<Record<string, (key: string, text: string) => unknown>> = {
    e: (key, text) => outbox.enqueue(note, text, { key }),
    p: (key, payload) => insert(`default:note:${key}`, JSON.stringify({ job_type: "note", payload })),
    s: (key, text) => outbox.set(note, text, { key }),
    c: (key) => outbox.cancel(note, key),
    x: (key, text) => outbox.set(note, text, { key, cron: "never" }),
  };
  const calls = Object.keys(write);
  const all = calls.flatMap((first) => calls.flatMap((second) => calls.map((third) => first + second + third)));
  const keys = sized(["ecx", "sse", "cee", "pxp", "scs", "esx"], all);
  const expected = new Map<string, string>();
  for (const at of [0, 1, 2]) {
    for (const key of keys) {
      const call = key.charAt(at);
      await write[call]?.(key, key + at);
      if (call === "c") expected.delete(key);
      else if (call === "s" || (call !== "x" && !expected.has(key))) expected.set(key, key + at);
    }
  }
  const refused = keys.join("").split("x").length - 1;
  assert.deepEqual(await send(), { sent: 3 * keys.length - refused, refused });
  assert.deepEqual([ran.sort(), await pawl.client.jobs.onHold()], [[...expected.values()].sort(), []]);
});

test("a cancellation counts however far back it is, and jobs on hold can't block a quota", async (t) => {
  t.mock.property(libraryLimits, "outboxRowsMax", 2 as never);
  const { pawl, note, ran, outbox, send } = await started();
  await pawl.client.namespaces.set("default", { jobs_max: 2 });
  for (const key of "abcd") await outbox.set(note, key, { key });
  for (const key of "ab") await outbox.cancel(note, key);
  await assert.rejects(send(), { code: "capacity" });
  await send();
  assert.deepEqual(ran.sort(), ["c", "d"]);
});

test("a row that is repeated after a crash is recognized, even if it now has a later row", async () => {
  const { note, db, outbox, send } = await started();
  await outbox.set(note, "a", { key: 1 });
  db.exec("CREATE TRIGGER crash BEFORE DELETE ON pawl_outbox BEGIN SELECT RAISE(FAIL, 'crash'); END");
  await assert.rejects(send(), /crash/);
  db.exec("DROP TRIGGER crash");
  await outbox.cancel(note, 1);
  assert.deepEqual(await send(), { sent: 2, refused: 0 });
});

test("H28h: result() waits for the run of its own row", async () => {
  const { pawl, note, outbox, send } = await started();
  await pawl.set(note, "old", { key: "done" });
  for (const key of ["cancelled", "waiting"]) await pawl.enqueue(note, "old", { key, in: "1h" });
  await pawl.cancel(note, "cancelled");
  await pawl.advance("1s");
  await outbox.cancel(note, "waiting");
  const rows = [await outbox.set(note, "a", { key: "done" }), await outbox.set(note, "b", { key: "new" }), await outbox.enqueue(note, "c")];
  rows.push(await outbox.enqueue(note, "d", { key: "cancelled" }), await outbox.enqueue(note, "e", { key: "waiting" }));
  const results = (): Promise<unknown[]> => Promise.all(rows.map((row) => pawl.result(row)));
  const early = results();
  await pawl.advance("1s");
  await send();
  await (await pawl.set(note, "newer", { key: "done" })).result();
  for (const each of [early, results()]) assert.equal((await each).join(""), "abcde");
});

test("a gateway's 404 or 5xx neither drops nor refuses a row", async () => {
  const note = defineJob<number>("note");
  for (const status of [404, 500]) {
    for (const call of ["enqueue", "set", "cancel"] as const) {
      const [cluster, db] = [new Scripted(), database()];
      await cluster.pawl.outbox(db)[call](note, 1, { key: 1 });
      const failed = assert.rejects(cluster.pawl.sendOutbox(db, { once: true }), { code: "unavailable" });
      for (let round = 0; round < 6; round++) for (const { refuse } of await cluster.sent(10_000)) refuse(status, "Not Pawl");
      await failed;
      assert.equal(db.prepare("SELECT id FROM pawl_outbox WHERE error IS NULL").all().length, 1);
    }
  }
});

test("a builder that was never executed is refused, and a DataSource gets a warning", async () => {
  const { pawl, warnings } = new Scripted();
  const [note, query] = [defineJob("note"), async () => []];
  await assert.rejects(pawl.outbox(() => ({ execute: query })).enqueue(note), /add \.execute\(\)/);
  await pawl.outbox(() => Object.assign(query(), { execute: query })).enqueue(note);
  const manager = { query, getRepository: query, transaction: query, queryRunner: {} };
  const source = { query, createQueryRunner: query };
  await pawl.outbox(manager).enqueue(note);
  assert.equal(warnings.length, 0);
  await pawl.outbox(source).enqueue(note);
  assert.match(warnings.join(), /survive a rollback/);
});

test("a returned builder that may have been executed gets only a warning", async () => {
  const { pawl, warnings } = new Scripted();
  const builder = { execute: async () => undefined };
  for (const insert of [async () => builder, () => (builder.execute(), builder)]) await pawl.outbox(insert).enqueue(defineJob("note"));
  assert.match(warnings.join("\n"), /^.*query builder.*$/);
});

test("waiting for a row without a limit gets one warning", async () => {
  const { pawl, warnings } = new Scripted();
  const row = await pawl.outbox(async () => undefined).enqueue(defineJob("note"));
  const waits = [pawl.result(row.id), pawl.result(row, { timeout: "1s" }), pawl.result(row, { signal: new AbortController().signal })];
  const early = warnings.length;
  await Promise.allSettled([...waits, pawl.result(row), pawl.result(row), pawl.close()]);
  assert.equal(early, 0);
  assert.match(warnings.join("\n"), /^.*rolled back.*timeout$/);
});

test("a writer whose clock is ahead doesn't wait forever for a cancelled job", async () => {
  const { pawl, note } = await started();
  const { id } = await pawl.enqueue(note, "a", { in: "1h" });
  const receipt = `outbox-${pawl.now().getTime() + 5_000}`;
  await pawl.cancel(id);
  await pawl.advance("1d");
  // The replicated clock moves only with a change.
  await pawl.enqueue(note, "b");
  assert.equal((await pawl.status({ id, receipt })).status, "cancelled");
});

test("H38: a unique row runs once however often it is sent, and result() waits for its run", async () => {
  const { pawl, note, ran, db, insert, outbox, send } = await started();
  const unique = { key: "k", unique: "unfinished" } as const;
  await (await pawl.enqueue(note, "old", unique)).result();
  const first = await outbox.enqueue(note, "first", unique);
  const { job } = db.prepare("SELECT job FROM pawl_outbox").get() as { job: string };
  const second = await outbox.enqueue(note, "second", unique);
  const results = Promise.all([first, second].map((row) => pawl.result(row)));
  await send();
  assert.deepEqual(await results, ["first", "first"]);
  insert(first.id, job);
  await send();
  assert.deepEqual(ran, ["old", "first"]);
});
