// `pawl.jobs`, on a simulated clock.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { defineJob, type JobContext, type JobSet, type JobSetCounts } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";

const none: JobSetCounts = { scheduled: 0, waiting: 0, running: 0, retrying: 0, sleeping: 0, paused: 0, failed: 0 };
const changed = (count: number): object => ({ changed: count, refused: 0, refusals: [] });

/** One `scan` job for each status, with that status as its payload. `other` has the same in another namespace. */
async function start(t: TestContext) {
  const broken = new Set(["retrying", "failed", "with steps"]);
  const done: string[] = [];
  const scan = defineJob("scan", {
    retry: { attempts: 2, delay: "1h" },
    async run(album: string, { sleep, step, signal }: JobContext) {
      if (album === "sleeping") await sleep("nap", "1d");
      if (album === "running") await pawl.delay("30m", { signal });
      if (album === "with steps") await step("open", () => 1);
      if (broken.has(album)) throw new Error(`${album} is broken`);
      done.push(album);
    },
  });
  const mail = defineJob("mail", { run: () => undefined });
  const pawl = await testPawl({ jobs: [scan, mail], namespace: "photos", now: "2027-03-01T00:00:00Z" });
  t.after(() => pawl.close());
  await pawl.client.queues.set("held", { weight: 1 });
  await pawl.client.queues.pause("held");
  const add = (album: string, options = {}): Promise<{ id: string }> => pawl.enqueue(scan, album, { key: `${album}@ü:_`, ...options });
  for (const album of ["running", "retrying", "sleeping", "completed"]) await add(album);
  await add("scheduled", { in: "1d", labels: { user: "ann", plan: "free" } });
  await add("waiting", { queue: "held", labels: { user: "ann" } });
  await add("failed", { retry: { attempts: 1 } });
  await pawl.client.jobs.pause((await add("paused", { in: "1d" })).id);
  await pawl.enqueue(mail, undefined, { in: "1d" });
  for (const [payload, time] of [
    ["failed", "2027-03-01T00:00:00Z"],
    ["scheduled", "2027-03-02T00:00:00Z"],
  ] as const) {
    await pawl.client.jobs.submit({ job_type: "scan", namespace: "bank", payload, schedule_time: time, retry: { max_attempts: 1 } });
  }
  await pawl.advance();
  const theirs = async (): Promise<unknown> => (await pawl.client.jobs.types({ namespace: "bank" }))[0];
  return { pawl, scan, add, broken, done, theirs, jobs: pawl.jobs(scan) };
}

async function listed(jobs: JobSet, filter?: Parameters<JobSet["list"]>[0]): Promise<string[]> {
  const found: string[] = [];
  for await (const { status, payload } of jobs.list(filter)) found.push(status === payload ? status : `${status} ${String(payload)}`);
  return found.sort();
}

test("counts and lists agree, and cover only the type and the namespace", async (t) => {
  const { pawl, jobs } = await start(t);
  const statuses = Object.keys(none) as (keyof JobSetCounts)[];
  assert.deepEqual(await jobs.counts(), Object.fromEntries(statuses.map((status) => [status, 1])));
  assert.equal((await pawl.jobs().counts()).scheduled, 2);
  assert.deepEqual(await pawl.jobs(defineJob("unused")).counts(), none);
  assert.deepEqual(await listed(jobs), statuses.toSorted());
  for (const status of [...statuses, "completed" as const]) assert.deepEqual(await listed(jobs, { status }), [status]);
  assert.deepEqual(await listed(jobs, { labels: { user: "ann" } }), ["scheduled", "waiting"]);
  assert.deepEqual(await listed(jobs, { labels: { user: "ann", plan: "free" } }), ["scheduled"]);
  assert.deepEqual(await listed(jobs, { status: "failed", error: "timeout" }), []);
  for (const status of ["failed", "retrying"] as const) {
    for await (const { id, ...job } of jobs.list({ status })) {
      assert.deepEqual(job, { type: "scan", key: `${status}@ü:_`, status, payload: status, error: `${status} is broken`, labels: {} });
      assert.equal((await pawl.status(id)).done, status === "failed");
    }
  }
  for await (const { type, key } of pawl.jobs().list({ status: "scheduled" })) assert.equal(key === undefined, type === "mail");
});

