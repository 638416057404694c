// Steps and sleep on the real state machine, in simulated time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { GiveUp, Retry, StepError, defineJob, type AroundHook, type JobContext, type JobSettings } from "../../src/library/index.ts";
import { simulate, testPawl, type SimulatedHandler, type TestPawl } from "../../src/testing/index.ts";
import { settled as turn } from "../worker/fixtures.ts";
import { down } from "./workflow-play.ts";

const now = "2027-03-01T00:00:00Z";
type Program = (ctx: JobContext, note: (what: unknown) => void, pawl: TestPawl) => unknown;

/** Runs `program` as a job's handler for 30 simulated days. Each note that it records is prefixed with the day of the month. */
async function ran(program: Program, settings: JobSettings = {}, around?: AroundHook) {
  const notes: string[] = [];
  const note = (what: unknown): void => void notes.push(`${pawl.now().getUTCDate()} ${String(what)}`);
  const job = defineJob("job", { ...settings, run: (_, ctx): unknown => program(ctx, note, pawl) });
  await using pawl: TestPawl = await testPawl({ jobs: [job], now, around, patience: "1m" });
  await pawl.enqueue(job);
  await pawl.advance("30d");
  const [run] = await pawl.runs();
  return { notes, end: `${run?.status} on attempt ${run?.attempt}`, error: run?.error ?? "", warning: run?.warning ?? "" };
}

function failOnce({ attempt }: JobContext): void {
  if (attempt === 1) throw new RangeError("declined");
}

test("an order is charged once and ships three days later; catch and finally don't see the sleep, and the hook ends cleanly", async () => {
  const spans: unknown[] = [];
  const around: AroundHook = async (_, next) => spans.push(await next());
  const order: Program = async ({ step, sleep }, note) => {
    note(await step("charge", () => (note("charge"), new Date(0))));
    try {
      await sleep("cooling-off", "3d");
    } finally {
      note("finally");
    }
    return step("ship", () => "shipped");
  };
  const { notes, end } = await ran(order, { delivery: "at_most_once" }, around);
  assert.deepEqual(notes, ["1 charge", "1 1970-01-01T00:00:00.000Z", "4 1970-01-01T00:00:00.000Z", "4 finally"]);
  assert.deepEqual([end, spans], ["completed on attempt 2", [undefined, "shipped"]]);
});

test("sleeps and steps run side by side", async () => {
  const { notes } = await ran(async ({ step, sleep }, note) => {
    await Promise.all([sleep("a", "1d"), sleep("b", "2d"), step("a", () => turn().then(() => note("step")))]);
    await step("woken", () => note("woken"));
    await sleep("c", "2027-03-09T12:00:00+01:00");
    note("done");
  });
  assert.deepEqual(notes, ["1 step", "3 woken", "9 done"]);
});

test("a step uses its retries before catch or finally see anything", async () => {
  const { notes, end } = await ran(async (ctx, note) => {
    try {
      await ctx.step("upload", () => (note("upload"), failOnce(ctx)));
    } finally {
      await ctx.step("clean", () => note("clean"));
    }
    await ctx
      .step("mail", () => (note(ctx.isLastAttempt), down()))
      .catch((error: Error) => note([error instanceof StepError, ctx.isLastAttempt]));
  });
  assert.deepEqual(notes, ["1 upload", "1 upload", "1 clean", "1 false", "1 false", "1 true", "1 true,true"]);
  assert.match(end, /^completed/);
});

test("a sleep wins a race against a slower step, and the timeout applies to each step", async () => {
  const { notes, end } = await ran(
    async ({ step, sleep }, note, { delay }) => {
      note(await Promise.race([step("slow", () => delay("4s")).then(() => "step"), sleep("limit", "1s").then(() => "sleep")]));
      for (const name of ["a", "b", "c"]) await step(name, () => delay("50s"));
    },
    { timeout: "1m" },
  );
  assert.deepEqual([notes, end], [["1 sleep"], "completed on attempt 1"]);
});

test("a job that has begun its steps is guarded like a workflow, except that set replaces it", async () => {
  const calls: string[] = [];
  const job = defineJob("job", {
    async run(draft: string, { step, sleep }): Promise<void> {
      await step("read", () => (calls.push(`read ${draft}`), pawl.delay("10s")));
      await step("index", () => calls.push(`index ${draft}`));
      await sleep("rest", "1h");
      await step("mail", () => calls.push(`mail ${draft}`));
    },
  });
  await using pawl: TestPawl = await testPawl({ jobs: [job], now });
  const { id } = await pawl.set(job, "a", { key: "k" });
  await pawl.advance("1s");
  await assert.rejects(pawl.client.jobs.trigger(id), { code: "conflict", field: "restart" });
  await pawl.set(job, "b", { key: "k" });
  await pawl.advance("1m");
  await pawl.set(job, "c", { key: "k" });
  await pawl.advance("1s");
  await pawl.cancel(id);
  await pawl.advance("1d");
  assert.deepEqual(calls, ["read a", "index a", "read b", "index b", "read c"]);
});

