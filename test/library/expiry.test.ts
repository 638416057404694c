// A late run expires, whatever held it back (H62).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, defineWorkflow, jobItem } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { ID, Reminders, timezone } from "./reminders.ts";
import { down, now } from "./workflow-play.ts";

const nine = { at: "2027-03-01T09:00", timezone };
const expires = "10m";

const obstacles: Readonly<Record<string, (reminders: Reminders) => Promise<object>>> = {
  "a paused queue": async ({ pawl }) => (await pawl.client.queues.pause("default"), {}),
  "a paused cluster": async ({ pawl }) => (await pawl.client.cluster.pause(), {}),
  "a missing node": async () => ({ placement: { tags: ["gone"] } }),
  async "its key"(reminders) {
    reminders.during = () => reminders.pawl.delay("3h");
    await reminders.pawl.client.jobs.submit({ job_type: "remind", schedule_time: now, payload: "", concurrency_key: "k", timeout: "4h" });
    return { concurrency_key: "k" };
  },
  async "a rate"({ pawl }) {
    await pawl.client.jobs.submit({ job_type: "remind", schedule_time: now, payload: "", concurrency_key: "k", rate: "1/1d" });
    return { concurrency_key: "k", rate: "1/1d" };
  },
};

for (const [name, block] of Object.entries(obstacles)) {
  test(`behind ${name}, a run is recorded as missed when it expires`, async () => {
    for (const schedule of [nine, { cron: "0 9 * * *", timezone }]) {
      await using reminders = await Reminders.start();
      await reminders.set(schedule, { expires, ...(await block(reminders)) });
      const { length } = reminders.attempts;
      await reminders.until("03-01 09:09");
      assert.doesNotMatch((await reminders.records()).join(), /missed/);
      await reminders.pawl.advance("61s");
      assert.deepEqual(await reminders.records(), ["03-01 09:00 missed (expired)"]);
      assert.equal(reminders.attempts.length, length);
      assert.match((await reminders.pawl.client.jobs.why(ID, { at: "2027-03-01T08:00:00Z" })).text, /expired before it could start/);
    }
  });
}

test("a job that is submitted too late never starts, but a trigger does", async () => {
  await using reminders = await Reminders.start();
  await reminders.set({ at: "2027-03-01T07:59:30", timezone }, { expires: "10s" });
  assert.deepEqual([await reminders.status(), reminders.attempts], ["missed", []]);
  await reminders.set({ cron: "0 9 * * *", timezone }, { expires: "10s" });
  await reminders.pawl.client.queues.pause("default");
  await reminders.pawl.client.jobs.trigger(ID);
  await reminders.pawl.advance("5m");
  await reminders.pawl.client.queues.resume("default");
  await reminders.pawl.advance("1s");
  assert.equal(reminders.attempts.length, 1);
});

test("a run fails once its next attempt would be too late, and its redrive doesn't expire", async () => {
  await using reminders = await Reminders.start();
  reminders.during = down;
  await reminders.set(nine, { expires, retry: { max_attempts: 10, backoff: "fixed", initial_delay: "4m", jitter: 0 } });
  await reminders.until("03-01 10:00");
  assert.deepEqual(
    reminders.attempts.map((text) => text.slice(6, 11)),
    ["09:00", "09:04", "09:08"],
  );
  assert.match((await reminders.records()).join(), /^03-01 09:00 failed \(503; it expired before its next attempt\)$/);
  reminders.during = () => undefined;
  await reminders.pawl.client.deadLetters.redrive(ID);
  await reminders.pawl.advance("1s");
  assert.equal(await reminders.status(), "completed");
});

test("a retry that is held back fails when it expires", async () => {
  await using reminders = await Reminders.start();
  reminders.during = down;
  await reminders.set(nine, { expires, retry: { initial_delay: "4m" } });
  await reminders.until("03-01 09:01");
  await reminders.pawl.client.queues.pause("default");
  await reminders.until("03-01 09:11");
  assert.match((await reminders.records()).join(), /^03-01 09:00 failed \(503; it expired before its next attempt\)$/);
});

test("expiry stops no attempt, and ends no workflow that has stored a step", async () => {
  const flow = defineWorkflow("flow", {
    async run(_: void, { step, sleep }) {
      await step("first", () => 1);
      await sleep("rest", "1h");
      return step("second", () => 2);
    },
  });
  const slow = defineJob("slow", { run: () => pawl.delay("30m") });
  await using pawl = await testPawl({ jobs: [flow, slow], now });
  await pawl.advance();
  for (const type of ["flow", "slow"]) await pawl.client.jobs.submit({ job_id: type, job_type: type, schedule_time: now, expires });
  await pawl.advance("2h");
  for (const id of ["flow", "slow"]) assert.equal((await pawl.client.jobs.get(id)).status, "completed");
});

test("a one-off job that was paused expires when it is resumed, and an alert can't expire", async () => {
  await using reminders = await Reminders.start();
  const { jobs } = reminders.pawl.client;
  await reminders.set(nine, { expires, paused: true });
  await reminders.until("03-01 10:00");
  await jobs.resume(ID);
  await reminders.pawl.advance("1s");
  assert.deepEqual([await reminders.status(), reminders.attempts], ["missed", []]);
  await assert.rejects(jobs.submit({ job_type: "remind", alert: { on: ["failed"] }, expires }), /messages don't expire/);
});

test("an alert reports an expired run, whether or not it was queued", async () => {
  for (const paused of [false, true]) {
    await using reminders = await Reminders.start();
    const { jobs, queues } = reminders.pawl.client;
    await jobs.submit({ job_id: "alert", job_type: "remind", payload: "alert", alert: { on: ["missed"] } });
    await reminders.set(nine, { expires, queue: "late", placement: { tags: ["gone"] } });
    if (paused) await queues.pause("late");
    await reminders.until("03-01 09:15");
    assert.deepEqual(reminders.attempts, ["03-01 09:10 for undefined alert"]);
  }
});

test("a group gets its summary although items expire, at once or while they wait", async () => {
  const send = defineJob("send", { expires: "1m", rate: "1/1d", concurrencyKey: "k", run: (_user: number) => "sent" });
  const report = defineJob("report", { run: (_payload: unknown, { upstream }) => upstream.map(({ status }) => status) });
  await using pawl = await testPawl({ jobs: [send, report] });
  const items = [jobItem(1, { at: new Date(pawl.now().getTime() - 120_000) }), 2, 3];
  const group = await pawl.enqueueMany(send, items, { key: "news", then: report });
  await pawl.advance("2m");
  assert.deepEqual(await group.summary.result(), ["missed", "completed", "missed"]);
});

test("a job that is added after its upstream job expired runs on completion, but not on success or failure", async () => {
  await using reminders = await Reminders.start();
  await reminders.set({ at: "2027-03-01T07:59:30", timezone }, { expires: "10s" });
  const { jobs } = reminders.pawl.client;
  const statuses = [];
  for (const on of ["completion", "success", "failure"] as const) {
    await jobs.submit({ job_id: on, job_type: "remind", payload: "", depends_on: [{ job_id: ID, on }] });
    await reminders.pawl.advance("1s");
    statuses.push((await jobs.get(on)).status);
  }
  assert.deepEqual(statuses, ["completed", "skipped", "skipped"]);
});
