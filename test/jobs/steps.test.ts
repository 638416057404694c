// Tests what steps, sleeps and redrives do to the replicated state (H30).

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec, WhenSpec } from "../../src/definition/spec.ts";
import type { RedriveSteps } from "../../src/jobs/commandtypes.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { findDefinition } from "../../src/jobs/tables/definitionrows.ts";
import { extrasOf, startAbout } from "../../src/jobs/views/abouts.ts";
import { limits } from "../../src/limits.ts";
import { at, daily, fieldsOf, HOUR, NOON, spec } from "./machine.ts";
import { StepPlay } from "./stepplay.ts";
import { batchOf } from "./upsertplay.ts";

const ONCE = { delivery: "at_most_once" } as const;
const PAGE = "x".repeat(limits.stepPageBytes);
const redrive = (play: StepPlay, steps?: RedriveSteps, jobId = "j"): string => play.ask({ kind: "redrive", jobId, steps });

function started(policy?: Partial<ClassSpec>, when?: WhenSpec): [StepPlay, number] {
  const play = new StepPlay();
  return [play, play.run("j", policy, when)];
}

/** Stores enough step data to need two rows, then fails the run so that it becomes a dead letter. Returns the run's key. */
function giveUp(play: StepPlay, slot: number): string {
  const key = play.keyOf(slot);
  play.store(slot, "big", PAGE);
  play.store(slot, "charge");
  play.machine.result(slot, "failed");
  return key;
}

function restore({ machine }: StepPlay): void {
  machine.entry([{ kind: "restored", reason: "restore", clusterId: "new", atMs: NOON, catchUp: true, tokenFloor: 1_000 }]);
  machine.up("a");
}

test("H30a: only the attempt that is running or cancelling can store a step", () => {
  const [play, slot] = started();
  const first = play.state.live.token[slot];
  play.fail(slot);
  assert.deepEqual([play.store(slot, "late"), play.askForRoom(slot)], ["stale_token", "stale_token"]);
  play.after(0);
  assert.equal(play.store(slot, "late", "1", first), "stale_token");
  assert.equal(play.ask({ kind: "cancel_execution", executionId: play.idOf(slot) }), "cancelling");
  assert.deepEqual([play.store(slot, "charge"), play.stored(slot)], ["stored", ["charge=1"]]);
  play.machine.result(slot, "cancelled");
  assert.equal(play.store(slot, "ship"), "stale_token");
});

test("H30b, H30c: steps keep their order and first value across pages, and sleeps have their own names", () => {
  const [play, slot] = started();
  const steps = Object.entries({ a: PAGE, b: "", ü: '"€"', d: PAGE, nap: "1" });
  for (const [name, value] of steps) play.store(slot, name, value);
  for (const [name] of steps) assert.equal(play.store(slot, name, "2"), "stored");
  assert.equal(play.write(slot, [{ name: "a", kind: "failure", value: "{}", durationMs: 0 }]), "stored");
  play.sleep(slot);
  assert.deepEqual(play.stored(slot), [...steps.map((step) => step.join("=")), "nap="]);
});

test("H30c: a node that has lost a row of steps stops", () => {
  for (const key of [coldKeys.stepLog(1), coldKeys.stepPage(1, 0)]) {
    const [play, slot] = started();
    for (const name of ["a", "b"]) play.store(slot, name, PAGE);
    play.machine.cold.del(key);
    assert.throws(() => play.stored(slot), { code: "quarantined" });
  }
});

test("H30d: a sleep ends on time, whatever a repeated result, a lowered clock or an early plan says", () => {
  for (const length of [{ forMs: 48 * HOUR }, { untilMs: NOON + 48 * HOUR - 0.5 }]) {
    const [play, slot] = started();
    const { machine } = play;
    play.sleep(slot, { name: "nap", ...length });
    play.after(HOUR);
    play.sleep(slot, { name: "nap", ...length });
    assert.equal(machine.one({ kind: "lowerClock", toMs: NOON }).kind, "done");
    machine.clockMs = NOON;
    machine.start(slot, 1);
    assert.deepEqual(machine.restarted().image(), machine.image());
    assert.deepEqual([play.after(48 * HOUR - 1), play.after(1)], ["sleeping", "running"]);
  }
});

