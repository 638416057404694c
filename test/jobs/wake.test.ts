// Waking jobs, what a trigger repeats, and the actions that a job offers (H33).

import assert from "node:assert/strict";
import { test } from "node:test";
import { introducedIn } from "../../src/base/state-versions.ts";
import { offeredActions } from "../../src/jobs/views/actions.ts";
import { everywhere, Play } from "./copyplay.ts";
import { at, HOUR, hourly, Machine, NOON, spec } from "./machine.ts";
import { StepPlay } from "./stepplay.ts";
import { batchOf } from "./upsertplay.ts";

const retry = { maxAttempts: 2, backoff: "fixed", initialMs: HOUR, maxMs: HOUR, multiplier: 1, jitter: 0 } as const;
const later = spec(at(NOON + HOUR));
const offered = ({ machine }: Play): string => offeredActions(machine.state, "j").actions.join(" ");

/** Also checks that waking was offered if and only if it is accepted. */
function wake(play: Play): string {
  const isOffered = offered(play).includes("wake");
  const reply = play.ask({ kind: "wake_job", jobId: "j" });
  assert.equal(isOffered, reply === "woken", reply);
  return reply;
}

test("waking a run or its job ends the backoff, and the attempt counts as usual", () => {
  for (const isByJob of [true, false]) {
    const play = new StepPlay();
    const slot = play.run("j", { retry });
    assert.match(wake(play), /already running/);
    play.fail(slot, HOUR);
    assert.equal(offered(play), "wake trigger update cancel_run cancel");
    assert.equal(isByJob ? wake(play) : play.ask({ kind: "wake", executionId: play.idOf(slot) }), "woken");
    assert.match(wake(play), /already due/);
    assert.equal(play.after(0), "running");
    play.fail(slot, HOUR);
    assert.deepEqual([play.after(2 * HOUR), play.endings, offered(play)], ["", "failed: boom", "redrive put_aside cancel"]);
  }
});

test("a wake that names a wait ends no other", () => {
  const play = new StepPlay();
  play.fail(play.run("j", { retry }), HOUR);
  assert.match(play.ask({ kind: "wake_job", jobId: "j", only: "sleeping" }), /j isn't sleeping/);
  assert.equal(play.after(0), "retrying");
  assert.deepEqual([play.ask({ kind: "wake_job", jobId: "j", only: "retrying" }), play.after(0)], ["woken", "running"]);
});

test("a woken one-off job doesn't run again at its old time, even after a pause", () => {
  const play = new StepPlay();
  play.add("j", later);
  assert.deepEqual([wake(play), play.after(0)], ["woken", "running"]);
  for (const kind of ["pause", "resume"] as const) play.ask({ kind, jobId: "j" });
  play.machine.result(play.machine.only("j"), "completed");
  assert.deepEqual([play.after(2 * HOUR), play.endings, offered(play)], ["", "completed", ""]);
});

test("a job that was set during an attempt is woken, and waits for that attempt", () => {
  const play = new StepPlay();
  const slot = play.run();
  play.ask(batchOf({ ifExists: "replace" }, ["j", later]));
  assert.deepEqual([wake(play), play.after(5)], ["woken", "running"]);
  play.machine.result(slot, "completed");
  assert.deepEqual([play.after(5), play.endings], ["running", "completed"]);
});

test("a delay stays if someone has paused, skipped or triggered the job, and a schedule always stays", () => {
  for (const [kind, why] of [
    ["pause", /resume it first/],
    ["skip", /undo that first/],
    ["trigger", /already due/],
  ] as const) {
    const play = new StepPlay();
    play.add("j", later);
    play.ask({ kind, jobId: "j" });
    assert.match(wake(play), why);
  }
  const play = new StepPlay();
  play.add("j", spec(hourly));
  assert.match(wake(play), /no run that is sleeping or waiting to retry/);
});

test("waking an every-node job wakes the runs of all its copies", () => {
  const play = new StepPlay(["a", "b"]);
  play.add("j", everywhere(at(NOON + HOUR), { retry }));
  assert.match(wake(play), /runs on every node/);
  assert.equal(offeredActions(play.state, "j").triggerRepeats, "job");
  play.after(HOUR);
  play.fail(play.machine.only("j@a"), HOUR);
  play.sleep(play.machine.only("j@b"));
  assert.deepEqual([wake(play), play.after(0)], ["woken", "running running"]);
});

test("a trigger says what it repeats, also when the request is sent again", () => {
  const play = new StepPlay();
  const trigger = (jobId: string, scope: string): unknown => {
    const reply = play.machine.one({ kind: "trigger", ref: play.machine.ref(jobId), key: { scope, bodyHash: "" } });
    return reply.kind === "done" && reply.repeats;
  };
  const slot = play.run();
  play.add("recurring", spec(hourly));
  assert.deepEqual([trigger("j", "1"), trigger("recurring", "2")], ["job", undefined]);
  play.store(slot, "charge");
  assert.deepEqual([trigger("j", "1"), trigger("j", "3")], ["job", "steps"]);
});

test("before state version 5, only a sleep can be ended", () => {
  const version = introducedIn.wakeAnyWait - 1;
  const play = new Play(["a"], new Machine(), version);
  const { machine } = play;
  play.add("j", spec(at(NOON), { retry }));
  play.leader.settle();
  machine.result(machine.only("j"), "failed", NOON + HOUR, "boom");
  assert.equal(machine.one({ kind: "wake", key: undefined, sequence: 1 }).kind, "refused");
  assert.doesNotMatch(offered(play), /wake/);
  assert.ok(!("repeats" in machine.one({ kind: "trigger", key: undefined, ref: machine.ref("j") })));
});

test("waking doesn't reach a job that was created after the leader checked the caller's permissions", () => {
  for (const isReused of [false, true]) {
    const play = new Play();
    if (isReused) play.add("j", later);
    const commands = play.commands({ kind: "wake_job", jobId: "j" });
    play.ask({ kind: "cancel", jobId: "j", running: "leave" });
    play.add("j", spec(at(NOON + HOUR), { namespace: "other" }, { namespace: "other" }));
    assert.deepEqual(play.machine.entry(commands), [{ kind: "stale" }]);
  }
});

test("waking isn't offered once the wait is over, even if no entry has been applied since", () => {
  const [delayed, retrying] = [new Play(), new StepPlay()];
  delayed.add("j", later);
  retrying.fail(retrying.run("j", { retry }), HOUR);
  for (const { machine } of [delayed, retrying]) {
    const isOffered = (afterMs: number): boolean => offeredActions(machine.state, "j", machine.clockMs + afterMs).actions.includes("wake");
    assert.deepEqual([isOffered(HOUR - 1), isOffered(HOUR)], [true, false]);
  }
});