test("an error that leaves the handler is retried with the same key, even if a sibling goes on during a slow cleanup", async () => {
  const keys = new Set<string>();
  const { notes, end } = await ran(async (ctx, note) => {
    const sibling = ctx.step("b", () => note("b")).then(() => ctx.step("c", () => note("c")));
    await Promise.all([ctx.step("a", ({ key }) => keys.add(key) && failOnce(ctx)), sibling]).finally(turn);
  });
  assert.deepEqual([notes, end, keys.size], [["1 b", "1 c"], "completed on attempt 2", 1]);
});

test("steps in flight are stored before the result", async () => {
  const { notes, end } = await ran((ctx, note) => {
    void ctx.step("slow", () => turn().then(() => note("slow")));
    failOnce(ctx);
  });
  assert.deepEqual([notes, end], [["1 slow"], "completed on attempt 2"]);
});

test("misuse fails the run without retries, even if the handler swallows the error", async () => {
  const many =
    (count: number, value: string): Program =>
    ({ step }) =>
      Promise.all(Array.from({ length: count }, (_, i) => step(`s${i}`, () => value)));
  const spin: Program = async ({ step }) => {
    for (;;) await step("a", () => 1).catch(() => undefined);
  };
  const cases: [Program, RegExp][] = [
    [spin, /"a" is used twice/],
    [({ step }) => step("a", () => turn().then(() => step("b", () => 1))), /step "b" is inside step "a"/],
    [({ step, sleep }) => step("a", () => sleep("b", 1)), /sleep "b" is inside step "a"/],
    [({ step }) => step("", () => 1), /name must be/],
    [({ step }) => step("a", () => 1n), /"a" returned a value that JSON can't hold/],
    [({ sleep }) => sleep("a", "soon"), /sleep "a".*expected a duration/],
    [({ sleep }) => sleep("a", new Date("2030-01-01")), /"a" must end within a year/],
    [many(1, "é".repeat(140_000)), /"s0" returned 280002 bytes/],
    [many(18, "x".repeat(240_000)), /"s17" takes the run's values beyond/],
    [many(1_001, ""), /"s1000": a run can have 1000 steps/],
  ];
  for (const [program, expected] of cases) {
    const { end, error } = await ran((...given) => Promise.allSettled([program(...given)]));
    assert.match(error, expected);
    assert.equal(end, "failed on attempt 1");
  }
});

test("Retry with count: false uses no attempt, unless the job runs at most once", async () => {
  const throttled: Program = ({ attempt }, note) => (attempt < 6 ? Promise.reject(new Retry({ after: "1d", count: false })) : note("done"));
  assert.deepEqual((await ran(throttled)).notes, ["6 done"]);
  assert.equal((await ran(throttled, { delivery: "at_most_once" })).end, "failed on attempt 1");
});

test("in simulate, a step that times out runs again, and both kinds of sleep work", async () => {
  let [charges, packs] = [0, 0];
  const order: SimulatedHandler = async ({ step, sleep }) => {
    await step("charge", () => charges++);
    await step("pack", () => sleep(++packs === 1 ? "PT2H" : "PT1M"));
    await sleep("rest", "3d");
  };
  const run = await simulate({ jobs: [{ job_type: "order", schedule_time: now }], handlers: { order }, from: now, for: "P4D" });
  assert.match(String(run), /completed at 2027-03-04T01:01:\S+ on attempt \d/);
  assert.equal(charges, 1);
});

test("a failure isn't stored before its step is awaited", async () => {
  const { end } = await ran(async (ctx) => {
    const early = ctx.step("a", () => failOnce(ctx));
    await ctx.step("b", () => 1);
    await turn();
    await ctx.step("c", () => 1);
    await early;
  });
  assert.equal(end, "completed on attempt 2");
});

test("an at-most-once job doesn't repeat a step that failed beside a sleep", async () => {
  const order: Program = (ctx, note) => Promise.allSettled([ctx.step("a", () => (note("a"), failOnce(ctx))), ctx.sleep("rest", "1d")]);
  assert.deepEqual((await ran(order, { delivery: "at_most_once" })).notes, ["1 a"]);
});

test("a failed step that nobody awaited fails the attempt, even after a sleep", async () => {
  const forget: Program = (ctx) => void ctx.step("a", () => failOnce(ctx));
  assert.equal((await ran(forget)).end, "completed on attempt 2");
  const { end } = await ran((ctx, note, pawl) => (forget(ctx, note, pawl), ctx.sleep("rest", 1)), { delivery: "at_most_once" });
  assert.equal(end, "failed on attempt 2");
});

test("a race between steps has the same winner after a sleep", async () => {
  const { notes } = await ran(async ({ step, sleep }, note) => {
    note(await Promise.any([step("a", () => turn().then(() => "a")), step("b", () => "b")]));
    await sleep("rest", "1d");
  });
  assert.deepEqual(notes, ["1 b", "2 b"]);
});

test("a run that failed before it stored a step can't resume with another payload, and its dead letter says so", async () => {
  const job = defineJob("job", { retry: { attempts: 1 }, run: (_: number, ctx) => ctx.step("a", () => failOnce(ctx)) });
  await using pawl = await testPawl({ jobs: [job], now });
  const { deadLetters } = pawl.client;
  const daily = { key: "k", cron: "0 8 * * *" };
  const { id } = await pawl.set(job, 1, daily);
  await pawl.advance("9h");
  const [before] = (await deadLetters.page({})).items;
  await pawl.set(job, 2, daily);
  await assert.rejects(deadLetters.redrive(id, { steps: "resume" }), /payload or inputs have changed/);
  assert.deepEqual([before?.payload_changed, (await deadLetters.page({})).items], [undefined, [{ ...before, payload_changed: true }]]);
  assert.doesNotMatch(JSON.stringify(before), /fingerprint/);
});

test("a stored error keeps its fields, its causes and its finality, but no credentials and nothing beyond 4 KiB", async () => {
  const seen: StepError[] = [];
  const fields = {
    code: "card_declined",
    huge: "x".repeat(5_000),
    socket: new Map(),
    request: { id: 7, headers: { Authorization: "s3" } },
  };
  const { end, error } = await ran(async ({ step, sleep }) => {
    const cause = Object.assign(new RangeError("limit"), { status: 402 });
    await step("charge", () => Promise.reject(Object.assign(new GiveUp("no", { cause }), fields))).catch(async (thrown: StepError) => {
      await sleep("rest", 1);
      seen.push(thrown);
      throw thrown;
    });
  });
  const [{ cause, ...own }] = seen as [StepError];
  assert.deepEqual(own, { name: "GiveUp", step: "charge", code: "card_declined", request: { id: 7, headers: {} } });
  assert.deepEqual([String(cause), (cause as StepError).status], ["RangeError: limit", 402]);
  assert.deepEqual([end, error], ["failed on attempt 2", "no: limit"]);
});

test("a run names the step that failed, and a redrive can retry its stored failure under the same key", async () => {
  const calls: string[] = [];
  let isDown = true;
  const job = defineJob("job", {
    async run(_, { step }) {
      const work = (name: string): Promise<unknown> =>
        step(name, ({ key }) => (calls.push(key), isDown && name !== "charge" ? Promise.reject(new Error("503")) : "x".repeat(3_000)));
      await work("charge");
      await work("ship").catch(async (cause: unknown) => {
        await step("notify", () => undefined);
        throw new Error("wrapped", { cause });
      });
    },
  });
  await using pawl = await testPawl({ jobs: [job], now });
  const { deadLetters, executions } = pawl.client;
  const { id } = await pawl.enqueue(job);
  const newest = async () => executions.get((await pawl.runs()).at(-1)?.execution_id as string);
  await pawl.advance("1h");
  const { name, attempts } = (await newest()).failed_step ?? {};
  assert.deepEqual([name, attempts, (await deadLetters.page({})).items[0]?.failed_step], ["ship", 3, "ship"]);
  isDown = false;
  await assert.rejects(deadLetters.redrive(id, { retry: ["charge"] }), /no step named charge has failed; these have: ship/);
  await assert.rejects(deadLetters.redrive(id, { retry: ["ship"], steps: "fresh" }), { code: "unprocessable" });
  await deadLetters.redrive(id, { retry: ["ship"], force: true });
  await pawl.advance();
  const { status, warning, failed_step: failed } = await newest();
  assert.deepEqual([status, failed, calls.length, calls[1]], ["completed", undefined, 5, calls[4]]);
  assert.match(warning ?? "", /without reaching the stored step "notify"/);
});

test("nobody is told to rename a step that has just failed", async () => {
  const { error } = await ran((ctx) => ctx.step("a", down).catch(() => ctx.step("a", () => 1)));
  assert.match(error, /"a" is used twice in one attempt; it has just failed, and another name would change its key/);
});

test("result() warns inside a handler or a step, and nowhere else", async (t) => {
  const warn = t.mock.method(console, "warn", () => undefined);
  for (const place of ["outside", "handler", "step"]) {
    const child = defineJob("child", { run: () => 1 });
    const wait = async (): Promise<unknown> => (await pawl.enqueue(child)).result();
    const parent = defineJob("parent", { run: (_, { step }): unknown => (place === "step" ? step("c", wait) : wait()) });
    await using pawl = await testPawl({ jobs: [parent, child], now });
    await (await pawl.enqueue(place === "outside" ? child : parent)).result();
    const warnings = warn.mock.calls.map((call) => String(call.arguments[0]));
    assert.equal(warnings.filter((text) => text.includes("use call() in a workflow")).length, Number(place !== "outside"), place);
    warn.mock.resetCalls();
  }
});
