// An accepted one-off job waits while there is no room for its run, and no namespace takes all the room (H4f).

import assert from "node:assert/strict";
import { test } from "node:test";
import type { JobSpec, WhenSpec } from "../../src/definition/spec.ts";
import { stateFacts } from "../../src/jobs/health/state-facts.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { jobWaitsFor } from "../../src/jobs/views/waiting.ts";
import { amounts, boot, everywhere } from "./copyplay.ts";
import { at, HOUR, hourly, NOON, SECOND, spec } from "./machine.ts";
import { BEFORE_RULES, RulePlay } from "./ruleplay.ts";

const LIVE_MAX = 4;
const jobIn = (namespace: string, when: WhenSpec = at(NOON)): JobSpec => spec(when, { namespace }, { namespace });

/** Adds jobs that fail once and then wait a day. Returns how many got a run. */
function flood(play: RulePlay, namespace: string): number {
  const ids = Array.from({ length: LIVE_MAX }, (_, i) => `${namespace}-${i}`);
  for (const jobId of ids) play.add(jobId, jobIn(namespace));
  play.tick();
  const slots = ids.flatMap((jobId) => play.machine.liveOf(jobId));
  for (const slot of slots) play.fail(slot, 24 * HOUR);
  return slots.length;
}

function full(play = new RulePlay({ liveMax: LIVE_MAX })): RulePlay {
  assert.equal(flood(play, "default"), LIVE_MAX);
  return play;
}

function makeRoom(play: RulePlay): void {
  play.ask({ kind: "cancel", jobId: "default-0", running: "leave" });
}

test("H4f: each namespace that fills up leaves room for the next", () => {
  const play = full();
  assert.deepEqual(
    ["b", "c", "d", "e"].map((namespace) => flood(play, namespace)),
    [2, 1, 1, 0],
  );
  assert.deepEqual(play.endings, []);
});

test("H4f: one-off jobs wait for room in order, and say so, while a schedule's run is skipped", () => {
  const play = full();
  const { machine, leader } = play;
  for (const hours of [2, 1]) play.add(`j${hours}`, jobIn("default", at(NOON + (3 - hours) * SECOND)));
  play.add("schedule", jobIn("default", hourly));
  play.tick(HOUR);
  machine.fire("j2", 0);
  assert.deepEqual([play.endings, play.records("schedule")], [["skipped: capacity"], ["13 skipped 1"]]);
  assert.equal(leader.planner?.waits(machine.clockMs).reasons.capacity, 2);
  const { state } = play.restarted();
  assert.equal(jobWaitsFor(state, machine.job("j1"))?.reason, "capacity");
  assert.deepEqual(stateFacts(state).fullQuotas, [{ namespace: "default", what: "unfinished runs" }]);
  leader.elect();
  makeRoom(play);
  play.pass(SECOND);
  assert.deepEqual(
    machine.history.slice(2).map(({ jobId, how }) => `${jobId} ${how}`),
    ["j2 completed", "j1 completed"],
  );
});

test("H4f: a job that waits for room can be changed, paused and deleted", () => {
  for (const job of [spec(at(NOON + SECOND)), everywhere(at(NOON + SECOND))]) {
    const play = full();
    for (const jobId of ["j", "gone"]) play.add(jobId, job);
    play.tick(SECOND);
    assert.equal(play.ask({ kind: "update", jobId: "j", patch: { description: "changed" } }), "updated");
    assert.match(play.ask({ kind: "trigger", jobId: "j" }), /unfinished runs was reached/);
    assert.equal(play.ask({ kind: "pause", jobId: "j" }), "paused");
    assert.equal(play.ask({ kind: "resume", jobId: "j" }), "resumed");
    assert.equal(play.ask({ kind: "cancel", jobId: "gone", running: "leave" }), "cancelled");
    makeRoom(play);
    play.pass(SECOND);
    assert.deepEqual(play.endings.slice(1), ["completed"]);
  }
});

test("H4f: an every-node job can be deleted when there is room for only one of its copies", () => {
  const play = full();
  play.machine.up("b");
  play.add("j", everywhere(at(NOON + SECOND)));
  makeRoom(play);
  play.leader.pass(SECOND);
  assert.equal(play.ask({ kind: "cancel", jobId: "j", running: "leave" }), "cancelled");
});

test("H4f: an at-boot job waits for room", () => {
  const play = full();
  play.set(settingNames.offer("a"), { ...amounts, bootId: "1" });
  play.add("j", everywhere(boot));
  play.machine.up("a", { incarnation: 2 });
  play.set(settingNames.offer("a"), { ...amounts, bootId: "2" });
  play.tick();
  makeRoom(play);
  play.pass(SECOND);
  assert.deepEqual(play.records("j@a"), ["12 completed"]);
});

test("H4f: a full namespace still sends its alerts, and others still trigger and redrive", () => {
  const play = full();
  play.add("watch", spec({ kind: "alert", on: ["failed"], match: {}, everyMs: SECOND }));
  play.add("j", jobIn("billing"));
  play.tick();
  play.machine.result(play.machine.only("j"), "failed");
  play.pass(HOUR);
  assert.deepEqual(play.records("watch"), ["12 completed"]);
  assert.equal(play.ask({ kind: "redrive", jobId: "j" }), "redriven");
  assert.equal(play.ask({ kind: "trigger", jobId: "j" }), "triggered");
});

test("H14: the reserve opens with the upgrade", () => {
  const play = full(new RulePlay({ liveMax: LIVE_MAX, version: BEFORE_RULES }));
  assert.equal(flood(play, "before"), 0);
  assert.deepEqual(new Set(play.endings), new Set(["skipped: capacity"]));
  play.upgrade();
  assert.equal(flood(play, "after"), 2);
});
