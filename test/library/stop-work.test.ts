// Stopping what a workflow began (H45), and the warnings for what it abandons without stopping it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, defineWorkflow, stopWork, type WorkflowContext } from "../../src/library/index.ts";
import { WorkflowPlay, down, type Program } from "./workflow-play.ts";

const { finish, start } = WorkflowPlay;
const once = { retry: { attempts: 1 } };
const day = { timeout: "1d" };
let current: WorkflowPlay;
const slowly = (what: string) => () => current.pawl.delay("10s").then(() => (current.note(what), what));
const ship = defineJob("ship", { run: slowly("shipped") });
const parcel = defineWorkflow("parcel", { run: (_, { call }) => call("ship", ship) });
const others = [ship, parcel];

function hotel({ sleep, step }: WorkflowContext): Promise<unknown> {
  return sleep("ask", "1s").then(() => step("hotel", down, once));
}

test("a stop ends backoffs and waits, and awaits steps and descendants, with the same outcomes in every attempt", async () => {
  const seen: unknown[] = [];
  const program: Program = async (ctx, play) => {
    const { step, sleep, waitFor, call } = ctx;
    current = play;
    await step("charge", () => 7);
    const work = [
      step("flight", () => (play.note("flight"), down()), { retry: { delay: "5s" } }),
      step("car", () => play.pawl.delay("2s").then(() => "booked")).then(() => play.note("went on")),
      step("boat", () => play.pawl.delay("2s").then(down)),
      step("train", () => play.pawl.delay("3s").then(down), { timeout: "2s" }),
      sleep("later", "1m").then(() => play.note("woke")),
      waitFor("paid", day),
      call("parcel", parcel),
    ];
    await Promise.all([...work, hotel(ctx)]).catch(() => undefined);
    const outcomes = await stopWork({ ...ctx }, "stop");
    seen.push(
      Object.entries(outcomes)
        .map(([name, { status, value }]) => `${name} ${String(value ?? status)}`)
        .join(),
    );
    await step("refund", () => play.note("refund"));
    await waitFor("again", { on: "paid", ...day });
  };
  await using play = await start(program, { others });
  await play.pawl.advance("6s");
  assert.match((await play.pawl.client.jobs.why(play.id)).text, /It has stopped its work in stop, and is waiting for its descendants/);
  await play.pawl.advance("2d");
  assert.deepEqual(play.notes, ["0 flight", "10 shipped", "10 refund"]);
  const waits = "later cancelled,paid cancelled,ask completed";
  const expected = `${waits},charge 7,flight cancelled,car booked,boat failed,train unknown,parcel cancelled,hotel failed`;
  assert.deepEqual(seen, [expected, expected]);
  const { status, warning } = await play.run();
  assert.deepEqual([status, warning], ["completed", undefined]);
});

test("a child that completes despite a stop is reported, and later children run", async () => {
  const program: Program = async (ctx, play) => {
    current = play;
    await Promise.race([ctx.call("first", ship), ctx.sleep("limit", "1s")]);
    const { first } = await stopWork(ctx, "stop");
    play.note(`${JSON.stringify(first)} ${await ctx.call("second", ship)}`);
  };
  const { notes } = await finish(program, { others });
  assert.deepEqual(notes, ["10 shipped", "20 shipped", '20 {"status":"completed","value":"shipped"} shipped']);
});

test("nothing begins during a stop, and awaiting a stopped call fails the run", async () => {
  const { notes, run } = await finish(async (ctx, { note }) => {
    await Promise.all([stopWork(ctx, "stop"), ctx.step("ship", () => note("shipped"))]);
  });
  assert.deepEqual(notes, []);
  assert.match(String(run.error), /seems to await a stopped call, such as step "ship"/);
  assert.throws(() => stopWork({} as WorkflowContext, "stop"), /needs the context of a workflow/);
});

test("a resume that retries the failure also continues what it stopped", async () => {
  let isUp = false;
  await using play = await start(async (ctx) => {
    try {
      return await Promise.all([ctx.step("flight", () => isUp || down()), ctx.step("hotel", () => isUp || down(), once)]);
    } catch (error) {
      await stopWork(ctx, "stop");
      throw error;
    }
  });
  isUp = true;
  await play.pawl.client.deadLetters.redrive(play.id, { steps: "resume" });
  assert.deepEqual(await play.pawl.result(play.id), [true, true]);
});

test("onFailure waits for all descendants, even if the dead letter is deleted meanwhile", async () => {
  const after = ["10 shipped", "10 shipped", '10 {"ship":"shipped"}'];
  for (const [stopOnFailure, isDeleted, expected] of [
    [false, false, ["10 shipped", "10 shipped", '10 {"ship":"shipped","parcel":"shipped"}']],
    [true, false, after],
    [true, true, after],
  ] as const) {
    const program: Program = (ctx, own) => ((current = own), Promise.all([ctx.call("parcel", parcel), ctx.call("ship", ship), hotel(ctx)]));
    await using play = await start(program, { others, stopOnFailure, onFailure: (_, { steps }) => current.note(JSON.stringify(steps)) });
    await play.pawl.advance("5s");
    if (isDeleted) await play.pawl.client.jobs.cancel(play.id);
    await play.pawl.advance("1m");
    assert.deepEqual(play.notes, expected);
  }
});

test("a run is warned if it completes while a descendant that its refund has overtaken is running", async () => {
  for (const child of others) {
    const program: Program = async ({ call, sleep, step }, play) => {
      current = play;
      await Promise.race([call("child", child), sleep("limit", "1s")]);
      await step("refund", () => play.note("refund"));
    };
    const { notes, run } = await finish(program, { others });
    assert.deepEqual(notes, ["1 refund", "10 shipped"]);
    assert.match(String(run.warning), /^call "child" was still running after later work/);
  }
});

test("`why` shows at once where a deployment doesn't match a waiting run", async () => {
  const paid = { on: "paid", ...day };
  const before: Program = ({ step, waitFor }) => step("charge", () => 1).then(() => waitFor("payment", paid));
  const changes: [Program, RegExp][] = [
    [({ step, waitFor }) => step("charge", down).then(() => waitFor("renamed", day)), /didn't ask for signal "payment"/],
    [({ waitFor }) => waitFor("payment", paid), /didn't ask for step "charge"/],
    [
      ({ step, waitFor }) => step("charge", down).then(() => waitFor("payment", { ...day, on: ["paid", "void"] })),
      /still listens on paid,/,
    ],
  ];
  for (const [after, expected] of changes) {
    let code = before;
    await using play = await start((ctx, own) => Promise.all([ctx.sleep("tick", "1m"), code(ctx, own)]));
    code = after;
    await play.pawl.signal(play.id, "void");
    assert.match((await play.pawl.client.jobs.why(play.id)).text, /unread signals that no open wait listens for: void\.$/);
    await play.pawl.advance("2m");
    assert.match((await play.pawl.client.jobs.why(play.id)).text, expected);
  }
});

test("brief I/O beside a deadline that nothing awaits yet doesn't fail the run", async () => {
  const { run } = await finish(async ({ sleep }) => {
    const deadline = sleep("deadline", "1h").then(() => "late");
    await new Promise((resolve) => setImmediate(resolve));
    for (const name of ["first", "second"]) await Promise.race([deadline, sleep(name, "5m")]);
  });
  assert.deepEqual([run.status, run.steps?.map(({ name }) => name)], ["completed", ["first", "second"]]);
});
