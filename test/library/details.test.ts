// A job's details, and lists in the order of time, on a simulated clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  defineJob,
  defineWorkflow,
  type JobContext,
  type JobDetails,
  type JobReference,
  type JobSet,
  type JobSetEntry,
} from "../../src/library/index.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";

const now = "2027-03-01T00:00:00Z";
const minute = (count: number): Date => new Date(Date.parse(now) + count * 60_000);
let pawl: TestPawl;

const mail = defineJob("mail", {
  retry: { attempts: 1 },
  async run(text: string, { sleep, progress }: JobContext) {
    progress({ sent_at: 1 });
    if (text === "sleep") await sleep("nap", "1h");
    if (text === "slow") await pawl.delay("2m");
    if (text === "bad") throw new Error("bounced");
    return text.length;
  },
});

async function detailsOf(id: string | JobReference): Promise<JobDetails> {
  return (await pawl.status(id, { details: true })).details ?? assert.fail("no details");
}

async function assertDetails(id: string | JobReference, expected: Partial<Record<keyof JobDetails, unknown>>): Promise<void> {
  const details = await detailsOf(id);
  assert.deepEqual(Object.fromEntries(Object.keys(expected).map((name) => [name, details[name as keyof JobDetails]])), expected);
}

test("status() and list() give the same details in every state, and only when asked", async () => {
  await using _ = (pawl = await testPawl({ jobs: [mail], now }));
  await pawl.queue(":held").pause();
  const add = async (text: string, options = {}): Promise<string> => (await pawl.enqueue(mail, text, options)).id;
  const ids = {
    completed: await add("hi"),
    failed: await add("bad"),
    running: await add("slow"),
    sleeping: await add("sleep"),
    retrying: await add("bad", { retry: { attempts: 2, delay: "1h" } }),
    waiting: await add("hi", { queue: ":held" }),
    scheduled: await add("hi", { in: "1h" }),
    paused: await add("hi", { in: "1h" }),
    cancelled: await add("hi", { in: "1h" }),
  };
  await Promise.all([pawl.client.jobs.pause(ids.paused), pawl.cancel(ids.cancelled)]);
  await pawl.advance("1m");
  for (const status of Object.keys(ids) as (keyof typeof ids)[]) {
    const [plain] = await Array.fromAsync(pawl.jobs(mail).list({ status }));
    const details = await detailsOf(ids[status]);
    assert.deepEqual(await Array.fromAsync(pawl.jobs(mail).list({ status, details: true })), [{ ...plain, details }]);
    assert.deepEqual([details.status, details.payload, plain && "details" in plain], [status, plain?.payload, false]);
  }
  const times = { createdAt: minute(0), dueAt: minute(0), startedAt: minute(0), finishedAt: minute(0) };
  assert.deepEqual(await detailsOf(ids.completed), {
    status: "completed",
    payload: "hi",
    ...times,
    attempts: 1,
    outcome: "completed",
    result: 2,
  });
  await assertDetails(ids.running, { progress: { sent_at: 1 }, startedAt: minute(0), finishedAt: undefined, outcome: undefined });
  await assertDetails(ids.sleeping, { nextRunAt: minute(60), attempts: 1 });
  await assertDetails(ids.retrying, { error: "bounced", attempts: 1, outcome: undefined });
  await assertDetails(ids.scheduled, { dueAt: minute(60), nextRunAt: minute(60), attempts: 0 });
  await assertDetails(ids.failed, { deadLetter: { error: "bounced", failedAt: minute(0), superseded: false } });
  assert.match((await detailsOf(ids.waiting)).waitingFor ?? "", /paused/);
  await pawl.jobs(mail).setAside();
  await assertDetails(ids.failed, { status: "failed", payload: "bad", error: "bounced", deadLetter: undefined });
  assert.deepEqual(await Promise.all([ids.scheduled].map(pawl.status)), [{ done: false, status: "scheduled" }]);
  assert.deepEqual(await pawl.jobs(mail).counts({ completed: true }), {
    ...(await pawl.advance().then(pawl.jobs(mail).counts)),
    completed: 1,
  });
  await pawl.erase(ids.completed);
  await assertDetails(ids.completed, { payload: null, result: undefined, outcome: "completed", ...times });
  await pawl.advance("2m");
});

test("details never mix a job with another of its runs", async () => {
  await using _ = (pawl = await testPawl({ jobs: [mail], now }));
  const [again, late] = [await pawl.set(mail, "bad", { key: "a" }), await pawl.enqueue(mail, "slow")];
  const hourly = await pawl.set(mail, "hi", { key: "b", cron: "2 * * * *" });
  await pawl.advance("1m");
  await Promise.all([pawl.set(mail, "next week", { key: "a", in: "7d" }), pawl.cancel(late)]);
  const deadLetter = { error: "bounced", failedAt: minute(0), superseded: true };
  await assertDetails(again.id, {
    status: "scheduled",
    payload: "next week",
    attempts: 0,
    error: undefined,
    finishedAt: undefined,
    deadLetter,
  });
  await assertDetails(late.id, { status: "running", finishedAt: undefined });
  await pawl.advance("2m");
  await assertDetails(late.id, { status: "completed", outcome: "completed", result: 4, finishedAt: minute(2) });
  await assertDetails(hourly.id, { status: "scheduled", outcome: "completed", dueAt: minute(2), nextRunAt: minute(62) });
  await pawl.client.jobs.trigger(again.id);
  await pawl.advance();
  await assertDetails(again.id, { status: "scheduled", outcome: undefined });
});

