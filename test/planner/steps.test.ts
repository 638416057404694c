// Tests when and where runs with steps start: workers, pauses, overlap policies, quotas and fairness (H30).

import assert from "node:assert/strict";
import { test } from "node:test";
import { stepsAtStart } from "../../src/jobs/workflows/rules.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { amounts, everywhere } from "../jobs/copyplay.ts";
import { at, daily, HOUR, hourly, spec } from "../jobs/machine.ts";
import { liveSlots, StepPlay } from "../jobs/stepplay.ts";

const LONG = { name: "nap", forMs: 1.5 * HOUR };
const SHOP = { namespace: "shop" };
const QUOTA = settingNames.namespace("shop");

test("H30c: a run with steps waits for a worker that supports them, and holds up no other run of its job", () => {
  const play = new StepPlay();
  const { machine, state } = play;
  const slot = play.run("j", {}, daily);
  play.sleep(slot);
  play.lose("a");
  for (const name of ["old", "new"]) play.attach(name, []);
  const [old = 0, session = 0] = ["old", "new"].map((name) => state.nodes.find(name)?.session);
  play.after(HOUR);
  play.trigger();
  machine.start(slot, old);
  assert.equal(play.after(0), "sleeping running");
  machine.one({ kind: "storeSteps", key: undefined, session, writes: [] });
  assert.deepEqual([play.after(0), state.live.session[slot]], ["running running", session]);
});

test("a sleep or a retry continues with its own job type after the job has changed", () => {
  const play = new StepPlay();
  play.set(settingNames.offer("a"), { ...amounts, types: ["noop"] });
  play.sleep(play.run("j", {}, daily));
  play.fail(play.trigger(), HOUR);
  play.update(spec(daily, { jobType: "http" }));
  assert.equal(play.after(HOUR), "running running");
});

test("a sleeper holds no slot and no concurrency key, and needs the key again to wake", () => {
  const play = new StepPlay();
  const keyed = { concurrencyKey: "default/card" };
  play.sleep(play.run("j", keyed));
  assert.equal(play.machine.running("a"), 0);
  const other = play.run("k", keyed);
  assert.equal(play.after(HOUR), "sleeping running");
  play.machine.result(other, "completed");
  assert.equal(play.after(0), "running");
});

test("pausing a job doesn't delay waking, but pausing its queue does", () => {
  const play = new StepPlay();
  play.sleep(play.run("j", {}, daily));
  assert.equal(play.ask({ kind: "pause", jobId: "j" }), "paused");
  play.set(settingNames.queueHalt("default"), { by: "anna", atMs: 1, reason: "" });
  assert.equal(play.after(HOUR), "sleeping");
  play.set(settingNames.queueHalt("default"), undefined);
  assert.equal(play.after(0), "running");
});

test("H30e: the leader's timeout doesn't count earlier sleeps as attempts", () => {
  const play = new StepPlay();
  const slot = play.run("j", { timeoutMs: 1_000 });
  for (const name of ["a", "b", "c"]) {
    play.sleep(slot, { name, forMs: HOUR });
    play.after(HOUR);
  }
  assert.equal(play.after(HOUR), "retrying");
});

test("a dependent job waits for a sleeper", () => {
  const play = new StepPlay();
  const slot = play.run();
  play.add("next", spec({ kind: "after", upstreams: [{ jobId: "j", on: "success" }] }, { overlap: "queue" }));
  play.sleep(slot);
  assert.deepEqual([play.after(1), play.after(HOUR)], ["sleeping", "running"]);
  play.machine.result(slot, "completed");
  assert.deepEqual([play.after(1), play.machine.liveOf("next").length], ["running", 1]);
});

test("an every-node job's sleeper waits for its own node, and is cancelled once that node is gone", () => {
  const play = new StepPlay(["a", "b"]);
  play.add("j", everywhere(daily));
  play.after(24 * HOUR);
  for (const slot of liveSlots(play.state)) play.sleep(slot);
  play.lose("b");
  play.after(HOUR);
  assert.deepEqual(
    ["j@a", "j@b"].map((jobId) => play.machine.stateOf(play.machine.only(jobId))),
    ["running", "sleeping"],
  );
  play.gone.add("b");
  assert.equal(play.endings, "cancelled: cancelled while it slept");
});

for (const [overlap, ...expected] of [
  ["allow", "sleeping running", ""],
  ["skip", "sleeping", "skipped: overlap"],
  ["queue", "sleeping", ""],
  ["cancel_running", "running", "cancelled: cancelled while it slept"],
] as const) {
  test(`H30h: a sleeper is unfinished for overlap ${overlap}`, () => {
    const play = new StepPlay();
    play.sleep(play.run("j", { overlap }, hourly), LONG);
    assert.deepEqual([play.after(HOUR), play.endings], expected);
  });
}

test("H30h: with overlap queue, neither a trigger nor a resumed run starts between another run's steps", () => {
  const play = new StepPlay();
  const failed = play.run("j", { overlap: "queue" }, daily);
  play.store(failed, "charge");
  play.machine.result(failed, "failed");
  const slot = play.trigger();
  play.sleep(slot);
  play.ask({ kind: "redrive", jobId: "j", steps: "resume" });
  play.trigger();
  assert.deepEqual([play.after(0), play.after(HOUR)], ["sleeping queued queued", "running queued queued"]);
  play.fail(slot, HOUR);
  assert.deepEqual([play.after(0), play.after(HOUR)], ["retrying queued queued", "running queued queued"]);
  play.machine.result(slot, "completed");
  assert.match(play.after(0), /^(running queued|queued running)$/);
});

