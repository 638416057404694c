// Recurrence rules and `before`, and edits to them (H61).

import assert from "node:assert/strict";
import { test } from "node:test";
import { ID, local, Reminders, timezone } from "./reminders.ts";
import { down } from "./workflow-play.ts";

const daily = (...more: string[]): string[] => ["DTSTART:20270301T090000", "RRULE:FREQ=DAILY", ...more];
const retry = { max_attempts: 10, backoff: "fixed", initial_delay: "2m", jitter: 0 } as const;

test("a series is one job, which runs ahead of each occurrence and then completes", async () => {
  await using reminders = await Reminders.start();
  const rrule = ["DTSTART:20270301T090000", "RRULE:FREQ=WEEKLY;INTERVAL=2;BYDAY=MO;COUNT=4", "EXDATE:20270315T090000"];
  await reminders.set({ rrule, timezone, before: "10m" });
  const { schedule, schedule_text: text, overlap } = await reminders.pawl.client.jobs.get(ID);
  assert.deepEqual(schedule, { rrule, timezone, dst: { gap: "run_at_gap_end", overlap: "first" }, before: "PT10M" });
  assert.equal(
    text,
    "Every 2 weeks on Monday at 9 AM, beginning with 2027-03-01, 4 times, except 1 date, Europe/Berlin; runs 10 minutes before",
  );
  assert.equal(overlap, "allow");
  await reminders.until("05-01 00:00");
  assert.deepEqual(reminders.attempts, ["03-01 08:50 for 03-01 09:00", "03-29 08:50 for 03-29 09:00", "04-12 08:50 for 04-12 09:00"]);
  assert.equal(await reminders.status(), "completed");
});

test("a day before is a calendar day, and 24 hours aren't", async () => {
  for (const [before, shown, time] of [
    ["1d", "P1D", "09:00"],
    ["24h", "PT24H", "08:00"],
    ["P1DT1H30M", "P1DT1H30M", "07:30"],
  ] as const) {
    await using reminders = await Reminders.start();
    await reminders.set({ at: "2027-03-28T09:00", timezone, before });
    assert.equal((await reminders.pawl.client.jobs.get(ID)).schedule?.before, shown);
    await reminders.until("03-29 00:00");
    assert.deepEqual(reminders.attempts, [`03-27 ${time} for 03-28 09:00`]);
  }
});

test("if `before` has passed, only the next event runs now, and the others that are that near are missed", async () => {
  await using reminders = await Reminders.start();
  await reminders.set({ cron: "0 9 * * *", timezone, before: "3d" });
  await reminders.until("03-02 10:00");
  assert.deepEqual(reminders.attempts, ["03-01 08:00 for 03-01 09:00", "03-01 09:00 for 03-04 09:00", "03-02 09:00 for 03-05 09:00"]);
  assert.deepEqual((await reminders.records()).slice(0, 2), ["03-01 08:00 completed", "03-01 08:00 missed (crowded) x2"]);
});

test("no edit runs an event again", async () => {
  const kinds = [{ rrule: daily() }, { rrule: ["DTSTART:20270301T090000"] }, { cron: "0 9 * * *" }, { at: "2027-03-01T09:00" }];
  for (const kind of kinds) {
    await using reminders = await Reminders.start();
    await reminders.set({ ...kind, timezone, before: "30m" });
    await reminders.until("03-01 08:31");
    for (const before of ["30m", "5m", "45m", undefined, "10m", undefined]) {
      await reminders.set({ ...kind, timezone, ...(before && { before }) }, { payload: `edit ${before}` });
    }
    if ((await reminders.status()) === "scheduled") {
      await reminders.pawl.client.jobs.pause(ID);
      await reminders.pawl.client.jobs.resume(ID);
      await reminders.pawl.client.jobs.update(ID, { schedule: { before: "20m" } });
    }
    await reminders.until("03-01 12:00");
    await reminders.set({ ...kind, timezone }, { payload: "afterward" });
    assert.deepEqual(reminders.attempts, ["03-01 08:30 for 03-01 09:00"], JSON.stringify(kind));
  }
});

