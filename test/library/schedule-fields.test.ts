// Both libraries take every field of the API's schedules, and send it as the API reads it.

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { schedule } from "../../src/api/schemas.ts";
import { defineJob, defineWorkflow, jobItem, type EnqueueOptions } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { needsPython, runPython } from "../python/python.ts";
import { Scripted } from "./support.ts";

type Schema = { readonly properties?: Readonly<Record<string, Schema>>; readonly items?: Schema; readonly type?: string };

const now = "2027-03-01T00:00:00Z";
const timezone = "Europe/Berlin";
const job = defineJob("note", { run: () => undefined });
/** A library's job runs on one worker, and only an outbox writes `as_of`. */
const offered = Object.keys(schedule.properties).filter((name) => name !== "at_boot" && name !== "as_of");

/** A value with every field of the schema. */
function sample({ properties, items }: Schema, nameOf: (name: string) => string): unknown {
  if (properties === undefined) return items?.properties === undefined ? "PT1S" : [sample(items, nameOf)];
  return Object.fromEntries(Object.entries(properties).map(([name, schema]) => [nameOf(name), sample(schema, nameOf)]));
}

test("TypeScript sends every field of a schedule, and each part of one", async () => {
  const script = new Scripted();
  const camel = (name: string): string => name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase());
  for (const name of offered) {
    const own = (schedule.properties as Readonly<Record<string, Schema>>)[name] as Schema;
    const beside = ["at", "cron", "every", "rrule", "when", "any_of"].includes(name) ? { jitter: "PT1S" } : { cron: "PT1S" };
    const call = script.pawl.set(job, undefined, { key: name, ...beside, [camel(name)]: sample(own, camel) });
    const request = await Promise.race([script.one(), call.then(() => assert.fail())]);
    assert.deepEqual(request.lines[0]?.["schedule"], { ...beside, [name]: sample(own, String) });
    request.reply({ status: "submitted" });
  }
});

test("Python takes every field of a schedule", needsPython(), async () => {
  const names = await runPython(["-c", "from pawl._options import SCHEDULE_OPTIONS; print('at', *SCHEDULE_OPTIONS, end='')"]);
  assert.deepEqual(new Set(offered).difference(new Set(names.split(" "))), new Set());
});

test("every second Monday at 9:00, three times, and a local time, also from a set of schedules", async () => {
  await using pawl = await testPawl({ jobs: [job], now });
  const mondays = { every: "2w", timezone, anchor: "2027-03-08T09:00", maxExecutions: 3 };
  await pawl.set(job, undefined, { key: "set", ...mondays });
  await pawl.setSchedules("declared", [{ job, ...mondays }]);
  const local = await pawl.enqueue(job, undefined, { key: "local", at: "2027-03-28T09:00", timezone });
  await pawl.enqueue(job, undefined, { key: "words", when: "weekdays at 9:30", timezone, endAt: new Date("2027-03-02") });
  await pawl.advance("60d");
  await local.result();
  const times = Object.groupBy(await pawl.runs(), ({ job_id: id }) => String(id).replace(/.*:/, ""));
  const expected = ["03-08T08:00", "03-22T08:00", "04-05T07:00"];
  assert.deepEqual(
    Object.fromEntries(Object.entries(times).map(([key, runs]) => [key, runs?.map((run) => run.scheduled_at.slice(5, 16))])),
    { set: expected, declared: expected, local: ["03-28T07:00"], words: ["03-01T08:30"] },
  );
});

test("options that would mean something else are refused before an outbox's transaction commits", async () => {
  const outbox = new Scripted().pawl.outbox(() => assert.fail("inserted"));
  const cases: readonly (readonly [string, EnqueueOptions])[] = [
    ["anchor", { key: 1, every: "2w", timezone }],
    ["timezone", { in: "1h", timezone }],
    ["before", { before: "1h" }],
    ["before", { at: now, before: "soon" }],
    ["key", { rrule: "RRULE:FREQ=DAILY" }],
    ["rrule", { key: 1, rrule: undefined as never }],
    ["on_holiday", { key: 1, cron: "* * * * *", calendar: { name: "de", on_holiday: "next" } as never }],
    ["asOf", { key: 1, cron: "* * * * *", asOf: now } as never],
  ];
  for (const [field, options] of cases) await assert.rejects(outbox.enqueue(job, undefined, options), { code: "invalid", field });
});

const rrule = ["DTSTART:20270301T090000", "RRULE:FREQ=WEEKLY;COUNT=2"];

