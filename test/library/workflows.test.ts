// Workflows (H39): retries and timeouts of steps, timers, races, cancellations and redrives.

import assert from "node:assert/strict";
import { test } from "node:test";
import { GiveUp, Retry, StepError, defineJob, defineWorkflow, type WorkflowContext } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { settled as turn } from "../worker/fixtures.ts";
import { WorkflowPlay, down, now, type Program } from "./workflow-play.ts";

const { finish, start } = WorkflowPlay;

test("a step uses its retries under one key before a catch sees it, and every attempt gets the same error", async () => {
  const keys = new Set<string>();
  const { notes, run } = await finish(async ({ step, sleep }, { note }) => {
    const ship = step("ship", ({ key }) => (keys.add(key), note("ship"), down()), { retry: { attempts: 3, delay: "10s" } });
    const error = await ship.catch((thrown: StepError) => thrown);
    note([error instanceof StepError, error, error.code, error.outcome]);
    await step("refund", () => note("refund"));
    await sleep("rest", "1m");
    throw error;
  });
  const seen = "true,RangeError: 503,down,";
  assert.deepEqual(notes, ["0 ship", "10 ship", "30 ship", `30 ${seen}`, "30 refund", `90 ${seen}`]);
  assert.deepEqual([keys.size, run.status, run.error, run.failed_step?.name, run.failed_step?.attempts], [1, "failed", "503", "ship", 3]);
});

test("Retry and GiveUp apply to the step, and an at-most-once step has one try", async () => {
  let polls = 0;
  const polling: Program = ({ step }, { note }) =>
    step("poll", () => (++polls < 6 ? Promise.reject(new Retry({ after: "1h", count: false })) : note("ready")));
  assert.deepEqual((await finish(polling)).notes, ["18000 ready"]);
  const final: Program = ({ step }, { note }) => step("a", () => (note("a"), Promise.reject(new GiveUp("no")))).catch(note);
  assert.deepEqual((await finish(final)).notes, ["0 a", "0 GiveUp: no"]);
  const once = await finish(({ step, sleep }, { note }) => sleep("rest", 1).then(() => step("a", () => (note("a"), down()))), {
    delivery: "at_most_once",
  });
  assert.deepEqual([once.notes, once.run.status], [["0 a"], "failed"]);
});

test("GiveUp, a failure that nobody awaits and a broken rule fail the run at once", async () => {
  const cases: [Program, RegExp][] = [
    [() => Promise.reject(new GiveUp("no")), /^no$/],
    [({ step }) => void step("a", down, { retry: { attempts: 1 } }), /^503$/],
    [({ step }) => step("a", () => 1, { timeuot: 1 } as object).catch(() => 1), /timeuot: unknown option/],
    [({ step }) => Promise.allSettled([step("a", () => 1), step("a", () => 1)]), /"a" is used twice/],
    [({ step, sleep }) => step("a", () => sleep("b", 1).catch(() => 1), { timeout: 1 }), /sleep "b" is inside step "a"/],
    [({ sleep }) => sleep("a", new Date("2030-01-01")), /sleep "a" must end within a year/],
    [({ sleep }) => Promise.all(Array.from({ length: 1_001 }, (_, i) => sleep(`s${i}`, 1))), /a run can have 1000 steps/],
  ];
  for (const [program, expected] of cases) {
    const { run } = await finish(program);
    assert.match(run.error ?? "", expected);
    assert.deepEqual([run.status, run.attempt], ["failed", 1]);
  }
});

test("a step that keeps failing ends the run, even if names change", async () => {
  const charges: Program = async ({ step, attempt }, { note }) => {
    await step(`charge-${attempt}`, () => note("charge"));
    await step("ship", down);
  };
  assert.equal((await finish(charges)).notes.length, 3);
  const { run } = await finish(({ step, attempt }) => step(`ship-${attempt}`, down));
  assert.deepEqual([run.attempt, run.error?.endsWith("names must be the same in every attempt")], [4, true]);
});

test("the timeout applies to each step, a value that comes within 30 seconds counts, and otherwise the outcome is unknown", async () => {
  const { notes, run } = await finish(
    async ({ step }, { note, pawl }) => {
      for (const name of ["a", "b", "c"]) await step(name, () => pawl.delay("50s"));
      await step("long", () => pawl.delay("1h"), { timeout: "2h" });
      note(await step("late", () => pawl.delay("89s").then(() => "counts")));
      const hung = [({ signal }: { signal: AbortSignal }) => pawl.delay("1h", { signal }), () => pawl.delay("1h")];
      for (const [at, work] of hung.entries()) await step(`hung${at}`, work).catch(({ name, outcome }: StepError) => note([name, outcome]));
    },
    { timeout: "1m", retry: { attempts: 1 } },
  );
  assert.deepEqual(notes, ["3839 counts", "3899 TimeoutError,unknown", "3989 TimeoutError,unknown"]);
  assert.deepEqual([run.status, run.attempt], ["completed", 1]);
});