test("an occurrence that moves ahead of one that has run gets its reminder", async () => {
  await using reminders = await Reminders.start();
  const weekly = ["DTSTART:20270303T090000", "RRULE:FREQ=WEEKLY"];
  await reminders.set({ rrule: weekly, timezone, before: "1d" });
  await reminders.until("03-02 10:00");
  await reminders.set({ rrule: [...weekly, "EXDATE:20270303T090000", "RDATE:20270303T070000"], timezone, before: "1d" });
  await reminders.set({ rrule: weekly, timezone, before: "1d" });
  await reminders.until("03-10 00:00");
  assert.deepEqual(reminders.attempts, ["03-02 09:00 for 03-03 09:00", "03-02 10:00 for 03-03 07:00", "03-09 09:00 for 03-10 09:00"]);
});

test("retries outlast edits of the payload and of other occurrences, and end when their occurrence goes", async () => {
  await using reminders = await Reminders.start();
  reminders.during = down;
  await reminders.set({ rrule: daily(), timezone, before: "30m" }, { retry });
  await reminders.until("03-01 08:31");
  await reminders.set({ rrule: daily("EXDATE:20270302T090000"), timezone, before: "30m" }, { retry, payload: "new" });
  await reminders.until("03-01 08:33");
  const refused = reminders.set({ rrule: daily("EXDATE:20270301T090000"), timezone, calendar: { name: "none" } });
  await assert.rejects(refused, /no calendar/);
  await reminders.until("03-01 08:35");
  await reminders.set({ rrule: daily("EXDATE:20270301T090000"), timezone, before: "30m" }, { retry });
  await reminders.until("03-01 10:00");
  assert.deepEqual(
    reminders.attempts,
    ["08:30", "08:32", "08:34"].map((time) => `03-01 ${time} for 03-01 09:00`),
  );
  assert.equal(reminders.runIds.size, 1);
  assert.match((await reminders.records()).join(), /^03-01 08:30 cancelled \(cancelled while it waited[^,]*$/);
});

test("a cron job's retries outlast a change of its times", async () => {
  await using reminders = await Reminders.start();
  reminders.during = down;
  await reminders.set({ cron: "0 9 * * *", timezone, before: "30m" }, { retry });
  await reminders.until("03-01 08:31");
  await reminders.set({ cron: "0 17 * * *", timezone, before: "30m" }, { retry });
  await reminders.until("03-01 08:33");
  assert.equal(reminders.attempts.at(-1), "03-01 08:32 for 03-01 09:00");
});

test("the running attempt of a removed occurrence may finish, but isn't retried", async () => {
  for (const [fails, status] of [
    [false, /completed$/],
    [true, /cancelled/],
  ] as const) {
    await using reminders = await Reminders.start();
    reminders.during = () => reminders.pawl.delay("5m").then(() => fails && down());
    await reminders.set({ at: "2027-03-01T09:00", timezone, before: "30m" }, { retry });
    await reminders.until("03-01 08:31");
    await reminders.set({ at: "2027-03-02T09:00", timezone, before: "30m" }, { retry });
    await reminders.until("03-01 12:00");
    assert.equal(reminders.attempts.length, 1);
    assert.match((await reminders.records()).join(), status);
  }
});

test("a waiting run goes with its occurrence, which runs once if an edit brings it back", async () => {
  await using reminders = await Reminders.start();
  const { queues } = reminders.pawl.client;
  await queues.pause("default");
  await reminders.set({ at: "2027-03-01T08:10", timezone, before: "30m" });
  await reminders.set({ at: "2027-03-01T08:20", timezone, before: "30m" });
  await reminders.set({ at: "2027-03-01T08:10", timezone, before: "30m" });
  await queues.resume("default");
  await reminders.until("03-01 09:00");
  assert.deepEqual(reminders.attempts, ["03-01 08:00 for 03-01 08:10"]);
});

test("an occurrence runs if one set removes it, and another brings it back at the same moment", async () => {
  await using reminders = await Reminders.start();
  const { queues, jobs } = reminders.pawl.client;
  const set = (at: string): Promise<unknown> =>
    jobs.upsert({ job_id: ID, job_type: "remind", payload: at, schedule: { at, timezone, before: "30m" } }, { if_exists: "replace" });
  await queues.pause("default");
  await reminders.set({ at: "2027-03-01T08:10", timezone, before: "31m" });
  await Promise.all([set("2027-03-01T10:00"), set("2027-03-01T08:10")]);
  await queues.resume("default");
  await reminders.until("03-01 12:00");
  assert.deepEqual(reminders.attempts, ["03-01 08:00 for 03-01 08:10 2027-03-01T08:10"]);
});

test("a set can end a series, but a new job needs an event that is still to come", async () => {
  await using reminders = await Reminders.start();
  const ended = { rrule: ["DTSTART:20200301T090000", "RRULE:FREQ=DAILY;UNTIL=20200401T000000Z"], timezone };
  const { jobs } = reminders.pawl.client;
  await assert.rejects(jobs.submit({ job_type: "remind", schedule: ended }), /no occurrence is left/);
  await assert.rejects(jobs.submit({ job_type: "remind", schedule: { at: "2027-03-01T07:59", timezone, before: "5m" } }), /has passed/);
  await reminders.set({ at: "2027-03-01T07:59", timezone, before: "5m" });
  assert.deepEqual([await reminders.status(), await reminders.records()], ["skipped", ["03-01 08:00 skipped (passed)"]]);
  await reminders.set({ rrule: daily(), timezone });
  await reminders.set(ended);
  await reminders.until("03-03 00:00");
  assert.deepEqual([await reminders.status(), reminders.attempts], ["completed", []]);
});

test("a single event ends as its run does, and a redrive keeps the event", async () => {
  await using reminders = await Reminders.start();
  reminders.during = down;
  await reminders.set({ at: "2027-03-01T09:00", timezone, before: "30m" }, { retry: { max_attempts: 1 } });
  await reminders.until("03-01 08:40");
  const { status, execution_id: id } = await reminders.pawl.client.jobs.get(ID);
  assert.equal(status, "failed");
  assert.equal((await reminders.pawl.client.executions.get(id as string)).event_time, "2027-03-01T08:00:00.000Z");
  reminders.during = () => undefined;
  await reminders.pawl.client.deadLetters.redrive(ID);
  await reminders.pawl.advance("1s");
  await reminders.set({ at: "2027-03-01T09:00", timezone, before: "5m" });
  await reminders.until("03-01 10:00");
  assert.deepEqual(reminders.attempts, ["03-01 08:30 for 03-01 09:00", "03-01 08:40 for 03-01 09:00"]);
  assert.equal(await reminders.status(), "completed");
});

test("calendars, skips and the window judge the event's time", async () => {
  await using reminders = await Reminders.start();
  const { jobs, calendars } = reminders.pawl.client;
  await calendars.set("off", { dates: [{ date: "2027-03-04" }, { date: "2030-01-01" }] });
  const schedule = { rrule: daily(), timezone, start_at: "2027-03-03T00:00", end_at: "2027-03-07T12:00", calendar: { name: "off" } };
  await reminders.set({ ...schedule, before: "12h" });
  await jobs.skip(ID, { at: "2027-03-05T08:00:00Z" });
  await reminders.set({ ...schedule, before: "1d" });
  const upcoming = (await jobs.occurrences(ID)).map(({ at, event_time: event = "", status }) => `${local(at)} ${local(event)} ${status}`);
  assert.deepEqual(upcoming.slice(0, 2), ["03-02 09:00 03-03 09:00 scheduled", "03-04 09:00 03-05 09:00 skipped"]);
  await calendars.set("off", { dates: [{ date: "2027-03-04" }, { date: "2027-03-06" }, { date: "2030-01-01" }] });
  await reminders.until("03-10 00:00");
  assert.deepEqual(reminders.attempts, ["03-02 09:00 for 03-03 09:00", "03-06 09:00 for 03-07 09:00"]);
  assert.equal(await reminders.status(), "completed");
});

test("with as_of, the runs that were due before the submission still count", async () => {
  await using reminders = await Reminders.start();
  const rrule = ["DTSTART:20270301T050000", "RRULE:FREQ=HOURLY"];
  await reminders.set({ rrule, timezone, before: "10m", as_of: "2027-03-01T05:55:00+01:00" }, { expires: "15m" });
  assert.deepEqual(await reminders.records(), ["03-01 05:55 missed (expired) x2", "03-01 07:50 completed"]);
  assert.equal(await reminders.set({ rrule, timezone, before: "10m" }, { expires: "15m" }), "unchanged");
});

test("`why` finds a run that was due as of an earlier time, and advises no run without an event", async () => {
  await using reminders = await Reminders.start();
  const rrule = ["DTSTART:20270301T060000", "RRULE:FREQ=HOURLY;INTERVAL=3"];
  await reminders.set({ rrule, timezone, before: "1h", as_of: "2027-03-01T05:55:00+01:00" }, { expires: "15m" });
  const missed = await reminders.pawl.client.jobs.why(ID, { at: "2027-03-01T06:00:00+01:00" });
  assert.deepEqual([missed.code, missed.next_step], ["missed", "`pawl job history meeting` shows its runs"]);

  await using other = await Reminders.start();
  await other.set({ rrule: daily(), timezone, before: "2h", as_of: "2027-03-01T07:59:00+01:00" });
  assert.equal((await other.pawl.client.jobs.why(ID, { at: "2027-03-01T09:00:00+01:00" })).execution?.status, "completed");
});

test("the missed events of a long outage share a record, and the newest catch up", async () => {
  await using reminders = await Reminders.start();
  const { queues } = reminders.pawl.client;
  await reminders.set({ rrule: ["DTSTART:20270301T090000", "RRULE:FREQ=HOURLY"], timezone }, { misfire: { policy: "fire_all", max: 5 } });
  await queues.pause("default");
  await reminders.until("03-12 08:30");
  await queues.resume("default");
  await reminders.pawl.advance("1m");
  assert.deepEqual(await reminders.records().then((all) => all.filter((text) => text.includes("missed"))), [
    "03-01 09:00 missed (misfire) x259",
  ]);
  assert.deepEqual(
    reminders.attempts.map((text) => text.slice(-5)),
    ["04:00", "05:00", "06:00", "07:00", "08:00"],
  );
});

test("with as_of, a moved occurrence counts although the old one was overdue", async () => {
  await using reminders = await Reminders.start();
  const job = { job_id: ID, job_type: "remind", payload: "" };
  const schedule = { rrule: ["DTSTART:20270301T075000"], timezone, as_of: "2027-03-01T07:45:00+01:00" };
  await reminders.pawl.client.jobs.upsert({ ...job, schedule }, { if_exists: "replace", hold: true });
  await reminders.set({ ...schedule, rrule: ["DTSTART:20270301T075500"] });
  assert.deepEqual(reminders.attempts, ["03-01 08:00 for 03-01 07:55"]);
});

test("after a pause, the misfire policy counts events, and `why` takes an event's time", async () => {
  await using reminders = await Reminders.start();
  const { queues, jobs } = reminders.pawl.client;
  await reminders.set({ rrule: daily(), timezone, before: "10m", jitter: "1s" });
  await queues.pause("default");
  await reminders.until("03-04 12:00");
  await queues.resume("default");
  await reminders.pawl.advance("1s");
  assert.deepEqual(await reminders.records(), ["03-01 08:50 missed (misfire) x3", "03-04 08:50 completed"]);
  assert.deepEqual(reminders.attempts, ["03-04 12:00 for 03-04 09:00"]);
  assert.match((await jobs.why(ID, { at: "2027-03-02T09:00:00+01:00" })).text, /missed/);
});

test("a skip at a run's own time isn't told that the job isn't due then", async () => {
  await using reminders = await Reminders.start();
  await reminders.set({ rrule: daily(), timezone, before: "30m" });
  await assert.rejects(reminders.pawl.client.jobs.skip(ID, { at: "2027-03-01T08:30" }), /event/);
});

test("a single event has the status of its run", async () => {
  await using reminders = await Reminders.start();
  reminders.during = () => reminders.pawl.delay("10m");
  await reminders.set({ at: "2027-03-01T09:00", timezone, before: "30m" });
  await reminders.until("03-01 08:31");
  assert.equal(await reminders.status(), "running");
});