test("H30h: sleepers don't block each other after the policy becomes stricter, but they block a new scheduled run", () => {
  for (const [overlap, version] of [["queue"], ["skip"], ["skip", 7]] as const) {
    const play = new StepPlay(undefined, undefined, version);
    const first = play.run("j", {}, hourly);
    play.sleep(first, { name: "nap", forMs: 2.2 * HOUR });
    play.after(HOUR);
    play.sleep(play.machine.liveOf("j")[1] as number, LONG);
    play.after(HOUR);
    play.fail(play.machine.liveOf("j")[2] as number);
    play.update(spec(hourly, { overlap }));
    assert.deepEqual([play.after(0), play.after(0.3 * HOUR)], ["sleeping sleeping queued", "running sleeping queued"]);
  }
});

test("H30g: runs beyond a quota wait in order before their first step, without using an attempt", () => {
  const play = new StepPlay();
  play.set(QUOTA, { stepRuns: 1 });
  const [first = 0, second = 0, third = 0, late = 0] = ["a", "b", "c", "d"].map((id) =>
    play.run(id, { ...SHOP, delivery: "at_most_once" }),
  );
  const mustAsk = (slot: number): boolean => stepsAtStart(play.state, slot)?.mustAsk === true;
  assert.deepEqual([mustAsk(first), mustAsk(play.run("elsewhere"))], [true, false]);
  assert.deepEqual(
    [first, first, second, third].map((slot) => play.askForRoom(slot)),
    ["stored", "stored", "capacity", "capacity"],
  );
  play.machine.start(second, 1);
  assert.equal(play.after(HOUR), "running queued queued running running");
  play.machine.result(first, "completed");
  assert.equal(play.askForRoom(late), "capacity");
  assert.deepEqual([play.after(0), mustAsk(second)], ["running queued queued running", false]);
  play.ask({ kind: "cancel", jobId: "c", running: "leave" });
  play.set(QUOTA, undefined);
  assert.equal(play.after(0), "running running running");
});

test("H30g: a byte quota never stops a run halfway, and counts dead letters", () => {
  const play = new StepPlay();
  play.set(QUOTA, { stepBytes: 3 });
  const slot = play.run("j", SHOP);
  assert.deepEqual([play.askForRoom(slot), play.store(slot, "a", "123"), play.store(slot, "b")], ["stored", "stored", "stored"]);
  play.sleep(slot);
  assert.deepEqual([play.askForRoom(play.run("k", SHOP)), play.after(HOUR)], ["capacity", "running queued"]);
  play.machine.result(slot, "failed");
  assert.equal(play.after(0), "queued");
  play.ask({ kind: "put_aside", jobId: "j", reason: "" });
  assert.equal(play.after(0), "running");
});

test("H30h: sleepers leave the live table to other runs, and wake even if it is full", () => {
  const play = new StepPlay(["a"], 2);
  for (const jobId of ["a", "b", "c", "d"]) play.sleep(play.run(jobId));
  const slot = play.run("j", {}, daily);
  assert.deepEqual([stepsAtStart(play.state, slot)?.mustAsk, play.askForRoom(slot)], [true, "capacity"]);
  // This worker sends a step without first asking whether there is room. The work has already been done, so the step is stored anyway, and
  // the run keeps occupying an ordinary row of the live table.
  assert.equal(play.store(play.trigger(), "charge"), "stored");
  assert.match(play.ask({ kind: "trigger", jobId: "j" }), /unfinished runs was reached/);
  assert.equal(play.after(HOUR), "running running running running queued running");
});

test("H30h: runs that wait for their namespace's quota leave the live table to other runs", () => {
  const play = new StepPlay(["a"], 2);
  play.set(QUOTA, { stepRuns: 1 });
  for (const jobId of ["a", "b", "c", "d"]) play.askForRoom(play.run(jobId, SHOP));
  for (const jobId of ["other", "another"]) assert.equal(play.machine.stateOf(play.run(jobId)), "running");
});

test("H30h: runs that wake together take turns with new jobs, and with another namespace's sleepers", () => {
  const play = new StepPlay();
  const { machine, state } = play;
  machine.up("a", { slots: 1 });
  for (let i = 0; i < 10; i++) play.sleep(play.run(`order-${i}`, { ...SHOP, queue: "default" }));
  play.sleep(play.run("mail", { namespace: "mail", queue: "default" }), LONG);
  play.after(2 * HOUR);
  for (let i = 0; i < 5; i++) play.add(`new-${i}`, spec(at(machine.clockMs)));
  const running = (): number => liveSlots(state).find((slot) => state.occupies(slot)) as number;
  const order = Array.from({ length: 6 }, () => {
    machine.result(running(), "completed");
    play.after(0);
    return state.spaceOf(state.live.job[running()] as number).name;
  });
  assert.deepEqual(order, ["default", "mail", "default", "shop", "default", "shop"]);
});
