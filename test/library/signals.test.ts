// Signals (H40): early and late ones, their limits, and what becomes of those that nobody reads.

import assert from "node:assert/strict";
import { test } from "node:test";
import { GiveUp, defineJob, defineWorkflow } from "../../src/library/index.ts";
import { limits } from "../../src/limits.ts";
import { testPawl } from "../../src/testing/index.ts";
import { WorkflowPlay, down, now, type Program } from "./workflow-play.ts";

const { enqueue, finish, start } = WorkflowPlay;

/** Notes each signal on "a" or "b", until an hour passes without one. */
const listener: Program = async ({ waitFor, step }, { note }) => {
  for (let round = 0; ; round++) {
    const signal = await waitFor(`wait${round}`, { on: ["a", "b"], timeout: "1h" });
    await step(`note${round}`, () => note(JSON.stringify(signal)));
    if (signal === undefined) return;
  }
};

test("signals are read once, oldest first, however early they came, and the run names those that it never read", async () => {
  await using play = await enqueue(listener);
  const { pawl, job, id } = play;
  await Promise.all([pawl.signal(job, "k", "b", 1), pawl.signal(id, "other"), pawl.signal({ id }, "a", { at: new Date(0) }, { id: 7 })]);
  await pawl.advance("1m");
  const waiting = await play.run();
  assert.deepEqual([waiting.waits?.[0]?.topics, waiting.unread_signals?.[0]?.topic], [["a", "b"], "other"]);
  assert.match((await pawl.client.jobs.why(id)).text, /^It is waiting for the signal a or b until 01:00/);
  await pawl.signal(id, "a", "again", { id: 7 });
  await pawl.signal({ executionId: waiting.execution_id as string }, "a");
  await pawl.advance("1d");
  const early = ['0 {"topic":"b","value":1}', '0 {"topic":"a","value":{"at":"1970-01-01T00:00:00.000Z"}}'];
  assert.deepEqual(play.notes, [...early, '60 {"topic":"a"}', "3660 undefined"]);
  const { status, warning, steps = [] } = await play.run();
  assert.deepEqual([status, warning], ["completed", "1 signal was never read: other"]);
  assert.deepEqual(
    steps.flatMap(({ wait, kind }) => (wait === "signal" ? kind : [])),
    ["step", "step", "step", "sleep"],
  );
  await assert.rejects(pawl.signal(id, "a"), { code: "conflict" });
  await assert.rejects(pawl.signal(job, "nobody", "a"), { code: "not_found" });
});

test("the cluster's clock decides between a signal and its timeout, even while nothing can run", async () => {
  const twice: Program = async ({ waitFor }) => {
    const deadline = new Date(Date.parse(now) + 3_600_000);
    const own = [await waitFor("first", { on: "a", timeout: "1h" }), await waitFor("second", { on: "a", timeout: deadline })];
    return [...own, await waitFor("third", { on: "a", timeout: 0 })].map((signal) => signal?.value ?? "none");
  };
  for (const [delay, expected] of [
    ["59m", [1, "none", 2]],
    ["60m", ["none", "none", 1]],
  ] as const) {
    await using play = await start(twice);
    const { pawl, id } = play;
    await pawl.client.queues.pause("default");
    await pawl.advance(delay);
    await pawl.signal(id, "a", 1);
    await pawl.advance("1h");
    await pawl.signal(id, "a", 2);
    await pawl.client.queues.resume("default");
    assert.deepEqual(await pawl.result(id), expected);
  }
});

test("a signal reaches an attempt that is busy with a step, and its race has one winner", async () => {
  await using play = await start(async ({ step, sleep, waitFor }, { note, pawl }) => {
    const stop = waitFor("stop", { timeout: "1d" }).then(() => "stopped");
    note(await Promise.race([step("export", () => pawl.delay("1m")).then(() => "done"), stop]));
    await sleep("rest", "1h");
  });
  await play.pawl.advance("10s");
  await play.pawl.signal(play.id, "stop");
  await play.pawl.advance("1d");
  assert.deepEqual(play.notes, ["10 stopped", "3610 stopped"]);
});

