// Series that arrive late or have fallen far behind, on the real state machine.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Execution, NewJob } from "../../src/client/index.ts";
import { limits } from "../../src/limits.ts";
import { ID, Reminders, timezone } from "./reminders.ts";

const daily = { rrule: ["DTSTART:20270101T090000", "RRULE:FREQ=DAILY"], timezone };
const quarters = { rrule: ["DTSTART:20260101T000000", "RRULE:FREQ=HOURLY;BYMINUTE=0,15,30,45"], timezone, before: "5m" };

async function history({ pawl }: Reminders): Promise<Execution[]> {
  return (await Array.fromAsync(pawl.client.executions.list({ job_id: ID }))).toReversed();
}

await test("the time between as_of and a series' arrival is a break, so its misfire policy decides", async () => {
  const cases: [NewJob["misfire"], string[]][] = [
    [undefined, ["03-06"]],
    [{ policy: "skip" }, []],
    [{ policy: "fire_once_within" }, []],
    [{ policy: "fire_all", max: 3 }, ["03-04", "03-05", "03-06"]],
  ];
  for (const [misfire, days] of cases) {
    for (const before of [{ before: "10m" }, {}]) {
      for (const isNew of [true, false]) {
        await using reminders = await Reminders.start();
        if (!isNew) await reminders.set({ rrule: ["DTSTART:20280101T090000"], timezone });
        // The cluster must be older than as_of, or its own start would end a break.
        await reminders.until("03-07 08:00");
        await reminders.set({ ...daily, ...before, as_of: "2027-03-02T07:00:00Z" }, misfire && { misfire });
        assert.deepEqual(
          reminders.attempts.map((attempt) => attempt.slice(-11, -6)),
          days,
        );
        assert.equal((await history(reminders))[0].range_count, 5 - days.length);
      }
    }
  }
});

await test("a series that arrives seconds late still gets its run", async () => {
  await using reminders = await Reminders.start();
  await reminders.until("03-01 09:00:30");
  await reminders.set({ ...daily, as_of: "2027-03-01T07:59:00Z" }, { misfire: { policy: "skip" } });
  assert.deepEqual(reminders.attempts, ["03-01 09:00 for 03-01 09:00"]);
});

await test("a year of seconds is one record, which says that its count is an estimate", async () => {
  await using reminders = await Reminders.start();
  await reminders.set({ cron: "* * * * * *", before: "0s", as_of: "2026-03-01T07:00:00Z" });
  const [missed, ...runs] = await history(reminders);
  assert.deepEqual([missed.status, missed.attempt, missed.range_count_estimated], ["missed", 0, true]);
  assert.ok(Math.abs((missed.range_count ?? 0) - 365 * 86_400) < 100);
  assert.ok(runs.length <= 3);
});

await test("a series that is far behind is paused, changed or deleted at once, and every event has one record", async () => {
  for (const action of ["pause", "update", "cancel"] as const) {
    await using reminders = await Reminders.start();
    const { client } = reminders.pawl;
    await client.queues.pause("default");
    await reminders.set({ ...quarters, as_of: "2026-12-31T07:00:00Z" }, { misfire: { policy: "fire_all", max: 10_000 } });
    if (action === "update") await client.jobs.update(ID, { schedule: { ...quarters, before: "6m" } });
    else await client.jobs[action](ID);
    const [record, ...runs] = await history(reminders);
    assert.equal(runs.length, action === "pause" ? 0 : limits.queuedEventsPerChangeMax);
    assert.deepEqual([record.reason, record.range_count_estimated], [action === "pause" ? "paused" : "backlog", undefined]);
    assert.equal((record.range_count ?? 0) + runs.length, 60 * 96 + 1);
  }
});

await test("a batch that replaces very large jobs is applied in parts, and once", async () => {
  await using reminders = await Reminders.start();
  const { client } = reminders.pawl;
  const ids = Array.from({ length: 12 }, (_, at) => `large-${at}`);
  const job = (id: string, payload: string): NewJob => ({
    job_id: id,
    job_type: "remind",
    payload,
    schedule: { at: "2027-03-02T00:00:00Z" },
  });
  for (const id of ids) await client.jobs.submit(job(id, "x".repeat(200_000)));
  const lines = ids.map((id, at) => ({ ...job(id, "small"), ...(at === 9 && { job_type: "noop" }) }));
  const call = { method: "POST", path: "/api/v1/jobs/batch?if_exists=replace", change: true, idempotencyKey: "once" } as const;
  const send = async (): Promise<string[]> =>
    (await client.request({ ...call, lines: lines.map((line) => JSON.stringify(line)).join("\n") })).text.split("\n", ids.length);
  const first = await send();
  assert.match(first[9], /^{"line":10,"error"/);
  const receipts = first.toSpliced(9, 1).map((line) => (JSON.parse(line) as { receipt: string }).receipt);
  assert.equal(new Set(receipts).size, 4, "each part has an entry of its own");
  await client.jobs.update(ids[11], { payload: "edited" });
  assert.deepEqual(await send(), first);
  const payloads = await Promise.all(ids.map(async (id) => String((await client.jobs.get(id)).payload).slice(0, 6)));
  assert.deepEqual(
    payloads,
    ids.map((_, at) => (at === 9 ? "xxxxxx" : at === 11 ? "edited" : "small")),
  );
});
