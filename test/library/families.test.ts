// What bulk actions and redrives do to jobs that have relatives (H44).

import assert from "node:assert/strict";
import { test } from "node:test";
import { redriveAdvice } from "../../src/cli/format/steps.ts";
import type { DeadLetter } from "../../src/client/index.ts";
import { defineJob, defineWorkflow, stopWork } from "../../src/library/index.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";
import { WorkflowPlay, down, now } from "./workflow-play.ts";

const { start } = WorkflowPlay;
const once = { retry: { attempts: 1 } };
const unserved = { type: "unserved", options: {} };

async function letterOf({ client }: TestPawl, type: string): Promise<DeadLetter> {
  for await (const letter of client.deadLetters.list({ job_type: type })) return letter;
  return assert.fail(`${type} has no dead letter`);
}

/** Jobs that fail until the warehouse is repaired. */
function warehouse() {
  const own = { isDown: true, done: [] as string[] };
  const send = (): string => (own.isDown ? down() : (own.done.push("ship"), "sent"));
  const ship = defineJob("ship", { ...once, run: (_payload: void) => send() });
  const packed = defineWorkflow("packed", {
    ...once,
    keep: { failed: "1h" },
    run: (_: void, { step }) => step("pack", () => own.done.push("pack")).then(() => step("ship", send)),
  });
  const middle = defineWorkflow("middle", { run: (_: void, { call }) => call("ship", ship) });
  return Object.assign(own, { ship, packed, middle, others: [ship, packed, middle] });
}

test("a bulk cancel takes ancestors first, although their descendants have earlier rows", async () => {
  for (const middleTeam of ["a", "other"]) {
    const seen: string[] = [];
    const labels = { team: "a" };
    const hooks = { onCancel: () => seen.push("onCancel"), onFailure: () => seen.push("onFailure") };
    const filler = defineJob("filler", { run: (_payload: number) => undefined });
    const middle = defineWorkflow("middle", {
      ...hooks,
      run: (_: void, { call }) => call("leaf", unserved, undefined, { labels }).catch(() => seen.push("catch")),
    });
    const top = defineWorkflow("top", {
      ...hooks,
      run: (_: number, { call, step }) =>
        Promise.all([
          call("middle", middle, undefined, { labels: { team: middleTeam } }).catch(() => seen.push("catch")),
          step("slow", (): Promise<void> => pawl.delay("20s")),
        ]),
    });
    await using pawl: TestPawl = await testPawl({ jobs: [filler, middle, top], now, patience: "30s" });
    const { items } = await pawl.enqueueMany(filler, [1, 2, 3, 4], { in: "1d" });
    await pawl.enqueueMany(top, [1, 2], { labels, in: "1s" });
    for (const item of items) await pawl.cancel(item);
    await pawl.advance("5s");
    await pawl.client.operations.begin({ action: "cancel", select: { labels }, rate: 1 });
    await pawl.advance("1m");
    assert.deepEqual(seen, Array(4).fill("onCancel"), middleTeam);
  }
});

test("a child whose ancestor may have undone its work needs force, by id and in bulk", async () => {
  for (const undoing of ["parent's hook", "grandparent's hook", "grandparent's catch", "nobody"]) {
    const shop = warehouse();
    await using play = await start(
      ({ call, step }) =>
        call("it", undoing === "parent's hook" ? shop.ship : shop.middle).catch(async (error: unknown) => {
          if (undoing.endsWith("catch")) await step("refund", () => 1);
          throw error;
        }),
      { others: shop.others, ...(undoing.endsWith("hook") && { onFailure: () => undefined }) },
    );
    const { pawl } = play;
    const { job_id: id, execution_id: runId, may_be_undone: reason = "none", needs_force: refusal = "none" } = await letterOf(pawl, "ship");
    shop.isDown = false;
    const { changed, refusals } = await pawl.jobs(shop.ship).redrive();
    assert.deepEqual([changed, refusal], [Number(undoing === "nobody"), reason], undoing);
    if (undoing === "nobody") continue;
    const texts = [
      refusals[0]?.message,
      (await pawl.client.deadLetters.redriveAll([{ job_id: id, execution_id: runId as string }])).refused[0]?.message,
      (await pawl.client.jobs.why(id)).text,
      await pawl.client.deadLetters.redrive(id).then(String, String),
      (await pawl.client.deadLetters.redriveAll([{ job_id: id }])).refused[0]?.message,
    ];
    for (const text of texts) assert.ok(text?.includes(`may have been undone, because ${reason}`), text);
    assert.equal((await pawl.client.deadLetters.redrive(id, { force: true })).warning, undefined);
    await pawl.advance();
    assert.deepEqual(shop.done, ["ship"]);
  }
});