test("waking ends a sleep early, and the history keeps names and times but no values", () => {
  const [play, slot] = started();
  const wake = (): string => play.ask({ kind: "wake", executionId: play.idOf(slot) });
  play.after(50);
  play.write(slot, [{ name: "charge", kind: "step", value: PAGE, durationMs: 20 }]);
  assert.match(wake(), /isn't sleeping/);
  play.sleep(slot);
  assert.deepEqual([play.after(50), wake(), play.after(50)], ["sleeping", "woken", "running"]);
  play.machine.result(slot, "completed", 0, "42");
  assert.match(wake(), /already finished/);
  const timeline = [
    { name: "charge", kind: "step", attempt: 1, startAtMs: NOON + 30, endAtMs: NOON + 50 },
    { name: "nap", kind: "sleep", attempt: 1, startAtMs: NOON + 50, endAtMs: NOON + 100 },
  ];
  assert.deepEqual(extrasOf(play.state, 1, "j"), { atMs: NOON + 150, result: "42", timeline });
  assert.deepEqual(play.machine.cold.under("steps/"), []);
});

const later = spec(at(NOON + 9 * HOUR));
const stops: Readonly<Record<string, (play: StepPlay, slot: number) => unknown>> = {
  "cancelling the run": (play, slot) => play.ask({ kind: "cancel_execution", executionId: play.idOf(slot) }),
  "deleting the job": (play) => play.ask({ kind: "cancel", jobId: "j", running: "leave" }),
  "setting the job again": (play) => play.ask(batchOf({ ifExists: "replace" }, ["j", later])),
  "a replacement by apply": ({ machine }) =>
    machine.one({ kind: "replace", key: undefined, ref: machine.ref("j"), jobId: "j", nextDueMs: NOON + 9 * HOUR, ...fieldsOf(later) }),
};
for (const [name, stop] of Object.entries(stops)) {
  test(`H30d: ${name} ends a sleeper, and a run that asks to sleep afterward`, () => {
    for (const isAsleep of [true, false]) {
      const [play, slot] = started();
      play.store(slot, "charge", PAGE);
      if (isAsleep) play.sleep(slot);
      stop(play, slot);
      if (!isAsleep) play.sleep(slot);
      assert.match(play.endings, isAsleep ? /^cancelled: .*while it slept$/ : /^cancelled: .*before its sleep began$/);
    }
  });
}

test("H30e: sleeps and snoozes use no retries, and only a new step renews them", () => {
  const [play, slot] = started();
  const failTwice = (): void => {
    for (let left = 2; left > 0; left--) {
      play.sleep(slot, { forMs: 5, reason: "429" });
      assert.deepEqual([play.after(4), play.after(1)], ["retrying", "running"]);
      play.fail(slot);
      assert.equal(play.after(0), "running");
    }
  };
  failTwice();
  play.store(slot, "charge");
  failTwice();
  play.sleep(slot);
  play.after(HOUR);
  failTwice();
  play.store(slot, "charge");
  play.fail(slot);
  assert.deepEqual([play.endings, play.machine.history[0]?.attempts], ["failed: boom", 14]);
});

test("H30e: a run that keeps making progress outlives any number of lost nodes", () => {
  const [play, slot] = started();
  for (let lost = 0; lost <= limits.lossesMax; lost++) {
    play.store(slot, `step ${lost}`);
    play.machine.up("a");
    assert.equal(play.after(limits.requeueDelayMaxMs), "running");
  }
});

test("H30e: an at-most-once run wakes, but is neither snoozed nor repeated after a loss", () => {
  const [play, slot] = started(ONCE);
  play.sleep(slot);
  assert.equal(play.after(HOUR), "running");
  play.machine.up("a");
  play.sleep(play.run("k", ONCE), { forMs: 1 });
  assert.match(play.endings, /^unknown: its node was lost, failed: an at-most-once job can't be retried/);
});

test("H30g: a step beyond a limit fails its run without retries, and is named", () => {
  const { stepsMax, largeValuesMaxBytes: stepsMaxBytes, largeValueMaxBytes: stepValueMaxBytes } = limits;
  const cases = [
    [stepsMax, 0, ""],
    [stepsMaxBytes / stepValueMaxBytes, stepValueMaxBytes, "1"],
    [1, 1, "é".repeat(stepValueMaxBytes / 2 + 1)],
  ] as const;
  for (const [count, bytes, last] of cases) {
    const [play, slot] = started();
    const steps = Array.from(
      { length: count },
      (_, i) => ({ name: `s${i}`, kind: "step", value: "x".repeat(bytes), durationMs: 0 }) as const,
    );
    assert.deepEqual([play.write(slot, steps), play.store(slot, "s0"), play.store(slot, "last", last)], ["stored", "stored", "too_large"]);
    assert.match(play.endings, /^failed: step "last"/);
    assert.equal(play.machine.watched.at(-1)?.what, "void");
  }
});

test("a malformed, repeated or endless sleep fails its run, and so does a bad name", () => {
  const tooLong = JSON.stringify({ name: "long", forMs: limits.sleepMaxMs + 1 });
  for (const text of ["", "null", "7", '{"name":7,"forMs":1}', '{"name":"a"}', '{"untilMs":1e999}', '{"name":"nap","forMs":1}', tooLong]) {
    const [play, slot] = started();
    play.sleep(slot, { name: "nap", untilMs: -1 });
    play.after(0);
    play.machine.result(slot, "snoozed", 0, text);
    assert.match(play.endings, /^failed: .*(within a year|name must be|already over)/, text);
  }
  const [play, slot] = started();
  assert.deepEqual([play.store(slot, "a\nb"), play.after(HOUR)], ["invalid", ""]);
});

test("a run can't snooze forever", () => {
  const [play, slot] = started();
  for (let left = limits.snoozesMax; left >= 0; left--) {
    play.sleep(slot, { forMs: 0 });
    play.machine.start(slot, 1);
  }
  assert.deepEqual([play.endings, play.machine.history[0]?.attempts], ["failed: snoozed more than 10000 times", limits.snoozesMax + 1]);
});

test("H30f: a redrive must say whether to resume, which keeps the steps and their key, or to start fresh", () => {
  const [play, first] = started();
  play.sleep(first, { forMs: 0 });
  play.after(0);
  const key = giveUp(play, first);
  for (let round = 0; round < 2; round++) {
    assert.match(redrive(play), /2 stored steps/);
    assert.equal(redrive(play, "resume"), "redriven");
    const slot = play.machine.only("j");
    assert.deepEqual([play.keyOf(slot), play.stored(slot)], [key, [`big=${PAGE}`, "charge=1"]]);
    while (play.after(0) === "running") play.fail(slot);
    assert.equal(play.machine.history.at(-1)?.attempts, 3);
  }
  redrive(play, "fresh");
  assert.deepEqual(play.stored(play.machine.only("j")), []);
  assert.notEqual(play.keyOf(play.machine.only("j")), key);
});

test("H30f: a run that failed in its first step resumes with the same key", () => {
  const [play, slot] = started();
  const key = play.keyOf(slot);
  for (let round = 0; round < 2; round++) {
    play.machine.result(play.machine.only("j"), "failed");
    redrive(play, "resume");
    assert.deepEqual([play.after(0), play.keyOf(play.machine.only("j"))], ["running", key]);
  }
});

test("H30f: resuming needs the payload that the steps ran with, even if it changed during the run", () => {
  const [play, slot] = started({}, daily);
  play.update(spec(daily, { hasPayload: true }, { payload: 2 }));
  giveUp(play, slot);
  assert.match(redrive(play, "resume"), /payload or inputs have changed/);
  play.update(spec(daily, { priority: "high" }));
  assert.equal(redrive(play, "resume"), "redriven");
});

test("H30f: an alert's message can't resume, because its steps never saw the newer events", () => {
  const [play, slot] = started();
  play.add("page", spec({ kind: "alert", on: ["failed"], match: {}, everyMs: HOUR }, { overlap: "queue" }));
  play.machine.result(slot, "failed");
  play.after(HOUR);
  giveUp(play, play.machine.only("page"));
  assert.match(redrive(play, "resume", "page"), /may have other events/);
  assert.equal(redrive(play, "fresh", "page"), "redriven");
});

function runAgain(play: StepPlay, outcome: "completed" | "failed"): void {
  play.ask(batchOf({ ifExists: "replace" }, ["j", later]));
  play.after(9 * HOUR);
  assert.deepEqual(play.stored(play.machine.only("j")), []);
  play.machine.result(play.machine.only("j"), outcome);
}

const disposals: Readonly<Record<string, (play: StepPlay) => unknown>> = {
  "it is dismissed": (play) => play.ask({ kind: "put_aside", jobId: "j", reason: "" }),
  "its job is deleted": (play) => play.ask({ kind: "cancel", jobId: "j", running: "leave" }),
  "a newer run completes": (play) => runAgain(play, "completed"),
  "a newer run fails": (play) => runAgain(play, "failed"),
  "it ages out": ({ machine }) =>
    machine.entry([
      { kind: "dropHistory", beforeDay: 30_000 },
      { kind: "forget", keys: [coldKeys.ended("j")] },
    ]),
};
for (const [name, dispose] of Object.entries(disposals)) {
  test(`H30f: a dead letter's steps are deleted when ${name}`, () => {
    const [play, slot] = started();
    giveUp(play, slot);
    assert.equal(play.machine.cold.under("steps/").length, 2);
    dispose(play);
    assert.deepEqual([play.machine.cold.under("steps/"), play.state.steps.total.bytes], [[], 0]);
  });
}

test("H30d: a restore keeps sleepers and keys. An at-most-once sleeper ends as unknown, and sleeps on if it is resumed", () => {
  const [play, once] = started(ONCE);
  const other = play.run("k");
  const keys = [once, other].map((slot) => play.keyOf(slot));
  for (const slot of [once, other]) play.sleep(slot);
  restore(play);
  assert.deepEqual([play.endings, redrive(play, "resume")], ["unknown: restore", "redriven"]);
  assert.deepEqual([play.after(HOUR - 1), play.after(1)], ["sleeping sleeping", "running running"]);
  assert.deepEqual([play.keyOf(play.machine.only("j")), play.keyOf(other)], keys);
});

test("an old definition stays until its last sleeper ends", () => {
  const [play, first] = started({ timeoutMs: HOUR }, daily);
  const [second, third] = [play.trigger(), play.trigger()];
  for (const slot of [first, second, third]) play.sleep(slot);
  play.update(spec(daily));
  play.trigger();
  const isKept = [second, first, third].map((slot) => {
    play.ask({ kind: "cancel_execution", executionId: play.idOf(slot) });
    return findDefinition(play.state, play.machine.job("j"), 1) !== undefined;
  });
  assert.deepEqual(isKept, [true, true, false]);
});

test("a run that is resumed in the middle of a sleep counts for overlap", () => {
  const [play, slot] = started({ ...ONCE, overlap: "queue" }, daily);
  play.sleep(slot);
  restore(play);
  redrive(play, "resume");
  play.trigger();
  assert.deepEqual([play.after(0), play.after(HOUR)], ["sleeping queued", "running queued"]);
});

test("an alert doesn't count sleeps as attempts", () => {
  const [play, slot] = started();
  play.add("page", spec({ kind: "alert", on: ["failed"], match: {}, everyMs: HOUR }, { overlap: "queue" }));
  play.sleep(slot);
  play.after(HOUR);
  play.machine.result(slot, "failed");
  assert.equal(play.state.alerts.rows.get(play.machine.job("page"))?.events[0]?.attempts, 1);
});

test("an upstream result that expires during a sleep is reported as omitted", () => {
  for (const [outcome, text, hasRecord] of [
    ["completed", "42", false],
    ["completed", "42", true],
    ["warned", "result omitted: big\n", false],
  ] as const) {
    const [play, first] = started();
    const { machine, state } = play;
    play.add("next", spec({ kind: "after", upstreams: [{ jobId: "j", on: "success" }] }, { overlap: "queue" }));
    machine.result(first, outcome, 0, text);
    play.after(0);
    const slot = machine.only("next");
    play.sleep(slot);
    machine.entry([
      { kind: "dropHistory", beforeDay: 30_000 },
      { kind: "forget", keys: [coldKeys.about(1)] },
    ]);
    for (const { number } of state.segments.list()) state.segments.drop(number);
    const about = startAbout(state, slot, findDefinition(state, machine.job("next"), 1), () =>
      hasRecord ? machine.history[0] : undefined,
    );
    assert.match(about, /"resultOmitted":"(its run is no longer|it was removed)/, `${outcome} ${hasRecord}`);
  }
});

test("a result is kept as long as its history record, however early the run began", () => {
  const [play, slot] = started();
  play.machine.result(slot, "failed");
  redrive(play);
  play.after(HOUR);
  play.machine.result(play.machine.only("j"), "completed", 0, "42");
  assert.equal(extrasOf(play.state, 2, "j")?.atMs, NOON + HOUR);
});