test("a payload that was edited during a run isn't shown as that run's", async () => {
  await using _ = (pawl = await testPawl({ jobs: [mail], now }));
  const [during, before] = [await pawl.enqueue(mail, "slow"), await pawl.enqueue(mail, "slow", { in: "2m" })];
  await pawl.advance("1m");
  for (const { id } of [during, before]) await pawl.client.jobs.update(id, { payload: "edited" });
  await pawl.advance("1h");
  await assertDetails(during.id, { result: 4, payload: "edited", superseded: true });
  await assertDetails(before.id, { result: 6, payload: "edited", superseded: undefined });
});

test("a job shows the hook that it waits for, and the hook names its job", async () => {
  const charge = defineJob("charge", {
    retry: { attempts: 1 },
    run: (card: number) => Promise.reject(new Error(`${card} declined`)),
    onFailure: () => Promise.reject(new Error("database down")),
  });
  await using _ = (pawl = await testPawl({ jobs: [charge], now }));
  const { id } = await pawl.set(charge, 1, { key: "a" });
  await pawl.advance("5s");
  const { hook = assert.fail("no hook") } = await detailsOf(id);
  assert.deepEqual([hook.name, hook.status, hook.error], ["onFailure", "retrying", "database down"]);
  await pawl.jobs(charge).setAside();
  await pawl.set(charge, 2, { key: "a" });
  await pawl.advance();
  await assertDetails(id, { payload: 2, attempts: 0, hook });
  await assertDetails(hook.id, { parentId: id });
  assert.equal(await pawl.wake(hook.id), true);
});

test("a workflow names its oldest step in flight, and its finished child still names it", async () => {
  const order = defineWorkflow("order", {
    async run(_: number, { step, call }) {
      await call("tell", mail, "hi");
      await Promise.all([step("render", () => pawl.delay("2m")), step("upload", () => pawl.delay("4m"))]);
    },
  });
  await using _ = (pawl = await testPawl({ jobs: [mail, order], now }));
  const { id } = await pawl.enqueue(order, 1);
  await pawl.advance("900ms");
  await assertDetails(id, { status: "running", currentStep: undefined });
  await pawl.advance("1m");
  await assertDetails(id, { currentStep: { name: "render", startedAt: minute(0) } });
  assert.match(JSON.stringify(await pawl.client.jobs.why(id)), /has been in step \\"render\\" since/);
  await pawl.advance("2m");
  assert.equal((await pawl.runs(order))[0]?.current_step?.name, "upload");
  await pawl.advance("2m");
  await assertDetails(id, { status: "completed", currentStep: undefined });
  const [child] = await Array.fromAsync(pawl.jobs(mail).list({ status: "completed", details: true }));
  assert.equal(child?.details?.parentId, id);
});

test("pages come in order, and neither skip nor repeat while jobs are added", async () => {
  await using _ = (pawl = await testPawl({ jobs: [mail], now }));
  for (const key of "cadbe") {
    await pawl.enqueue(mail, "hi", { key: `done-${key}` });
    await pawl.enqueue(mail, "bad", { key: `dead-${key}` });
    await pawl.enqueue(mail, "hi", { key: `later-${key}`, in: "1d" });
    await pawl.advance();
  }
  const paged = async (filter: Parameters<JobSet["list"]>[0], between?: () => Promise<unknown>): Promise<string> => {
    for (let keys = "", after: string | undefined; ; await between?.()) {
      const page = await Array.fromAsync(pawl.jobs(mail).list({ ...filter, limit: 2, after }));
      keys += page.map(({ key }) => key?.at(-1) ?? "?").join("");
      after = page[1]?.cursor;
      if (after === undefined) return keys;
    }
  };
  for (const status of ["completed", "failed", "scheduled"] as const) assert.equal(await paged({ status, order: "oldest" }), "cadbe");
  assert.equal(await paged({ order: "newest" }), "ebdacebdac");
  assert.equal(await paged({ status: "completed", order: "newest" }, async () => (await pawl.enqueue(mail, "new")).result()), "ebdac");
  for (const wrong of [{ order: "new" }, { limit: 0 }, { details: 1 }, { after: "s:0/0/" }, { after: "x", order: "newest" }])
    assert.throws(() => pawl.jobs().list(wrong as never), { code: "invalid", field: Object.keys(wrong)[0] });
  await assert.rejects(Array.fromAsync(pawl.jobs().list({ order: "newest", after: "t:x" })), { code: "invalid" });
});