test("force works in bulk, and a parent's resume resumes its descendants", async () => {
  for (const way of ["operation", "list", "id"]) {
    const shop = warehouse();
    await using play = await start(({ call }) => call("it", shop.middle), { others: shop.others, onFailure: () => undefined });
    const { pawl, job, id } = play;
    const choice = { steps: "resume", force: true } as const;
    shop.isDown = false;
    assert.equal((await pawl.jobs(job).redrive({ steps: "resume" })).refused, 1);
    const runId = (await letterOf(pawl, "flow")).execution_id as string;
    if (way === "list") await pawl.client.deadLetters.redriveAll([{ job_id: id, execution_id: runId }], choice);
    else await pawl.jobs(job).redrive({ ...choice, ...(way === "id" && { id }) });
    assert.equal(await pawl.result(id), "sent");
  }
});

test("a saga that has refunded says that resuming won't ship, and a bulk retry doesn't either", async () => {
  await using play = await start(
    ({ step }) => step("ship", down).catch((error: unknown) => step("refund", () => 1).then(() => Promise.reject(error))),
    once,
  );
  const { deadLetters } = play.pawl.client;
  const { execution_id: runId, may_be_undone: reason, final_failure: name } = await letterOf(play.pawl, "flow");
  assert.deepEqual([reason, name], ["refund ran after ship had failed", "ship"]);
  for (const choice of [{ steps: "resume" }, { retry: ["ship"] }] as const) {
    assert.equal((await deadLetters.redriveAll([{ job_id: play.id, execution_id: runId as string }], choice)).redriven, 0);
  }
  await assert.rejects(deadLetters.redrive(play.id), { reason: "needs_force", message: /Resuming won't run ship again/ });
});

test("whatever was done to a failed child, its parent can resume, and repeats the child's work only if it is told to", async () => {
  for (const type of ["ship", "packed"] as const) {
    for (const move of ["aside", "delete", "redrive", "expire"]) {
      const shop = warehouse();
      await using play = await start(
        ({ call, step }) => step("charge", () => shop.done.push("charge")).then(() => call("it", shop[type])),
        { others: shop.others },
      );
      const { pawl, id } = play;
      const { deadLetters, jobs } = pawl.client;
      const child = (await letterOf(pawl, type)).job_id;
      shop.isDown = false;
      if (move === "aside") assert.match((await deadLetters.putAside(child, "twice")).warning ?? "", /its parent/);
      if (move === "delete") await jobs.cancel(child);
      if (move === "redrive") await deadLetters.redrive(child, { steps: "resume" });
      await pawl.advance(move === "expire" ? "2h" : "1s");
      // The test clock doesn't stop for `keep`, whose removal takes a few rounds.
      for (let round = 0; round < 5; round++) await pawl.advance("1m");
      const isGone = move === "aside" || move === "delete" || (type === "packed" && move === "expire");
      assert.deepEqual((await letterOf(pawl, "flow")).needs_retry, isGone ? ["it"] : undefined, `${type} ${move}`);
      if (isGone) await assert.rejects(deadLetters.redrive(id, { steps: "resume" }), { field: "retry", message: /repeats/ });
      await pawl.jobs().redrive({ id, steps: "resume", ...(isGone && { retry: ["it"] }) });
      assert.equal(await pawl.result(id), "sent");
      assert.deepEqual(shop.done, ["charge", ...(type === "ship" ? [] : isGone ? ["pack", "pack"] : ["pack"]), "ship"]);
    }
  }
});

test("deleting a descendant and forcing the resume by id repairs a workflow, as 0.5.0 advises", async () => {
  for (const isNested of [false, true]) {
    const shop = warehouse();
    const between = defineWorkflow("between", { run: (_: void, { call }) => call("it", shop.packed) });
    await using play = await start(({ call }) => call("it", isNested ? between : shop.packed), { others: [...shop.others, between] });
    const { pawl, id } = play;
    const { deadLetters, jobs } = pawl.client;
    const child = (await letterOf(pawl, "packed")).job_id;
    const forced = { steps: "resume", force: true } as const;
    shop.isDown = false;
    await deadLetters.putAside(child, "twice");
    await assert.rejects(deadLetters.redrive(id, forced), { field: "retry" });
    await jobs.cancel(child);
    const runId = (await letterOf(pawl, "flow")).execution_id as string;
    assert.equal((await deadLetters.redriveAll([{ job_id: id, execution_id: runId }], forced)).redriven, 0);
    await deadLetters.redrive(id, forced);
    assert.deepEqual([await pawl.result(id), shop.done], ["sent", ["pack", "pack", "ship"]]);
  }
});

test("naming a call also starts over the descendant that was set aside or cancelled", async () => {
  for (const isCancelled of [false, true]) {
    const shop = warehouse();
    const middle = defineWorkflow("slow", { run: (_: void, { call }) => call("ship", shop.ship, undefined, { retry: { attempts: 2 } }) });
    await using play = await start(({ call }) => call("it", middle), { others: [shop.ship, middle] });
    const { pawl, id } = play;
    if (isCancelled) await pawl.jobs(shop.ship).cancel();
    await pawl.advance("1h");
    await pawl.jobs(shop.ship).setAside();
    shop.isDown = false;
    const { refusals } = await pawl.jobs().redrive({ id, steps: "resume" });
    assert.match(refusals[0]?.message ?? "", /repeats its work; to do so, resume with retry: it$/);
    await pawl.advance("1s");
    assert.deepEqual(shop.done, []);
    await pawl.jobs().redrive({ id, retry: ["it"] });
    assert.equal(await pawl.result(id), "sent");
  }
});

test("a bulk redrive doesn't start a workflow over whose descendant has been redriven", async () => {
  const shop = warehouse();
  await using play = await start(({ call }) => call("it", shop.middle), { others: shop.others });
  shop.isDown = false;
  await play.pawl.jobs(shop.ship).redrive();
  assert.equal((await play.pawl.jobs().redrive({ steps: "fresh" })).refused, 2);
  await play.pawl.advance("1m");
  assert.deepEqual(shop.done, ["ship"]);
});

test("a child that is deleted between its parent's resume and the call doesn't start over either", async () => {
  const shop = warehouse();
  await using play = await start(({ call }) => call("it", shop.packed), { others: shop.others });
  const { deadLetters, queues, jobs } = play.pawl.client;
  shop.isDown = false;
  await queues.pause("default");
  await deadLetters.redrive(play.id, { steps: "resume" });
  await jobs.cancel((await letterOf(play.pawl, "packed")).job_id);
  await queues.resume("default");
  await assert.rejects(play.pawl.result(play.id), /repeats its work/);
  await deadLetters.redrive(play.id, { retry: ["it"] });
  assert.deepEqual([await play.pawl.result(play.id), shop.done], ["sent", ["pack", "pack", "ship"]]);
});

test("a hook whose job has completed since needs force", async () => {
  let isDown = true;
  const seen: string[] = [];
  const work = (what: string) => () => (isDown ? down() : seen.push(what));
  const scan = defineJob("scan", { ...once, run: work("run"), onFailure: work("hook") });
  await using pawl = await testPawl({ jobs: [scan], now });
  await pawl.enqueue(scan);
  await pawl.advance("1d");
  isDown = false;
  await pawl.jobs(scan).redrive({ force: true });
  await pawl.advance("1s");
  assert.match((await pawl.jobs().redrive()).refusals[0]?.message ?? "", /has completed since/);
  await pawl.jobs().redrive({ force: true });
  await pawl.advance("1s");
  assert.deepEqual(seen, ["run", "hook"]);
});

test("a new time for a workflow that has begun is refused, since it would add a run", async () => {
  await using play = await start(({ sleep }) => sleep("rest", "1d"));
  const { jobs } = play.pawl.client;
  assert.equal((await jobs.update(play.id, { description: "late" })).warning, undefined);
  await assert.rejects(jobs.update(play.id, { schedule_time: "2027-03-01T01:00:00Z" }), { reason: "needs_restart" });
});

test("a parent hears that its child was cancelled only once the grandchild has ended", async () => {
  const slow = defineJob("slow", { run: (_payload: void): Promise<void> => play.pawl.delay("20s").then(() => play.note("ship")) });
  const middle = defineWorkflow("middle", { run: (_: void, { call }) => call("slow", slow) });
  await using play: WorkflowPlay = await WorkflowPlay.enqueue(
    ({ call }, { note }) => call("it", middle, undefined, { deadline: "5s" }).catch(() => note("catch")),
    { others: [slow, middle] },
  );
  await play.pawl.advance("1m");
  assert.deepEqual(play.notes, ["20 ship", "20 catch"]);
});

test("a bulk cancel names the summaries that it releases, and takes those that have the label", async () => {
  const publish = defineJob("publish", { run: () => undefined });
  await using pawl = await testPawl({ jobs: [publish], now });
  const options = { labels: { user: "ann" }, then: publish };
  const { summary } = await pawl.enqueueMany(unserved, [1, 2], { ...options, key: "other", thenLabels: { user: "bob" } });
  await pawl.enqueueMany(unserved, [1, 2], { ...options, key: "labelled" });
  const { changed, releasedSummaries } = await pawl.jobs().cancel({ labels: options.labels });
  assert.deepEqual([changed, releasedSummaries], [5, { count: 1, ids: [summary.id] }]);
});

test("a final cancellation ends a workflow with its hook even if it has failed, and keeps its key", async () => {
  for (const isFailed of [true, false]) {
    const seen: unknown[] = [];
    await using play = await start(
      async ({ step, waitFor }, { note }) => {
        await step("charge", () => note("charge"));
        await waitFor("payment", { on: "paid", timeout: "1d" });
        await step("ship", down);
      },
      { retry: { attempts: isFailed ? 1 : 9 }, onCancel: (_, ctx) => seen.push(ctx.signals) },
    );
    const { pawl, job, id } = play;
    for (const [at, topic] of ["paid", "note", "note"].entries()) await pawl.signal(id, topic, at);
    await pawl.advance("1s");
    assert.deepEqual([await pawl.cancel(job, "k", { final: true }), await pawl.cancel(id)], [true, false]);
    assert.equal((await pawl.enqueue(job, undefined, { key: "k" })).status, "kept");
    assert.equal((await pawl.jobs(job).redrive({ steps: "resume", force: true })).changed, 0);
    await pawl.advance("1m");
    assert.deepEqual(seen, [{ payment: { topic: "paid", value: 0 }, note: { topic: "note", value: 1 } }]);
    assert.deepEqual([play.notes, (await pawl.status(id)).status], [["0 charge"], "cancelled"]);
    if (isFailed) assert.match((await pawl.client.jobs.why(id)).text, /^It was cancelled after it had failed/);
    assert.match((await pawl.client.jobs.why(id)).next_step ?? "", /keeps its ID/);
    await pawl.client.jobs.cancel(id);
    assert.equal((await pawl.enqueue(job, undefined, { key: "k" })).status, "submitted");
  }
});

test("a bulk cancel that stops attempts also stops a child that went with its parent before its own turn", async () => {
  const slow = defineJob("slow", {
    run: (_: void, { signal }): Promise<void> => play.pawl.delay("4s").then(() => play.note(signal.aborted)),
  });
  await using play: WorkflowPlay = await WorkflowPlay.enqueue(({ call }) => call("it", slow), { others: [slow] });
  await play.pawl.advance();
  await play.pawl.client.operations.begin({ action: "cancel", select: {}, all: true, running: "cancel", rate: 1 });
  await play.pawl.advance("1m");
  assert.deepEqual(play.notes, ["4 true"]);
});

test("a resume is refused if the failure has stopped a child, and starts it over if it is named", async () => {
  for (const way of ["stopOnFailure", "stopWork", "refund"]) {
    for (const isNamed of [false, true]) {
      const shop = warehouse();
      await using play = await start(
        (ctx) =>
          Promise.all([
            ctx.call("ship", shop.ship, undefined, { retry: { attempts: 2, delay: "4m" } }),
            ctx.sleep("rest", "5s").then(() => ctx.step("bill", () => shop.isDown && down(), once)),
          ]).catch(async (error: unknown) => {
            if (way !== "stopOnFailure") await stopWork(ctx, "stop");
            if (way === "refund") await ctx.step("refund", () => 1);
            throw error;
          }),
        { others: shop.others, stopOnFailure: way === "stopOnFailure" },
      );
      const { pawl, job, id } = play;
      await pawl.advance("1m");
      const letter = await letterOf(pawl, job.type);
      const advice = redriveAdvice(letter, await pawl.client.executions.get(String(letter.execution_id)));
      assert.match(advice, way === "refund" ? /after bill failed, these also ended: ship, refund;/ : /--retry ship$/, way);
      shop.isDown = false;
      const retry = [...(way === "refund" ? ["bill"] : []), ...(isNamed ? ["ship"] : [])];
      const choice = { force: way === "refund", ...(retry.length > 0 && { retry }) };
      const reply = await pawl.client.deadLetters.redrive(id, choice).then(String, String);
      await pawl.advance("1m");
      const seen = [reply.endsWith("retry: ship"), (await pawl.status(id)).status, shop.done];
      assert.deepEqual(seen, isNamed ? [false, "completed", ["ship"]] : [way !== "refund", "failed", []], way);
    }
  }
});
