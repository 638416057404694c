// Both libraries take every field of the API's schedules, and send it as the API reads it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { schedule } from "../../src/api/schemas.ts";
import { defineJob, type EnqueueOptions } from "../../src/library/index.ts";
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