async function reminding() {
  const ran: string[] = [];
  const remind = defineJob("remind", { run: (name: string) => (ran.push(`${name} ${pawl.now().toISOString().slice(5, 16)}`), name) });
  const pawl = await testPawl({ jobs: [remind], now });
  const database = new DatabaseSync(":memory:");
  database.exec("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT, job TEXT, error TEXT)");
  return { pawl, remind, ran, outbox: pawl.outbox(database), send: () => pawl.sendOutbox(database, { once: true }) };
}

test("a series and an event run ahead of their times, and a day before isn't 24 hours", async () => {
  const { pawl, remind, ran } = await reminding();
  const declare = () => pawl.setSchedules("all", [{ job: remind, payload: "declared", rrule: rrule.join("\n"), timezone }]);
  const series = await pawl.set(remind, "series", { key: 1, rrule, timezone, before: "10m" });
  await declare();
  const event = { at: "2027-03-28T09:00", timezone };
  const day = await pawl.enqueue(remind, "day", { key: 2, ...event, before: "1d" });
  await pawl.enqueue(remind, "hours", { ...event, before: "24h" });
  await pawl.advance("30d");
  const weekly = ["03-01", "03-08"].flatMap((date) => [`series ${date}T07:50`, `declared ${date}T08:00`]);
  assert.deepEqual(ran.splice(0), [...weekly, "hours 03-27T07:00", "day 03-27T08:00"]);
  assert.deepEqual([await series.result(), await day.result(), (await declare()).status], ["series", "day", "unchanged"]);
  await assert.rejects(pawl.enqueue(remind, "past", { ...event, before: "1d" }), { code: "unprocessable" });
  await assert.rejects((await pawl.set(remind, "past", { key: 3, ...event, before: "1d" })).result(), {
    name: "JobFailed",
    status: "skipped",
  });
  for (let saves = 0; saves < 2; saves++) await (await pawl.set(remind, "local", { key: 4, ...event })).result();
  const again = await pawl.set(remind, "edited", { key: 2, ...event, before: "1d" });
  assert.deepEqual([await again.result(), ran.length], ["day", 1]);
});

test("result() rejects for a run that expires, also an item's or a child's", async () => {
  const unserved = defineJob("unserved", { expires: "10m" });
  const failing = defineJob("failing", { expires: "10m", retry: { delay: "1h", maxDelay: "1h" }, run: () => assert.fail("no line") });
  const parent = defineWorkflow("parent", { run: (_: void, { call }) => call("child", unserved, undefined, { expires: "1m" }) });
  await using pawl = await testPawl({ jobs: [failing, parent], now });
  const { items } = await pawl.enqueueMany(defineJob("idle"), [undefined, jobItem(undefined, { key: 1 })], { expires: "1m" });
  const missed = [await pawl.enqueue(unserved), await pawl.set(unserved, undefined, { key: 1 }), ...items];
  missed.push(await pawl.set(unserved, undefined, { key: 2, at: "2027-03-01T00:05:00Z", before: "1m" }));
  const [failed, caller] = [await pawl.enqueue(failing), await pawl.enqueue(parent)];
  await pawl.advance("2m");
  await assert.rejects(caller.result(), /ended as missed/);
  await pawl.advance("15m");
  for (const each of missed) await assert.rejects(each.result(), { name: "JobFailed", status: "missed" });
  await assert.rejects(failed.result(), { status: "failed", message: /no line/ });
});

test("a stopped outbox loses no occurrence, and its rows expire from when they were written", async () => {
  const { pawl, remind, ran, outbox, send } = await reminding();
  await outbox.set(remind, "series", { key: 1, rrule, timezone });
  await outbox.enqueue(remind, "event", { at: "2027-03-01T09:00", timezone, before: "10m" });
  const late = [await outbox.enqueue(remind, "late", { expires: "1h" }), await outbox.set(remind, "late", { key: 2, expires: "1h" })];
  late.push(await outbox.signal(defineJob<string>("remind", { expires: "1h" }), 3, "topic", 1, { start: "late" }));
  await outbox.enqueue(remind, "patient", { expires: "1d" });
  await pawl.advance("9h");
  assert.deepEqual(await send(), { sent: 6, refused: 0 });
  await pawl.advance("1s");
  assert.deepEqual(ran.splice(0).sort(), ["event 03-01T09:00", "patient 03-01T09:00", "series 03-01T09:00"]);
  for (const each of late) await assert.rejects(pawl.result(each, { timeout: "1s" }), { status: "missed" });
});

test("each set through an outbox runs, even if it expires and has the time of the one before", async () => {
  const { pawl, remind, ran, outbox, send } = await reminding();
  for (const name of ["first", "second"]) {
    await outbox.set(remind, name, { key: 1, expires: "1h" });
    await send();
    await pawl.advance();
  }
  await pawl.advance("1s");
  assert.equal(ran.length, 2);
});