test("timers run side by side, and the run shows them with its progress", async () => {
  await using play = await start(({ step, sleep, progress }, { note }) => {
    progress({ sent: 0 });
    return Promise.all([7, 1, 3].map((hours) => sleep(`wait${hours}`, `${hours}h`).then(() => step(`mail${hours}`, () => note(hours)))));
  });
  const { waits, progress } = await play.pawl.status(play.id);
  assert.deepEqual([waits?.map(({ name }) => name), progress], [["wait1", "wait3", "wait7"], { sent: 0 }]);
  assert.match((await play.pawl.client.jobs.why(play.id)).text, /^It is sleeping in wait1 until 01:00\. It is sleeping in wait3/);
  await play.pawl.advance("2h");
  await play.pawl.wake(play.id);
  await play.pawl.advance("1d");
  assert.deepEqual([play.notes, (await play.run()).status], [["3600 1", "7200 3", "25200 7"], "completed"]);
});

test("the log decides a race, and its loser stops nothing", async () => {
  const race =
    (payTakes: string): Program =>
    async ({ step, sleep }, { note, pawl }) => {
      const winner = await Promise.race([
        sleep("limit", "10s").then(() => "refund"),
        step("pay", () => pawl.delay(payTakes)).then(() => "ship"),
      ]);
      await turn();
      await step(winner, () => note(winner));
      await sleep("rest", "1h");
      note(winner);
    };
  assert.deepEqual((await finish(race("1s"))).notes, ["1 ship", "3601 ship"]);
  assert.deepEqual((await finish(race("1m"))).notes, ["10 refund", "3610 refund"]);
});

test("a handler that goes on after its run was suspended fails the run", async () => {
  const outside = Promise.withResolvers<void>();
  await using play = await start(async ({ step, sleep }, { note }) => {
    await Promise.race([sleep("limit", "300d"), step("a", () => 1)]);
    await outside.promise;
    await step("b", () => note("b"));
  });
  assert.equal((await play.run()).detail, "sleeping");
  outside.resolve();
  await turn();
  assert.deepEqual([play.notes, (await play.run()).error?.endsWith("I/O belongs in steps")], [[], true]);
});

test("after a cancellation no step begins, no catch runs, and onCancel gets the values of the steps in flight", async () => {
  for (const running of [false, true]) {
    const seen: unknown[] = [];
    await using play = await start(
      async ({ step }, { note, pawl }) => {
        const checks = [
          step("check", () => pawl.delay("10s").then(() => 7)),
          step("abortable", ({ signal }) => pawl.delay("5s", { signal })),
        ];
        await Promise.all(checks).catch(note);
        await step("charge", () => note("charge")).finally(() => note("finally"));
      },
      { onCancel: (_, { steps }) => void seen.push(steps) },
    );
    assert.equal(await play.pawl.cancel(play.job, "k", { running }), true);
    await play.pawl.advance("1m");
    const values = running ? { check: 7 } : { check: 7, abortable: undefined };
    assert.deepEqual([play.notes, (await play.run()).status, seen], [[], "cancelled", [values]]);
  }
});

test("a resumed run that is cancelled before its first attempt gets onCancel", async () => {
  const seen: unknown[] = [];
  await using play = await start(({ step }) => step("charge", () => 7).then(() => step("ship", down)), {
    retry: { attempts: 1 },
    onCancel: (_, { steps }) => void seen.push(steps),
  });
  const { queues, deadLetters } = play.pawl.client;
  await queues.pause("default");
  await deadLetters.redrive(play.id, { steps: "resume" });
  await play.pawl.cancel(play.id);
  await queues.resume("default");
  await play.pawl.advance("1m");
  assert.deepEqual(seen, [{ charge: 7 }]);
});

test("set and trigger don't repeat a workflow that has begun, unless they restart it after its onCancel", async () => {
  const order: Program = ({ step, sleep }, { note }) => step("charge", () => note("charge")).then(() => sleep("rest", "1d"));
  await using play = await start(order, { onCancel: (): void => play.note("onCancel") });
  const { pawl, job, id } = play;
  await assert.rejects(pawl.set(job, undefined, { key: "k" }), { code: "conflict", message: /under way; .* use restart/ });
  await assert.rejects(pawl.client.jobs.trigger(id), { code: "conflict" });
  await pawl.set(job, undefined, { key: "k", restart: true });
  await pawl.advance("1s");
  await pawl.client.jobs.trigger(id, { restart: true });
  await pawl.advance("2d");
  assert.deepEqual(play.notes, ["0 charge", "0 onCancel", "0 charge", "1 onCancel", "1 charge"]);
  assert.equal((await pawl.status(id)).status, "completed");
});

