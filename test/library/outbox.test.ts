// The outbox on the real state machine. Time passes after every round, as if the sender crashed and came back later.

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { defineJob, type JobDefinition } from "../../src/library/index.ts";
import { libraryLimits } from "../../src/limits/library.ts";
import { testPawl } from "../../src/testing/index.ts";
import { sized } from "../support/depth.ts";
import { Scripted, dated } from "./support.ts";

function database(): DatabaseSync {
  const db = new DatabaseSync(":memory:");
  db.exec("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT NOT NULL, job TEXT, error TEXT)");
  return db;
}

async function started(...others: JobDefinition[]) {
  const ran: string[] = [];
  const note = defineJob("note", { run: (text: string) => (ran.push(text), text) });
  const pawl = await testPawl({ jobs: [note, ...others] });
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
      const outbox = cluster.pawl.outbox(db);
      await (call === "cancel" ? outbox.cancel(note, 1) : outbox[call](note, 1, { key: 1 }));
      const failed = assert.rejects(cluster.pawl.sendOutbox(db, { once: true }), { code: "unavailable" });
      for (let round = 0; round < 6; round++) for (const { refuse } of await cluster.sent(10_000)) refuse(status, "Not Pawl");
      await failed;
      assert.equal(db.prepare("SELECT id FROM pawl_outbox WHERE error IS NULL").all().length, 1);
    }
  }
});

test("whatever would insert no row, or one that survives a rollback, is refused", async () => {
  const { pawl } = new Scripted();
  const [note, query] = [defineJob("note"), async () => []];
  for (const insert of [() => ({ execute: query }), async () => ({ execute: query })]) {
    await assert.rejects(pawl.outbox(insert).enqueue(note), /query builder/);
  }
  await pawl.outbox(() => Object.assign(query(), { execute: query })).enqueue(note);
  await pawl.outbox({ query, getRepository: query, transaction: query, queryRunner: {} } as never).enqueue(note);
  assert.throws(() => pawl.outbox({ query, createQueryRunner: query } as never), /outside your transaction/);
  const queueing = { prepare: assert.fail, exec: assert.fail, parallelize: assert.fail };
  await assert.rejects(pawl.outbox(queueing as never).enqueue(note), /better-sqlite3/);
});

test("in a synchronous transaction, each row commits and rolls back with it", async () => {
  const [{ pawl }, db] = [new Scripted(), database()];
  const [note, when] = [defineJob("note", { input: dated }), new Date(0)];
  const rowsAfter = async (end: string): Promise<number> => {
    const outbox = pawl.outbox(db);
    db.exec("BEGIN");
    const calls = [
      outbox.enqueue(note, { when }, { key: 1 }),
      outbox.set(note, { when }, { key: 2 }),
      outbox.cancel(note, 3),
      outbox.signal("shop:order:4", "paid"),
    ];
    db.exec(end);
    await Promise.all(calls);
    return db.prepare("SELECT id FROM pawl_outbox").all().length;
  };
  assert.deepEqual([await rowsAfter("ROLLBACK"), await rowsAfter("COMMIT")], [0, 4]);
  db.exec("BEGIN");
  const late = pawl.outbox(db).enqueue(note, { when }, { key: "x".repeat(200) });
  db.exec("ROLLBACK");
  await assert.rejects(late, /ended before its row/);
  assert.equal(db.prepare("SELECT id FROM pawl_outbox").all().length, 4);
});

