// What follows an error: a compensation waits for the run's other work (H39g), and a retry only replays (H39h).

import assert from "node:assert/strict";
import { test } from "node:test";
import { GiveUp, Retry, defineJob, defineWorkflow, stopWork, type JobContext, type WorkflowContext } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { settled as turn } from "../worker/fixtures.ts";
import { WorkflowPlay, down, now, type Program } from "./workflow-play.ts";

const once = { retry: { attempts: 1 } };
let current: WorkflowPlay;
const slowly =
  (what: string, takes = "10s") =>
  (): Promise<void> =>
    current.pawl.delay(takes).then(() => current.note(what));
const invoice = ({ step }: WorkflowContext): Promise<unknown> => step("invoice", () => current.pawl.delay("1s").then(down), once);
const refund = ({ step }: WorkflowContext): Promise<unknown> => step("refund", () => current.note("refund"));

const ship = defineJob("ship", { run: slowly("ship") });
const parcel = defineWorkflow("parcel", { run: (_, { step, call }) => step("pack", slowly("pack")).then(() => call("ship", ship)) });
const patient = defineWorkflow("patient", {
  run: (_, { step, waitFor }) => step("pack", slowly("pack")).then(() => waitFor("go", { timeout: "1d" })),
});
const outer = defineWorkflow("outer", { run: (_, { call }) => call("inner", patient) });
const broken = defineWorkflow("broken", { run: (_, ctx) => Promise.all([ctx.call("ship", ship), invoice(ctx)]) });
const others = [ship, parcel, patient, outer, broken];

async function notesOf(program: (ctx: WorkflowContext) => unknown): Promise<string> {
  const { notes, run } = await WorkflowPlay.finish((ctx, play) => ((current = play), program(ctx)), { others });
  assert.equal(run.status, "completed", run.error);
  return notes.join(", ");
}

test("a refund waits for the steps that other branches go on to, and for their backoffs", async () => {
  const notes = await notesOf(async (ctx) => {
    const pack = ctx.step("pack", slowly("pack"));
    const shipping = pack.then(() =>
      ctx.step("ship", () => (ctx.attempt === 1 ? down() : current.note("ship")), { retry: { delay: "1m" } }),
    );
    await Promise.all([shipping, invoice(ctx)]).catch(() => refund(ctx));
  });
  assert.equal(notes, "10 pack, 70 ship, 70 refund");
});

test("the handler sees the failure at once, and stopWork doesn't wait for a backoff", async () => {
  const notes = await notesOf(async (ctx) => {
    await Promise.all([ctx.step("ship", down, { retry: { delay: "1h" } }), invoice(ctx)]).catch(() => current.note("seen"));
    await stopWork(ctx, "stop");
    await refund(ctx);
  });
  assert.equal(notes, "1 seen, 1 refund");
});

test("a refund also waits if its catch pauses first, or gets to the failure late", async () => {
  const shipping = (ctx: WorkflowContext): Promise<unknown> => ctx.step("ship", slowly("ship"));
  const programs: ((ctx: WorkflowContext) => Promise<unknown>)[] = [
    (ctx) => Promise.all([shipping(ctx), invoice(ctx)]).catch(() => ctx.sleep("pause", "2s").then(() => refund(ctx))),
    (ctx) => Promise.all([shipping(ctx), invoice(ctx)]).catch(() => turn().then(() => refund(ctx))),
    async (ctx) => {
      const [, invoicing] = [shipping(ctx), invoice(ctx)];
      await ctx.step("check", () => current.pawl.delay("2s"));
      await invoicing.catch(() => refund(ctx));
    },
  ];
  for (const program of programs) assert.equal(await notesOf(program), "10 ship, 10 refund");
});

test("a refund waits for children and their descendants, even below a child that has failed", async () => {
  const beside = (child: typeof parcel | typeof ship) => (ctx: WorkflowContext) =>
    Promise.all([ctx.call("child", child), invoice(ctx)]).catch(() => refund(ctx));
  assert.equal(await notesOf(beside(ship)), "10 ship, 10 refund");
  assert.equal(await notesOf(beside(parcel)), "10 pack, 20 ship, 20 refund");
  assert.equal(await notesOf((ctx) => ctx.call("child", broken).catch(() => refund(ctx))), "10 ship, 10 refund");
});

test("sleeps, waits for signals, and families that only wait hold nothing back", async () => {
  const notes = await notesOf((ctx) => {
    const waits = [ctx.sleep("remind", "1d"), ctx.waitFor("paid", { timeout: "1d" }), ctx.call("child", outer)];
    return Promise.all([...waits, invoice(ctx)]).catch(() => refund(ctx));
  });
  assert.equal(notes, "10 pack, 10 refund");
});