test("waking never ends a deadline unless it is named", async () => {
  await using play = await start(({ waitFor }) => waitFor("approved", { timeout: "3d" }).then((signal) => signal ?? "timed out"));
  const { executions } = play.pawl.client;
  const runId = (await play.run()).execution_id as string;
  assert.equal(await play.pawl.wake(play.id), false);
  await assert.rejects(executions.wake(runId), /name the wait that should end: approved/);
  await executions.wake(runId, { wait: "approved" });
  assert.equal(await play.pawl.result(play.id), "timed out");
});

test("a wait that breaks a rule fails the run", async () => {
  const cases: [Program, RegExp][] = [
    [({ waitFor }) => waitFor("a", {} as { timeout: 1 }), /expected a timeout/],
    [({ waitFor }) => waitFor("a", { timeout: "400d" }), /within a year/],
    [({ waitFor }) => waitFor("a", { on: [], timeout: 1 }), /1 to 16 topics/],
    [({ waitFor }) => Promise.all(["a", "b"].map((name) => waitFor(name, { on: "a", timeout: "1h" }))), /waitFor's own timeout/],
  ];
  for (const [program, expected] of cases) assert.match((await finish(program)).run.error ?? "", expected);
});

test("an oversized signal is too large even if its job is missing or has finished", async () => {
  await using play = await start(async () => undefined);
  const value = "x".repeat(limits.largeValueMaxBytes);
  for (const id of ["nobody", play.id]) await assert.rejects(play.pawl.signal(id, "big", value), { code: "too_large" }, id);
});

test("beyond its limits the sender is refused, and the run is unharmed", async () => {
  await using play = await start(listener);
  const { pawl, id } = play;
  const large = "x".repeat(limits.largeValueMaxBytes - 4);
  await assert.rejects(pawl.signal(id, "big", `${large}xxx`), { code: "too_large" });
  await assert.rejects(pawl.signal(id, "a\n"), { code: "invalid" });
  await pawl.client.namespaces.set("default", { step_bytes: 1 });
  await pawl.signal(id, "big", large);
  await assert.rejects(pawl.signal(id, "big", 1), { code: "capacity", message: /limit of 1 bytes/ });
  await pawl.client.namespaces.set("default", { step_bytes: 2 ** 30 });
  for (let count = 1; count < limits.largeValuesMaxBytes / limits.largeValueMaxBytes; count++) await pawl.signal(id, "big", large);
  await assert.rejects(pawl.signal(id, "big", 1), { code: "capacity", field: "signal" });
  await pawl.signal(id, "a");
  await pawl.advance("1d");
  assert.deepEqual([play.notes.length, (await play.run()).warning], [2, "16 signals were never read: big"]);
});

test("a dead letter keeps signals for its redrive, and a cancelled run takes none", async () => {
  for (const steps of ["resume", "fresh"] as const) {
    let isDown = true;
    await using play = await start(
      async (ctx, own) => {
        const early = ctx.waitFor("early", { on: "c", timeout: "1d" });
        await ctx.step("charge", () => isDown && down());
        own.note((await early)?.value);
        await ctx.waitFor("rest", { timeout: "1d" });
      },
      { retry: { attempts: 1 } },
    );
    const { pawl, id } = play;
    const failed = { executionId: (await play.run()).execution_id as string };
    await pawl.signal(id, "c", "kept");
    isDown = false;
    await pawl.client.deadLetters.redrive(id, { steps });
    await pawl.advance();
    assert.deepEqual(play.notes, ["0 kept"]);
    const toFailed = await pawl.signal(failed, "d").catch(({ code }: { code: string }) => code);
    assert.deepEqual(toFailed, steps === "resume" ? { id } : "conflict");
    await pawl.signal(id, "d");
    await pawl.cancel(id);
    assert.match(JSON.stringify(await play.run()), /never read: d/);
    await assert.rejects(pawl.signal(play.job, "k", "a", 1, { start: undefined }), { code: "conflict" });
  }
});

test("a job that was paused while it waited takes no signal once its run has ended", async () => {
  await using play = await start(({ sleep }) => sleep("rest", "1h"));
  await play.pawl.client.jobs.pause(play.id);
  await play.pawl.advance("2h");
  assert.equal((await play.run()).status, "completed");
  await assert.rejects(play.pawl.signal(play.id, "late"), { code: "conflict" });
});

test("a signal can start its job, and outlasts a set that postpones it", async () => {
  const seen: unknown[] = [];
  const cart = defineWorkflow("cart", {
    async run(owner: string, { waitFor }) {
      const items = [await waitFor("one", { on: "item", timeout: 0 }), await waitFor("two", { on: "item", timeout: 0 })];
      seen.push([owner, ...items.map((item) => item?.value)]);
    },
  });
  const plain = defineJob("plain", { run: () => undefined });
  await using pawl = await testPawl({ jobs: [cart, plain], now });
  await Promise.all(["ann", "bob"].map((owner, at) => pawl.signal(cart, 1, "item", at, { start: owner })));
  await pawl.advance();
  await pawl.client.queues.pause("default");
  await pawl.signal(cart, 2, "item", "before", { start: "cem" });
  await pawl.advance();
  await pawl.set(cart, "dora", { key: 2, in: "1h" });
  await pawl.signal(cart, 2, "item", "after");
  await pawl.client.queues.resume("default");
  await pawl.advance("1h");
  assert.deepEqual(seen, [
    ["ann", 0, 1],
    ["dora", "before", "after"],
  ]);
  const { id } = await pawl.enqueue(plain, undefined, { in: "1s" });
  await pawl.signal(id, "lost");
  await pawl.advance("1s");
  assert.equal((await pawl.runs(plain))[0]?.warning, "1 signal was never read: lost");
  await assert.rejects(pawl.signal(await pawl.enqueue(cart, "eve", { key: 3, every: "1h" }), "item"), /send the signal to one/);
});

test("a restart with keepSignals passes on what a waiting or failed run hasn't read", async () => {
  for (const [way, fails] of [
    ["set", false],
    ["set", true],
    ["trigger", false],
  ] as const) {
    let isFirst = true;
    await using play = await enqueue(async (ctx, own) => {
      if (!isFirst) return listener(ctx, own);
      await ctx.waitFor("a", { timeout: "1h" });
      await (fails ? Promise.reject(new GiveUp()) : ctx.waitFor("b", { timeout: "1h" }));
    });
    const { pawl, job, id } = play;
    await pawl.signal(id, "a", 1);
    await pawl.advance("1s");
    await pawl.signal(id, "b", 2);
    await pawl.signal(id, "a", 3);
    isFirst = false;
    await assert.rejects(pawl.client.jobs.trigger(id, { keep_signals: true }), /needs restart/);
    if (way === "set") await pawl.set(job, undefined, { key: "k", restart: true, keepSignals: true });
    else await pawl.client.jobs.trigger(id, { restart: true, keep_signals: true });
    await pawl.signal(id, "a", 4);
    await pawl.advance("1m");
    assert.deepEqual(play.notes.join().match(/\d(?=})/g), ["2", "3", "4"], `${way} ${fails}`);
  }
});

test("waits that begin together take early signals in their order of arrival", async () => {
  for (const [first, second] of [
    ["reject", "approve"],
    ["approve", "reject"],
  ] as const) {
    await using play = await enqueue(async ({ waitFor, step, sleep }, { note }) => {
      const wait = async (topic: string) => (await waitFor(topic, { timeout: "1h" }))?.topic;
      const winner = await Promise.race([wait("never"), wait("approve"), sleep("limit", "1m"), wait("reject")]);
      await step("decide", () => note(winner));
    });
    for (const topic of [first, second]) await play.pawl.signal(play.id, topic);
    await play.pawl.advance("1m");
    assert.deepEqual(play.notes, [`0 ${first}`]);
  }
});