/** Sends five rows for ten seconds. `refusalOf` gives a proxy's status for a request's payloads, or Pawl's reason for one of them. */
async function sendThrough(refusalOf: (payloads: unknown[], atMs: number) => number | undefined, busy?: number) {
  const [cluster, db, note] = [new Scripted(), database(), defineJob<number>("note")];
  const outbox = cluster.pawl.outbox(db);
  for (const key of [1, 2, 3, 4]) await outbox.enqueue(note, key, { key, ...(key % 2 === 0 && { concurrencyKey: "even" }) });
  await outbox.cancel(note, 5, { final: true });
  const sending = cluster.pawl.sendOutbox(db);
  const paths: string[] = [];
  const error = { code: "conflict", reason: "being_cancelled", message: "not yet", outcome: "rejected" };
  for (let atMs = 0; atMs < 10_000; atMs += 100) {
    for (const { lines, path, reply, refuse } of await cluster.sent(100)) {
      const status = refusalOf(
        lines.map(({ payload }) => payload),
        atMs,
      );
      paths.push(path);
      const replies = lines.map(({ payload }, at) => ({ line: at + 1, ...(payload === busy ? { error } : { status: "submitted" }) }));
      if (status !== undefined) refuse(status, "Not Pawl");
      else if (lines.length === 1 && lines[0]?.["payload"] === busy) refuse(409, "conflict", undefined, "not yet", error.reason);
      else reply(...(lines.length > 1 ? replies : [{ status: "submitted" }]));
    }
  }
  await Promise.all([cluster.pawl.close(), sending]);
  const left = db.prepare("SELECT job_id, error FROM pawl_outbox").all();
  return {
    left: left.map((row) => `${String(row["job_id"]).at(-1)}${row["error"] === null ? "" : "!"}`),
    paths,
    warnings: cluster.warnings,
  };
}

test("a proxy's passing refusal marks no row", async () => {
  for (const status of [400, 401, 403]) {
    const { left, warnings, paths } = await sendThrough((_, atMs) => (atMs < 3_000 ? status : undefined));
    assert.deepEqual(left, []);
    assert.match(warnings.join(), /isn't Pawl's/);
    assert.match(paths.join(), /note%3A5\?finished=leave&final=true/);
  }
});

test("a row that a proxy always refuses holds up only its own key, and is named", async () => {
  const blocked = await sendThrough((payloads) => (payloads.includes(2) ? 403 : undefined));
  assert.deepEqual(blocked.left, ["2", "4"]);
  assert.match(blocked.warnings.join("\n"), /^outbox row 2 waits: .*403.*$/);
  assert.deepEqual((await sendThrough((payloads) => (payloads.includes(2) ? 413 : undefined))).left, ["2!"]);
});

test("a row whose job is still being cancelled waits, and the others go on", async () => {
  assert.deepEqual((await sendThrough(() => undefined, 1)).left, ["1"]);
});