test("fallbacks start together instead of taking turns", async () => {
  const notes = await notesOf(({ step }) => {
    const item = (name: string, takes: string): Promise<unknown> =>
      step(name, () => current.pawl.delay(takes).then(down), once).catch(() => step(`${name}-instead`, slowly(name)));
    return Promise.all([item("a", "1s"), item("b", "2s"), item("c", "3s")]);
  });
  assert.equal(notes, "13 a, 13 b, 13 c");
});

test("an error outside a step is retried by the job's policy, in a job as in a workflow", async () => {
  for (const define of [defineJob, defineWorkflow as typeof defineJob]) {
    const seen: unknown[] = [];
    const run = async (failures: number, ctx: JobContext): Promise<void> => {
      await ctx.step("charge", () => seen.push("charge"));
      seen.push(ctx.isLastAttempt);
      if (ctx.attempt <= failures) down();
      await ctx.step("ship", () => seen.push("ship"));
    };
    const job = define("job", { run });
    await using pawl = await testPawl({ jobs: [job], now });
    for (const failures of [1, 3]) await pawl.enqueue(job, failures).then(() => pawl.advance("1h"));
    assert.deepEqual(seen, ["charge", false, false, "ship", "charge", false, false, true]);
    assert.deepEqual(
      (await pawl.runs()).map(({ status }) => status),
      ["completed", "failed"],
    );
  }
});

test("a retry doesn't ship after a catch-all has refunded", async () => {
  const sequels: Program[] = [
    ({ step }, { note }) => step("ship", () => note("ship")),
    ({ step, sleep }, { note }) => sleep("rest", "1d").then(() => step("ship", () => note("ship"))),
    () => undefined,
  ];
  for (const error of [new Error("flaky"), new Retry({ count: false })]) {
    for (const goOn of sequels) {
      const { notes, run } = await WorkflowPlay.finish(async (ctx, play) => {
        try {
          await ctx.step("charge", () => play.note("charge"));
          if (ctx.attempt === 1) throw error;
          await goOn(ctx, play);
        } catch (thrown) {
          await ctx.step("refund", () => play.note("refund"));
          throw thrown;
        }
      });
      assert.deepEqual([notes, run.status, run.attempt], [["0 charge", "0 refund"], "failed", 2]);
      assert.match(String(run.error), /the retry didn't ask for step "refund" again/);
    }
  }
});

test("a retry that has got past its error can outlast a deployment that removes a step", async () => {
  let isDeployed = false;
  await using play = await WorkflowPlay.start(async ({ step, sleep, attempt }, { note }) => {
    if (!isDeployed) await step("old", () => 1);
    if (attempt === 1) down();
    await sleep("rest", "1d");
    await step("ship", () => note("ship"));
  });
  await play.pawl.advance("1h");
  isDeployed = true;
  await play.pawl.advance("1d");
  assert.deepEqual([play.notes.length, (await play.run()).status], [1, "completed"]);
});

test("a job is resumed without force after an error outside a step, but doesn't ship after its refund", async () => {
  for (const refunds of [false, true]) {
    const calls: string[] = [];
    let isDown = true;
    const job = defineJob("job", {
      async run(_, { step }) {
        await step("charge", () => calls.push("charge"));
        if (isDown && refunds) await step("refund", () => calls.push("refund"));
        if (isDown) down();
        await step("ship", () => calls.push("ship"));
      },
    });
    await using pawl = await testPawl({ jobs: [job], now });
    const { id } = await pawl.enqueue(job);
    await pawl.advance("1h");
    isDown = false;
    await pawl.jobs(job).redrive();
    await pawl.advance("1h");
    assert.deepEqual(calls, ["charge", refunds ? "refund" : "ship"]);
    if (!refunds) continue;
    await pawl.client.deadLetters.redrive(id, { force: true });
    await pawl.advance();
    assert.equal(calls.at(-1), "ship");
  }
});

test("a stored failure and GiveUp are final", async () => {
  const wrapped: Program = ({ step }) => step("a", down, once).catch((cause: unknown) => Promise.reject(new Error("wrapped", { cause })));
  for (const program of [wrapped, () => Promise.reject(new GiveUp())]) {
    const { run } = await WorkflowPlay.finish(program);
    assert.deepEqual([run.status, run.attempt], ["failed", 1]);
  }
});
