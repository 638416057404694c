// Children (H41): their outcomes and deadlines, and what becomes of them when their parent ends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { JobFailed, defineJob, defineWorkflow, type JobDefinition } from "../../src/library/index.ts";
import { limits } from "../../src/limits.ts";
import { testPawl } from "../../src/testing/index.ts";
import { WorkflowPlay, down, now, type Program } from "./workflow-play.ts";

const { finish, start } = WorkflowPlay;
const once = { retry: { attempts: 1 } };
const echo = defineJob("echo", { ...once, run: (text: string) => (text === "down" ? down() : text) });
const sleeper = defineWorkflow("sleeper", { run: (time: string, { sleep }) => sleep("rest", time).then(() => time) });
/** Calls itself until `levels` is 0, and then sleeps for a day. */
const nested: JobDefinition<number> = defineWorkflow("nested", {
  run: (levels: number, { call, sleep }): Promise<unknown> => (levels === 0 ? sleep("rest", "1d") : call("down", nested, levels - 1)),
});
const others = [echo, sleeper, nested];

async function statuses({ pawl }: WorkflowPlay, job: JobDefinition): Promise<string> {
  return (await pawl.runs(job)).map(({ status }) => status).join(" ");
}

test("a hundred parents finish on one slot, although their namespace has room for only a few runs and jobs", async () => {
  const parent = defineWorkflow("parent", {
    concurrencyKey: "one",
    run: async (at: number, { call }) =>
      (await call("first", sleeper, "1s", { concurrencyKey: "one" })) + (await call("then", echo, `${at}`)),
  });
  await using pawl = await testPawl({ jobs: [], now });
  await pawl.client.namespaces.set("default", { jobs_max: 100, step_runs: 30 });
  const { items } = await pawl.enqueueMany(parent, [...Array(100).keys()]);
  const stop = new AbortController();
  const working = pawl.work([parent, ...others], { concurrency: 1, signal: stop.signal });
  await pawl.advance("1m");
  assert.deepEqual(
    await Promise.all(items.map((item) => item.result())),
    items.map((_, at) => `1s${at}`),
  );
  stop.abort();
  await working;
});

test("a child gets its parent's labels, unless it sets them itself", async () => {
  const labelled = defineJob("labelled", { run: (_: number, { labels }) => labels });
  const parent = defineWorkflow("parent", { run: (_: number, { call }) => call("a", labelled, 0, { labels: { tier: "own" } }) });
  await using pawl = await testPawl({ jobs: [parent, labelled], now });
  const job = await pawl.enqueue(parent, 0, { labels: { user: "ann", tier: "parent's" } });
  await pawl.advance("1s");
  assert.deepEqual(await job.result(), { user: "ann", tier: "own" });
});