test("a resumed run retries a failure only if nothing followed it, and needs force if it may have been undone", async () => {
  for (const sequel of ["nothing", "refund", "outside", "hook"]) {
    let isDown = true;
    await using play = await start(
      async ({ step }, { note }) => {
        await step("charge", () => note("charge"));
        if (sequel === "outside" && isDown) down();
        await step("ship", () => (isDown ? down() : note("ship"))).catch(async (error: unknown) => {
          if (sequel === "refund") await step("refund", () => note("refund"));
          throw error;
        });
      },
      { retry: { attempts: 1 }, ...(sequel === "hook" && { onFailure: () => undefined }) },
    );
    const { deadLetters } = play.pawl.client;
    isDown = false;
    await assert.rejects(play.pawl.set(play.job, undefined, { key: "k" }), /has failed; redrive it/);
    const force = sequel !== "nothing";
    if (force) await assert.rejects(deadLetters.redrive(play.id), { reason: "needs_force" });
    const refusal = sequel === "hook" ? /undone.* It ran charge, ship \(failed\)\./ : /may have been undone.* It ran charge\./;
    if (force && sequel !== "refund") await assert.rejects(deadLetters.redrive(play.id, { steps: "fresh" }), refusal);
    if (force) assert.equal((await deadLetters.redriveAll([{ job_id: play.id }], { steps: "resume" })).refused[0]?.job_id, play.id);
    await deadLetters.redrive(play.id, { steps: "resume", force });
    await play.pawl.advance();
    assert.deepEqual(play.notes, ["0 charge", sequel === "refund" ? "0 refund" : "0 ship"], sequel);
    assert.equal((await play.run()).status, sequel === "refund" ? "failed" : "completed");
  }
});

test("one resume retries all parallel failures, but none that the handler may have compensated for", async () => {
  type Booking = (name: string, takes?: string) => Promise<unknown>;
  const cases: [(book: Booking, ctx: WorkflowContext) => Promise<unknown>, string][] = [
    [(book) => Promise.all([book("a"), book("b"), book("c", "1s")]), "a b c"],
    [(book, { step }) => Promise.all([book("a", "1s"), step("find", () => 1).then(() => book("b"))]), "b a"],
    [(book) => Promise.all([book("car"), book("hotel", "1s")]).catch(() => book("undo")), "undo"],
    [(book, { sleep }) => Promise.race([book("ship", "5s"), sleep("limit", "1s")]).then(() => book("refund")), "refund"],
  ];
  for (const [program, expected] of cases) {
    let booked: string[] | undefined;
    await using play = await start(
      (ctx, { pawl }) =>
        program((name, takes) => ctx.step(name, async () => (takes && (await pawl.delay(takes)), booked?.push(name) ?? down())), ctx),
      { retry: { attempts: 1 } },
    );
    await play.pawl.advance("1m");
    booked = [];
    await play.pawl.client.deadLetters.redrive(play.id, { steps: "resume" });
    await play.pawl.advance("1m");
    assert.deepEqual([booked.join(" "), (await play.run()).status], [expected, "completed"]);
  }
});

test("a run that completes names the work that its handler left behind", async () => {
  const unserved = { type: "unserved", options: {} };
  const cases: [Program, string | undefined][] = [
    [({ step }) => void step("a", () => 1).then(() => step("b", () => 1)), 'the handler returned before step "b" began'],
    [({ step }) => void step("a", down).then(String), 'the handler returned before step "a" succeeded'],
    [({ call }) => void call("a", unserved).then(String), 'call "a" was never awaited'],
    [({ call, sleep }) => Promise.race([call("a", unserved), sleep("limit", "1s")]), undefined],
    [
      ({ step, waitFor }, { pawl, id }) => (void waitFor("paid", { timeout: "1h" }), step("a", () => pawl.signal(id, "paid"))),
      'signal "paid" arrived, but was never read',
    ],
  ];
  for (const [program, expected] of cases) {
    const { run } = await finish(program);
    assert.deepEqual([run.status, run.warning], ["completed", expected]);
  }
});

test("a job can become a workflow while it sleeps, and a stopping worker hands it back between two steps", async () => {
  const calls: string[] = [];
  await using pawl = await testPawl({ jobs: [], now, patience: "1m" });
  const run = async (
    _: void,
    { step, sleep }: { step(name: string, run: () => unknown): unknown; sleep(name: string, until: string): unknown },
  ) => {
    await step("charge", () => calls.push("charge"));
    await sleep("rest", "1h");
    for (const name of ["pack", "ship"]) await step(name, () => (calls.push(name), pawl.delay("5s")));
  };
  const [before, after] = [defineJob("order", { delivery: "at_most_once", run }), defineWorkflow("order", { run })];
  const workFor = async (job: typeof before | typeof after, duration: string): Promise<void> => {
    const stop = new AbortController();
    const working = pawl.work([job], { signal: stop.signal });
    await pawl.advance(duration);
    stop.abort();
    await pawl.advance("1m");
    await working;
  };
  const { id } = await pawl.enqueue(before);
  await workFor(before, "1s");
  await workFor(after, "59m");
  await workFor(before, "1h");
  assert.deepEqual([calls, (await pawl.status(id)).done], [["charge", "pack"], false]);
  await workFor(after, "1m");
  assert.deepEqual([calls, (await pawl.status(id)).status], [["charge", "pack", "ship"], "completed"]);
});