test("a run that outlasts a `set` keeps its own payload, and is marked", async () => {
  await using _ = (pawl = await testPawl({ jobs: [mail], now }));
  const { id } = await pawl.set(mail, "slow", { key: "a" });
  await pawl.advance("1m");
  const next = await pawl.set(mail, "next week", { key: "a", in: "7d" });
  await assertDetails(id, { status: "running", payload: "slow", superseded: true });
  await assertDetails(next, { status: "scheduled", payload: "next week", progress: undefined, superseded: undefined });
  const [entry] = await Array.fromAsync(pawl.jobs(mail).list({ details: true }));
  assert.deepEqual([entry?.payload, entry?.details?.payload], ["next week", "slow"]);
  await pawl.advance("2m");
});

test("a deleted job that still runs is listed apart from a new job with its id", async () => {
  await using _ = (pawl = await testPawl({ jobs: [mail], now }));
  const { id } = await pawl.enqueue(mail, "slow", { key: "a" });
  await pawl.advance("1m");
  await pawl.client.jobs.cancel(id);
  for (const key of "ba") await pawl.enqueue(mail, key, { key, in: "1d" });
  for (const more of [{}, { order: "newest" }, { id }] as const) {
    const [old] = await Array.fromAsync(pawl.jobs(mail).list({ status: "running", details: true, ...more }));
    assert.deepEqual([old?.payload, old?.details?.payload, old?.details?.status], ["slow", "slow", "running"]);
  }
  let after: string | null = null;
  for (const payload of ["slow", "b", "a", undefined]) {
    const page: JobSetEntry[] = await Array.fromAsync(pawl.jobs(mail).list({ order: "oldest", limit: 1, after }));
    assert.equal(page[0]?.payload, payload);
    after = page[0]?.cursor ?? null;
  }
  for (const sort of ["name", "-name", "next_run"] as const) {
    const jobs = await Array.fromAsync(pawl.client.jobs.list({ sort, counted_as: "running,scheduled", payload: true, limit: 1 }));
    assert.deepEqual(jobs.map(({ payload }) => String(payload)).sort(), ["a", "b", "slow"], sort);
  }
  await pawl.advance("2m");
});

test("the details of a `set` are those of its own run", async () => {
  await using _ = (pawl = await testPawl({ jobs: [mail], now }));
  const first = await pawl.set(mail, "bad", { key: "a" });
  await pawl.advance("1m");
  assert.deepEqual(await detailsOf(first), await detailsOf(first.id));
  const second = await pawl.set(mail, "ok", { key: "a" });
  await pawl.advance("1m");
  await assertDetails(first, { status: "failed", error: "bounced", finishedAt: minute(0), payload: undefined, superseded: true });
  await assertDetails(second, { status: "completed", payload: "ok", result: 2, superseded: undefined });
  const cancelled = await pawl.set(mail, "old", { key: "b", in: "1d" });
  await pawl.cancel(cancelled);
  await pawl.set(mail, "new", { key: "b", in: "1d" });
  await assertDetails(cancelled, { status: (await pawl.status(cancelled)).status, payload: undefined, superseded: true });
});

test("status() checks `details` as list() does, and still serves as a callback", async () => {
  await using _ = (pawl = await testPawl({ jobs: [mail], now }));
  const { id } = await pawl.enqueue(mail, "hi", { in: "1d" });
  await assert.rejects(pawl.status(id, { details: 1 } as never), { code: "invalid", field: "details" });
  const callback: (value: string, key: unknown) => Promise<unknown> = pawl.status;
  assert.deepEqual(await callback(id, id), { done: false, status: "scheduled" });
});

test("an order names the child that it waits for, and keeps its attempts after a final cancellation", async () => {
  const order = defineWorkflow("order", { run: (text: string, { call }) => call("mail", mail, text) });
  await using _ = (pawl = await testPawl({ jobs: [mail, order], now }));
  const [waiting, failed] = [await pawl.enqueue(order, "sleep"), await pawl.enqueue(order, "bad", { key: "a" })];
  await pawl.advance("1m");
  await assertDetails(waiting.id, { waitingFor: "waits for its child mail" });
  const { attempts } = await detailsOf(failed.id);
  assert.ok(attempts);
  await pawl.cancel(order, "a", { final: true });
  await pawl.advance("1m");
  await assertDetails(failed.id, { status: "cancelled", attempts });
});

test("details have a workflow's first start, and the output has a dead letter's stack", async () => {
  const flow = defineWorkflow("flow", {
    retry: { attempts: 1 },
    async run(_: void, { sleep }) {
      await sleep("nap", "1h");
      throw new RangeError("no address");
    },
  });
  await using _ = (pawl = await testPawl({ jobs: [flow], now }));
  const { id } = await pawl.enqueue(flow, undefined, { in: "1m" });
  assert.equal((await pawl.status(id, { output: true })).output, "");
  await pawl.advance("2m");
  await assertDetails(id, { firstStartedAt: minute(1), startedAt: undefined });
  await pawl.advance("1h");
  await assertDetails(id, { firstStartedAt: minute(1), startedAt: minute(61) });
  assert.match(String((await pawl.status(id, { output: true })).output), /RangeError: no address\n +at .*details\.test\.ts/);
  await pawl.jobs(flow).setAside();
  await assertDetails(id, { firstStartedAt: minute(1) });
});