test("a call fails if the child has no room for its parent's labels", async () => {
  const parent = defineWorkflow("parent", { run: (name: string, { call }) => call("a", echo, "done", { labels: { [name]: "own" } }) });
  await using pawl = await testPawl({ jobs: [parent, echo], now });
  const labels = Object.fromEntries(Array.from({ length: limits.labelsMax }, (_, at) => [`label${at}`, "x"]));
  const [fits, overflows] = [await pawl.enqueue(parent, "label0", { labels }), await pawl.enqueue(parent, "extra", { labels })];
  await pawl.advance("1s");
  assert.equal(await fits.result(), "done");
  await assert.rejects(overflows.result(), /a child can have 32 labels, including its parent's/);
});

test("a child that doesn't complete throws JobFailed, and a deadline cancels it", async () => {
  await using play = await start(
    async ({ call }, { note }) => {
      const calls = [call("a", echo, "down"), call("b", sleeper, "2h", { deadline: "1h" }), call("c", sleeper, "1m", { deadline: "1h" })];
      const ends = await Promise.all(calls.map((each) => each.catch((error: JobFailed) => [error instanceof JobFailed, error.status])));
      note(ends.join(" "));
      await calls[0];
    },
    { others },
  );
  const waiting = await play.run();
  const childId = `${waiting.execution_id}:b`;
  assert.deepEqual([waiting.waits?.[0]?.job_id, waiting.steps?.[0]?.kind], [childId, "failure"]);
  assert.match((await play.pawl.client.jobs.why(play.id)).text, /waiting for its child b, whose deadline is 01:00/);
  await play.pawl.advance("1d");
  assert.deepEqual([play.notes, await statuses(play, sleeper)], [["3600 true,failed true,cancelled 1m"], "cancelled completed"]);
  const { error, failed_step: failed } = await play.run();
  assert.deepEqual([error, failed?.name], ["503", "a"]);
});

test("a call that can't work fails the run, and no catch sees it", async () => {
  const large = defineJob("large", { run: () => "x".repeat(300_000) });
  const cases: [Program, RegExp][] = [
    [({ call }) => call("a", large), /result was omitted.*262144.*result: false/],
    [({ call }) => call("a", echo, "", { key: 1 } as object), /key: unknown option/],
    [({ call }) => call("a", echo, "", { priority: -1e9 }), /priority/],
    [({ call }) => call("a", { type: "shell", options: {} }, { command: "true" }), /a type of your own/],
  ];
  for (const [program, expected] of cases) {
    const { notes, run } = await finish((ctx, play) => Promise.resolve(program(ctx, play)).catch(play.note), {
      others: [...others, large],
    });
    assert.deepEqual([notes, run.status], [[], "failed"]);
    assert.match(run.error ?? "", expected);
  }
  assert.equal((await finish(({ call }) => call("ä b", large, undefined, { result: false }), { others: [large] })).run.status, "completed");
  assert.equal((await finish(({ call }) => call("a", nested, limits.childDepthMax - 1), { others })).run.status, "completed");
  assert.match((await finish(({ call }) => call("a", nested, limits.childDepthMax), { others })).run.error ?? "", /16 levels deep/);
});

test("a parent that completes cancels its descendants, in more than one entry", async () => {
  const count = limits.childrenPerEntryMax + 1;
  await using play = await start(
    ({ call, sleep }) => {
      const many = Array.from({ length: count }, (_, at) => call(`c${at}`, { type: "unserved", options: {} }));
      return Promise.race([sleep("limit", "1m"), call("deep", nested, 2), ...many]);
    },
    { others },
  );
  await play.pawl.advance("1m");
  assert.deepEqual([(await play.run()).status, await statuses(play, nested)], ["completed", "cancelled cancelled cancelled"]);
  assert.equal(await statuses(play, { type: "unserved", options: {} }), Array(count).fill("cancelled").join(" "));
});

test("a parent that completes also cancels what its failed child has left running", async () => {
  const middle = defineWorkflow("middle", {
    run: (_: void, { call }) => Promise.all([call("left", sleeper, "1d"), call("bad", echo, "down")]),
  });
  await using play = await start(({ call }) => call("middle", middle).catch(() => "caught"), { others: [...others, middle] });
  await play.pawl.advance("1m");
  assert.deepEqual([(await play.run()).status, await statuses(play, sleeper)], ["completed", "cancelled"]);
});

test("onCancel waits for all descendants, and gets the results of the children that completed meanwhile", async () => {
  const stubborn = defineJob("stubborn", {
    run: (time: string): Promise<string> => play.pawl.delay(time).then(() => (play.note(time), time)),
  });
  const middle = defineWorkflow("middle", { run: (_: void, { call }) => call("slow", stubborn, "20s") });
  await using play: WorkflowPlay = await WorkflowPlay.enqueue(
    async ({ call }) => [await call("first", echo, "done"), await Promise.all([call("ship", stubborn, "10s"), call("middle", middle)])],
    { others: [echo, stubborn, middle], onCancel: (_, { steps }) => play.note(JSON.stringify(steps)) },
  );
  await play.pawl.advance();
  await play.pawl.cancel(play.id);
  await play.pawl.advance("1m");
  assert.deepEqual(play.notes, ["10 10s", "20 20s", '20 {"first":"done","ship":"10s"}']);
});

test("a failed parent's children report to its dead letter, until that is dropped", async () => {
  for (const sequel of ["resume", "fresh", "aside"] as const) {
    let isDown = true;
    await using play = await start(
      ({ call, step }) => Promise.all([call("a", sleeper, "1m"), call("b", sleeper, "1d"), step("mail", () => isDown && down())]),
      { retry: { attempts: 2 }, others },
    );
    const { deadLetters } = play.pawl.client;
    await play.pawl.advance("1h");
    isDown = false;
    await (sequel === "aside" ? deadLetters.putAside(play.id) : deadLetters.redrive(play.id, { steps: sequel }));
    await play.pawl.advance("2d");
    const expected = { resume: "completed completed", fresh: "completed cancelled completed completed", aside: "completed cancelled" };
    assert.equal(await statuses(play, sleeper), expected[sequel]);
    assert.equal((await play.run()).status, sequel === "aside" ? "failed" : "completed");
  }
});

test("retrying a call resumes its child or takes its newer result, and a child whose parent went on needs force", async () => {
  for (const sequel of ["parent", "child first", "caught"]) {
    const calls: string[] = [];
    let isDown = true;
    const child = defineWorkflow("child", {
      ...once,
      run: (_: void, { step }) =>
        step("pack", () => calls.push("pack")).then(() => step("ship", () => (isDown ? down() : calls.push("ship")))),
    });
    await using play = await start(
      ({ call, sleep }) => call("it", child).catch((error: unknown) => (sequel === "caught" ? sleep("rest", "1h") : Promise.reject(error))),
      { others: [child] },
    );
    const { deadLetters } = play.pawl.client;
    const childId = `${(await play.run()).execution_id}:it`;
    isDown = false;
    if (sequel === "caught") await assert.rejects(deadLetters.redrive(childId, { steps: "resume" }), /its parent no longer waits for it/);
    if (sequel !== "parent") await deadLetters.redrive(childId, { steps: "resume", force: sequel === "caught" });
    await play.pawl.advance();
    if (sequel !== "caught") await deadLetters.redrive(play.id, { steps: "resume" });
    await play.pawl.advance("1h");
    assert.deepEqual([calls, (await play.pawl.result(play.id)) ?? "nothing"], [["pack", "ship"], sequel === "caught" ? "nothing" : 2]);
  }
});

test("one resume continues all the children of a fan-out that have failed", async () => {
  let isDown = true;
  const flaky = defineJob("flaky", { ...once, run: (at: number) => (isDown ? down() : at) });
  await using play = await start(({ call }) => Promise.all([1, 2, 3].map((at) => call(`c${at}`, flaky, at))), { others: [flaky] });
  isDown = false;
  await play.pawl.client.deadLetters.redrive(play.id, { steps: "resume" });
  assert.deepEqual(await play.pawl.result(play.id), [1, 2, 3]);
});

test("a failed parent can't be erased while its child runs", async () => {
  await using play = await start(({ call }) => Promise.all([call("slow", sleeper, "1h"), call("bad", echo, "down")]), { others });
  await assert.rejects(play.pawl.client.erasures.start({ job_id: play.id }), /has unfinished children/);
  await play.pawl.advance("2h");
  assert.equal(await statuses(play, sleeper), "completed");
  await play.pawl.cancel(play.id, { final: true });
  assert.equal((await play.pawl.client.erasures.start({ job_id: play.id })).erased.length, 3);
});

test("a resumed parent starts a cancelled child over only if it is told to", async () => {
  let charges = 0;
  const child = defineWorkflow("child", {
    run: (_: void, { step, sleep }) => step("charge", () => ++charges).then(() => sleep("rest", "2h")),
  });
  await using play = await start(({ call }) => call("it", child, undefined, { deadline: "1h" }), { others: [child] });
  await play.pawl.advance("1d");
  assert.match((await play.run()).error ?? "", /^the child \S+:it ended as cancelled: /);
  await assert.rejects(play.pawl.client.deadLetters.redrive(play.id), { reason: "needs_retry" });
  await play.pawl.client.deadLetters.redrive(play.id, { retry: ["it"] });
  await play.pawl.advance();
  assert.equal(charges, 2);
});
