// After a job is deleted, no new attempt starts, however the running one ends (H12b).

import assert from "node:assert/strict";
import { test } from "node:test";
import type { JobSpec } from "../../src/definition/spec.ts";
import { everywhere } from "./copyplay.ts";
import { at, HOUR, hourly, NOON, spec } from "./machine.ts";
import { BEFORE_RULES, RulePlay } from "./ruleplay.ts";

const kinds = [spec(at(NOON + HOUR)), spec(hourly), everywhere(hourly)];

function deleteWhileRunning(play: RulePlay, job: JobSpec): number {
  play.add("j", job);
  play.tick(HOUR);
  const slot = play.machine.only(job.class.everyNode ? "j@a" : "j");
  assert.equal(play.ask({ kind: "cancel", jobId: "j", running: "leave" }), "cancelled");
  assert.equal(play.machine.stateOf(slot), "running");
  return slot;
}

for (const end of ["failed", "timeout", "notStarted", "lost", "node lost"] as const) {
  test(`H12b: a deleted job's run is cancelled when its attempt ends as ${end}`, () => {
    for (const job of kinds) {
      const play = new RulePlay();
      const slot = deleteWhileRunning(play, job);
      if (end === "node lost") play.lose("a");
      else play.machine.result(slot, end, NOON + 2 * HOUR, "broken");
      assert.match(play.endings.join(), /^cancelled: cancelled; .*(broken|node was lost)/);
      const { live, jobs, deadLetters } = play.restarted().state;
      assert.deepEqual([live.pool.count, jobs.pool.count, deadLetters], [0, 0, 0]);
    }
  });
}

test("H12b: the upgrade cancels a retry that a deleted job left behind, and no other", () => {
  const play = new RulePlay({ version: BEFORE_RULES });
  play.add("other", spec(hourly));
  const slot = deleteWhileRunning(play, spec(hourly));
  for (const each of [slot, play.machine.only("other")]) play.fail(each);
  assert.equal(play.machine.stateOf(slot), "retrying");
  play.upgrade();
  assert.deepEqual([play.machine.stateOf(slot), play.machine.stateOf(play.machine.only("other"))], ["none", "retrying"]);
});

test("H12b: a second deletion can stop the attempt that the first left running", () => {
  for (const job of kinds) {
    const play = new RulePlay();
    const slot = deleteWhileRunning(play, job);
    assert.equal(play.ask({ kind: "cancel", jobId: "j", running: "leave" }), "no such job");
    assert.equal(play.ask({ kind: "cancel", jobId: "j", running: "cancel" }), "cancelled");
    assert.equal(play.machine.stateOf(slot), "cancelling");
    play.machine.result(slot, "cancelled");
    assert.equal(play.ask({ kind: "cancel", jobId: "j", running: "cancel" }), "no such job");
  }
});

test("H12b: a deletion doesn't stop the attempt of an earlier job with the same id", () => {
  const play = new RulePlay();
  const slot = deleteWhileRunning(play, spec(hourly));
  play.add("j", spec(hourly));
  for (const reply of ["cancelled", "no such job"]) assert.equal(play.ask({ kind: "cancel", jobId: "j", running: "cancel" }), reply);
  assert.equal(play.machine.stateOf(slot), "running");
});