test("bulk calls change what their filter selects, and say how many", async (t) => {
  const { pawl, jobs, add, broken, done, theirs } = await start(t);
  const before = await theirs();
  await add("with steps", { retry: { attempts: 1 } });
  await pawl.advance();
  broken.clear();
  assert.deepEqual([await jobs.wake(), await jobs.wake()], [changed(1), changed(0)]);
  assert.deepEqual(await jobs.redrive({ error: "timeout" }), changed(0));
  assert.deepEqual(await jobs.setAside({ error: "STEPS", reason: "known" }), changed(1));
  assert.deepEqual(await jobs.redrive(), changed(1));
  assert.deepEqual(await jobs.cancel({ status: "waiting" }), changed(1));
  assert.deepEqual(await jobs.wake({ status: "scheduled", labels: { user: "bob" } }), changed(0));
  assert.deepEqual(await jobs.wake({ status: "sleeping" }), changed(1));
  assert.deepEqual(done, ["completed"], "no handler runs until the clock is advanced");
  await pawl.client.queues.resume("held");
  await pawl.advance();
  assert.deepEqual(done.sort(), ["completed", "failed", "retrying", "sleeping"]);
  assert.deepEqual(await jobs.cancel(), { ...changed(2), leftRunning: 1 });
  assert.deepEqual(await jobs.counts(), { ...none, running: 1 });
  assert.deepEqual([await pawl.jobs().cancel(), await theirs()], [changed(1), before]);
});

test("cancel() leaves the namespace's alerts alone, also while one retries its message", async (t) => {
  const { pawl, add } = await start(t);
  const alert = { job_type: "scan", namespace: "photos", payload: "retrying", alert: { on: ["failed" as const] } };
  await pawl.client.jobs.submit({ ...alert, job_id: "pager", retry: { max_attempts: 2, initial_delay: "PT1H" } });
  await add("with steps", { retry: { attempts: 1 } });
  await pawl.advance("10m");
  assert.equal((await pawl.jobs().counts()).retrying, 2);
  assert.deepEqual(
    [await pawl.jobs().cancel({ status: "retrying" }), await pawl.jobs().cancel()],
    [changed(1), { ...changed(5), leftRunning: 1 }],
  );
  assert.notEqual((await pawl.client.jobs.get("pager")).status, "cancelled");
});

test("a cancelled job's attempt is counted and listed until a later cancel stops it", async (t) => {
  const { pawl, jobs, add, done } = await start(t);
  const labels = { user: "bob" };
  await add("running", { key: "bob", labels });
  await pawl.advance();
  assert.deepEqual(await jobs.cancel({ status: "running" }), { ...changed(0), leftRunning: 2 });
  assert.deepEqual(
    [await jobs.cancel({ labels }), await listed(jobs, { status: "cancelled", labels })],
    [changed(0), ["cancelled running"]],
  );
  assert.deepEqual([(await jobs.counts()).running, await listed(jobs, { status: "running" })], [2, ["running", "running"]]);
  assert.deepEqual(await listed(jobs, { labels }), ["running"]);
  assert.deepEqual([await jobs.cancel({ labels, running: true }), await jobs.cancel({ labels, running: true })], [changed(1), changed(0)]);
  assert.deepEqual(await jobs.cancel({ status: "running", running: true }), changed(1));
  await pawl.advance("31m");
  assert.deepEqual([(await jobs.counts()).running, done], [0, ["completed"]]);
});