test("a sender leaves a stalled connection, says so, and stops without the database", async () => {
  const cluster = new Scripted();
  const released: unknown[] = [];
  const connection = { query: () => new Promise(() => undefined), release: (isBroken: unknown) => released.push(isBroken) };
  const sending = cluster.pawl.sendOutbox({ idleCount: 0, connect: async () => connection } as never);
  for (const ms of [0, libraryLimits.outboxQueryMs, libraryLimits.outboxRetryMs]) await cluster.sent(ms);
  assert.deepEqual(released, [true]);
  assert.match(cluster.warnings.join(), /the database doesn't respond/);
  const closing = cluster.pawl.close();
  await cluster.sent(libraryLimits.outboxStopMs);
  await Promise.all([closing, sending]);
  assert.deepEqual(released, [true, true]);
});

test("a sender whose lock has expired sends nothing more", async () => {
  const [cluster, db, note] = [new Scripted(), database(), defineJob("note")];
  for (const key of [1, 2]) await cluster.pawl.outbox(db).cancel(note, key);
  const query = async (sql: string): Promise<unknown> => {
    if (sql === "SELECT 1") throw new Error("terminating connection");
    return { rows: sql.startsWith("SELECT id") ? db.prepare(sql).all() : [] };
  };
  const pool = { idleCount: 0, connect: async () => ({ query, release: () => undefined }) };
  const failed = assert.rejects(cluster.pawl.sendOutbox(pool, { once: true }), /terminating/);
  const first = await cluster.one();
  await cluster.sent(libraryLimits.outboxRenewMs);
  first.reply({});
  assert.deepEqual(await cluster.sent(), []);
  await failed;
});

test("H50i: an erasure keeps its place among a person's rows, and only theirs wait with it", async (t) => {
  t.mock.method(console, "warn", () => undefined);
  const slow = defineJob("slow", { run: (_payload: string): Promise<void> => pawl.delay("10m") });
  const { pawl, note, db, outbox, send } = await started(slow);
  const [mine, other] = [
    { labels: { user: "42" }, in: "1d" },
    { labels: { user: "43" }, in: "1d" },
  ];
  const left = (): unknown[] =>
    db
      .prepare("SELECT job_id FROM pawl_outbox")
      .all()
      .map((row) => String(row["job_id"]).replace(/\/.*|.*:/, ""));
  const payloads = async (): Promise<unknown[]> =>
    (await Array.fromAsync(pawl.jobs().list({ status: "scheduled" }))).map((job) => job.payload).sort();
  await pawl.enqueue(slow, "running", { key: "running", labels: mine.labels });
  await pawl.advance("1s");
  await outbox.set(note, "before", { key: "before", ...mine });
  await outbox.erase({ label: "user=42" }, { cancel: true });
  await outbox.set(note, "labelled", { key: "labelled", ...mine });
  await outbox.set(slow, "unlabelled", { key: "running", in: "1d" });
  await outbox.set(note, "gone", { key: "gone", ...other });
  await outbox.erase({ label: "user=43" }, { cancel: true });
  await outbox.set(note, "other", { key: "other", ...other });
  await assert.rejects(send(), /row 2 waits: .*default:slow:running/);
  assert.deepEqual([left(), await payloads()], [["erase", "labelled", "running"], ["other"]]);
  await pawl.advance("10m");
  assert.deepEqual([await send(), await payloads()], [{ sent: 3, refused: 0 }, ["labelled", "other", "unlabelled"]]);
  assert.equal((await pawl.client.jobs.get("default:note:before")).removed, "erased");

  // This row waits for its key, and only the cluster knows whose job that is.
  await pawl.set(slow, "again", { key: "again", labels: { user: "44" } });
  await pawl.set(note, "spared", { key: "spared", in: "1d", labels: { user: "44" } });
  await pawl.advance("1s");
  await pawl.cancel(slow, "again");
  await outbox.enqueue(slow, "waits", { key: "again" });
  await outbox.erase({ label: "user=44" }, { cancel: true });
  await assert.rejects(send(), { reason: "being_cancelled" });
  assert.deepEqual([left(), (await payloads()).includes("spared")], [["again", "erase"], true]);
  await pawl.advance("10m");
  assert.deepEqual([await send(), (await payloads()).includes("spared")], [{ sent: 2, refused: 0 }, false]);
});

test("an erasure takes that person's refused rows", async (t) => {
  t.mock.method(console, "warn", () => undefined);
  const { note, db, insert, outbox, send } = await started();
  await outbox.set(note, "stored", { key: "stored", in: "1d", labels: { user: "42" } });
  await outbox.set(note, "its job has the label", { key: "stored", cron: "never" });
  for (const user of ["42", "43"]) await outbox.set(note, "it has a label", { key: user, cron: "never", labels: { user } });
  insert("elsewhere", '{"namespace": "other", "labels": {"user": "42"}}');
  await outbox.erase({ label: "user=42" }, { cancel: true });
  await send();
  const left = db.prepare("SELECT job_id FROM pawl_outbox").all();
  assert.deepEqual(
    left.map((row) => row["job_id"]),
    ["default:note:43", "elsewhere"],
  );
});

test("H50i: an erasure that is sent again takes no later job, and one that is incomplete or malformed is refused", async (t) => {
  t.mock.method(console, "warn", () => undefined);
  const { pawl, note, db, insert, outbox, send } = await started();
  await outbox.erase({ label: "user=42" }, { cancel: true });
  const { id } = await outbox.set(note, "new account", { key: 1, in: "1d", labels: { user: "42" } });
  db.exec("CREATE TRIGGER crash BEFORE DELETE ON pawl_outbox BEGIN SELECT RAISE(FAIL, 'crashed'); END");
  await assert.rejects(send(), /crashed/);
  db.exec("DROP TRIGGER crash");
  await outbox.erase({ label: "user=42" });
  for (const job of [null, "{}", '{"label": "user=42", "cancel": true, "job_type": "other"}']) insert("erase/1", job);
  assert.deepEqual([await send(), (await pawl.status(id)).status], [{ sent: 2, refused: 4 }, "scheduled"]);
});
