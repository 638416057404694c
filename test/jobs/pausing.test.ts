// A pause creates no runs (H9b), and a job catches up oldest first (H9c).

import assert from "node:assert/strict";
import { test } from "node:test";
import type { JobSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { makeUnsure } from "../../src/jobs/unsure.ts";
import { planChange } from "../../src/planner/changes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { everywhere } from "./copyplay.ts";
import { at, daily, HOUR, hourly, NOON, SECOND, spec } from "./machine.ts";
import { BEFORE_RULES, RulePlay } from "./ruleplay.ts";

const catchUp = { misfire: { policy: "fire_all", withinMs: SECOND, max: 10 } } as const;
const pause = { kind: "pause", jobId: "j" } as const;
const edit = { kind: "update", jobId: "j", patch: { description: "changed" } } as const;
const resume = { kind: "resume", jobId: "j" } as const;

/** Adds a job, and then pauses the cluster for three hours. */
function held(job: JobSpec, play = new RulePlay()): RulePlay {
  play.add("j", job);
  play.set(settingNames.halt, { reason: "", by: "admin", atMs: NOON });
  play.tick(3 * HOUR);
  return play;
}

function pauseAndRelease(play: RulePlay): RulePlay {
  assert.equal(play.ask(pause), "paused");
  play.set(settingNames.halt, undefined);
  play.pass(SECOND);
  return play;
}

test("H9b: pausing a schedule records the times that were waiting as missed", () => {
  for (const job of [spec(hourly), spec(hourly, catchUp), everywhere(hourly)]) {
    const play = pauseAndRelease(held(job));
    play.ask(resume);
    play.pass(HOUR);
    assert.deepEqual(play.records(job.class.everyNode ? "j@a" : "j"), ["13 missed 3", "16 completed"]);
    assert.equal(play.endings[0], "missed: paused");
  }
});

test("H14: before the upgrade, a pause still queues the run that was waiting", () => {
  const play = pauseAndRelease(held(spec(hourly), new RulePlay({ version: BEFORE_RULES })));
  assert.deepEqual(play.records("j"), ["13 missed 2", "15 completed"]);
});

test("H9b: a due one-off job that is paused runs once, after it is resumed", () => {
  for (const job of [spec(at(NOON + HOUR)), everywhere(at(NOON + HOUR))]) {
    const play = held(job);
    assert.equal(play.ask(edit), "updated");
    assert.deepEqual(pauseAndRelease(play).endings, []);
    play.ask(resume);
    play.pass(SECOND);
    assert.deepEqual(play.endings, ["completed"]);
  }
});

test("H9b: so does a chained job whose upstream job has finished", () => {
  const play = new RulePlay();
  play.add("first", spec(at(NOON)));
  play.add("j", spec({ kind: "after", upstreams: [{ jobId: "first", on: "success" }] }));
  play.tick();
  play.machine.result(play.machine.only("first"), "completed");
  play.set(settingNames.halt, { reason: "", by: "admin", atMs: NOON });
  assert.equal(play.ask(edit), "updated");
  assert.deepEqual(pauseAndRelease(play).records("j"), []);
  play.ask(resume);
  play.pass(SECOND);
  assert.deepEqual(play.records("j"), ["12 completed"]);
});

test("H15: pausing and resuming doesn't run a one-off job that may have run before a restore", () => {
  const play = held(spec(at(NOON + HOUR)));
  makeUnsure(play.machine.state, play.machine.clockMs);
  play.ask(pause);
  assert.deepEqual(play.endings, ["unknown: restore"]);
});

test("H9b: neither a repeated pause nor a needless resume decides about waiting times", () => {
  const play = new RulePlay();
  const { state } = play.machine;
  const key = { scope: "pause", bodyHash: "same" };
  const plan = (): ReturnType<typeof planChange> => planChange(state, new ScheduleBook(state), pause, key, play.machine.clockMs);
  play.add("j", spec(hourly));
  play.machine.one(plan().command);
  play.ask(resume);
  held(spec(hourly), play);
  assert.equal(plan().settle, undefined);
  assert.equal(play.ask(resume), "resumed");
  assert.deepEqual([play.endings, state.live.pool.count], [[], 0]);
});

for (const overlap of ["allow", "skip", "queue"] as const) {
  test(`H9c: with overlap ${overlap}, the runs of an old schedule start oldest first`, () => {
    const play = held(spec(hourly, { ...catchUp, overlap }));
    const { machine } = play;
    play.ask({ kind: "update", jobId: "j", patch: { schedule: daily } });
    play.set(settingNames.halt, undefined);
    // Neither a stale plan nor the order in a new leader's wheel may matter.
    for (const slot of machine.liveOf("j").toReversed()) machine.state.armLive(slot);
    machine.start(machine.liveOf("j")[2] as number, machine.state.nodes.find("a")?.session as number);
    play.leader.elect();
    play.pass(SECOND);
    const started = machine.watched.filter(({ what }) => what === "started").map(({ sequence }) => sequence);
    assert.deepEqual(started, [1, 2, 3]);
  });
}

test("H9b: a schedule whose last time is waiting can be paused, and finishes when it is resumed", () => {
  const schedule = { kind: "any", of: [hourly], endMs: NOON + 2 * HOUR + SECOND } as JobSpec["schedule"];
  const play = pauseAndRelease(held(spec(schedule)));
  assert.equal(play.ask(resume), "resumed");
  assert.deepEqual([play.endings, play.restarted().state.jobs.pool.count], [["missed: paused"], 0]);
});