test("a cancel by status ends no schedule, but takes a one-off job's dependent", async (t) => {
  const { pawl, jobs, done } = await start(t);
  const job = { job_type: "scan", namespace: "photos", queue: "held" };
  await pawl.client.jobs.submit({ ...job, job_id: "often", payload: "often", schedule: { cron: "*/5 * * * *" } });
  await pawl.client.jobs.submit({ ...job, job_id: "then", payload: "then", depends_on: [{ job_id: "often" }] });
  await pawl.client.jobs.submit({ ...job, job_id: "first", schedule_time: "2027-04-01T00:00:00Z" });
  await pawl.client.jobs.submit({ ...job, job_id: "second", depends_on: [{ job_id: "first" }] });
  await pawl.advance("6m");
  assert.deepEqual([await jobs.cancel({ status: "waiting" }), await jobs.cancel({ status: "scheduled" })], [changed(1), changed(3)]);
  await pawl.client.queues.resume("held");
  await pawl.advance("5m");
  assert.ok(done.includes("often") && done.includes("then"));
});

test("lists and changes go beyond one page", async (t) => {
  const { pawl, scan, jobs, add, broken } = await start(t);
  await pawl.enqueueMany(scan, Array<string>(130).fill("failed"), { retry: { attempts: 1 }, queue: "held" });
  assert.equal((await listed(jobs, { status: "waiting" })).length, 131);
  await pawl.client.queues.resume("held");
  await pawl.advance();
  assert.equal((await listed(jobs, { status: "failed" })).length, 131);
  await add("with steps", { retry: { attempts: 1 } });
  await pawl.advance();
  assert.deepEqual(await jobs.setAside({ error: "steps" }), changed(1));
  broken.clear();
  assert.deepEqual([await jobs.redrive(), await jobs.cancel({ status: "sleeping" })], [changed(131), changed(1)]);
  await pawl.advance();
  assert.deepEqual(await jobs.cancel({ status: "running", running: true }), changed(1));
  await pawl.advance();
  assert.deepEqual(await jobs.counts(), { ...none, scheduled: 1, retrying: 1, paused: 1 });
});

test("a filter that is wrong or undefined is refused, and doesn't select everything", async (t) => {
  const { pawl, jobs } = await start(t);
  const filters = [
    { status: undefined },
    { status: "failed" },
    { labels: { user: undefined } },
    { label: "a" },
    { running: "yes" },
    "waiting",
  ];
  for (const filter of filters) await assert.rejects(jobs.cancel(filter as never), { code: "invalid" });
  await assert.rejects(jobs.setAside({ error: "" }), { code: "invalid" });
  assert.throws(() => jobs.list({ error: "broken" }), { code: "invalid" });
  assert.throws(() => pawl.jobs(undefined as never), { code: "invalid" });
  assert.equal((await listed(jobs)).length, 7);
});

test("an id selects one job, and only if the set has it", async (t) => {
  const { pawl, scan, jobs, add } = await start(t);
  const once = { retry: { attempts: 1 } };
  const [{ id }, longer] = [await add("failed", { ...once, key: 1 }), await add("with steps", { ...once, key: 10 })];
  await pawl.advance();
  for (const status of Object.keys(none)) assert.deepEqual(await listed(jobs, { id: await pawl.idOf(scan, `${status}@ü:_`) }), [status]);
  assert.deepEqual([await listed(jobs, { id }), await listed(jobs, { id: "missing" })], [["failed"], []]);
  assert.deepEqual(await pawl.jobs(defineJob("mail")).redrive({ id }), changed(0));
  assert.deepEqual(await jobs.setAside({ id, labels: { user: "bob" } }), changed(0));
  assert.deepEqual([await jobs.redrive({ id }), await jobs.setAside({ id })], [changed(1), changed(0)]);
  assert.deepEqual(await jobs.redrive({ id: longer.id, steps: "resume" }), changed(1));
  await pawl.advance();
  assert.deepEqual([await jobs.setAside({ id, reason: "a & b" }), (await jobs.counts()).failed], [changed(1), 2]);
  await assert.rejects(jobs.redrive({ id: undefined as never }), { code: "invalid" });
});
