// A job that keeps failing is reported, even if newer runs replace each of its runs (H28l). A cancelled run hides no outcome (H18i).

import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeHealth } from "../../src/jobs/health/conditions.ts";
import { stateFacts } from "../../src/jobs/health/state-facts.ts";
import { isSuspect } from "../../src/jobs/suspects.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { showJob } from "../../src/jobs/views/show.ts";
import { at, HOUR, hourly, NOON, plainClass, SECOND, spec } from "./machine.ts";
import { BEFORE_RULES, RulePlay } from "./ruleplay.ts";
import { batchOf } from "./upsertplay.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";

class Watched extends RulePlay {
  constructor(version?: number) {
    super(version === undefined ? {} : { version });
    // In a paused queue, the alert keeps its events.
    this.set(settingNames.queueHalt("alerts"), { reason: "", by: "admin", atMs: NOON });
    this.add("watch", spec({ kind: "alert", on: ["failed", "recovered"], match: {}, everyMs: SECOND }, { queue: "alerts" }));
  }

  setJob(maxAttempts = 3, jobId = "j"): void {
    this.ask(batchOf({ ifExists: "replace" }, [jobId, spec(at(this.machine.clockMs), { retry: { ...plainClass.retry, maxAttempts } })]));
  }

  /** Starts the job's next attempt. */
  attempt(afterMs = SECOND): number {
    this.tick(afterMs);
    this.tick();
    assert.equal(this.machine.stateOf(this.machine.only("j")), "running");
    return this.machine.only("j");
  }

  /** Each attempt sets its own job again, and then fails. */
  poll(times: number, maxAttempts = 3): void {
    this.setJob(maxAttempts);
    for (let left = times; left > 0; left--) {
      const slot = this.attempt();
      this.setJob(maxAttempts);
      this.fail(slot);
    }
  }

  stop(slot: number): void {
    this.machine.one({ kind: "cancelExecution", key: undefined, sequence: this.machine.state.live.sequence[slot] as number });
  }

  /** The alert's events and the health problems, as a restarted replica has them. */
  get reports(): string[] {
    const { state } = this.restarted();
    const events = state.alerts.rows.get(this.machine.job("watch"))?.events ?? [];
    const [own, restarted] = [this.machine.state, state].map((each) =>
      judgeHealth({ ...stateFacts(each), nowMs: NOON, hasMajority: true, members: [] }).filter(({ code }) => code === "job_failing"),
    );
    assert.deepEqual(own, restarted);
    return [...events.map(({ event, attempts }) => `${event} ${attempts}`), ...(own ?? []).map(({ text }) => text)];
  }
}

const FAILING = "j keeps failing in default";

test("H28l: a job is reported once, at its max_attempts but at least three, until a run completes", () => {
  for (const maxAttempts of [1, 5]) {
    const [play, limit] = [new Watched(), Math.max(3, maxAttempts)];
    const { machine } = play;
    play.poll(limit - 1, maxAttempts);
    assert.deepEqual(play.reports, []);
    play.poll(2, maxAttempts);
    assert.deepEqual(play.reports, [`failed ${limit}`, FAILING]);
    assert.deepEqual([new Set(play.endings), machine.state.deadLetters], [new Set(["cancelled: replaced; broken"]), 0]);
    assert.deepEqual(showJob(machine.state, machine.job("j"), undefined).streak, { failures: limit + 1, error: "broken" });
    const slot = play.attempt();
    play.setJob();
    machine.result(slot, "completed");
    assert.deepEqual(play.reports, [`failed ${limit}`, "recovered 1"]);
  }
});

test("H28l: failures count if the job is set between attempts, and the newest payload still has all of its own", () => {
  const play = new Watched();
  for (let run = 0; run < 2; run++) {
    play.setJob();
    play.fail(play.attempt());
    play.fail(play.attempt());
  }
  assert.deepEqual(play.reports, ["failed 3", FAILING]);
  play.fail(play.attempt());
  assert.deepEqual([play.reports, play.machine.state.deadLetters], [["failed 3", "failed 3"], 1]);
});

test("H28l: failures count if cancel_running replaces each run", () => {
  const play = new Watched();
  play.add("j", spec(hourly, { overlap: "cancel_running" }));
  for (let run = 0; run < 3; run++) play.fail(play.attempt(HOUR), 2 * HOUR);
  assert.deepEqual(play.reports, ["failed 3", FAILING]);
});

test("H28l: a job that is deleted or stopped leaves no failures to the next one", () => {
  const play = new Watched();
  play.poll(3);
  const slot = play.attempt();
  play.ask({ kind: "cancel", jobId: "j", running: "leave" });
  play.setJob();
  play.fail(slot);
  assert.deepEqual(play.machine.cold.under("streak/"), []);
  play.poll(1);
  play.machine.result(play.attempt(), "cancelled");
  assert.deepEqual(play.machine.cold.under("streak/"), []);
});

test("H28l: lost nodes carry over only to retry the job apart", () => {
  const play = new Watched();
  const { machine } = play;
  const ids = ["j", "k"];
  const running = [];
  for (let incarnation = 2; incarnation < 15; incarnation++) {
    for (const jobId of ids) play.setJob(3, jobId);
    play.tick();
    running.push(machine.running("a"));
    play.lose("a");
    machine.up("a", { incarnation, slots: 4 });
  }
  assert.equal(running.join(""), "2221111111111");
  assert.ok(isSuspect(play.restarted().state, machine.only("j")));
  assert.deepEqual([play.reports, machine.state.deadLetters], [[], 0]);
});

test("H14: failures count from the upgrade on", () => {
  const play = new Watched(BEFORE_RULES);
  play.poll(3);
  assert.deepEqual([play.reports, play.machine.cold.under("streak/")], [[], []]);
  play.upgrade();
  play.poll(3);
  assert.deepEqual(play.reports, ["failed 3", FAILING]);
});

test("H18i: a cancelled run leaves a schedule's dead letter alone", () => {
  const play = new Watched();
  play.add("j", spec(hourly));
  play.machine.result(play.attempt(HOUR), "failed");
  play.machine.result(play.attempt(HOUR), "cancelled");
  assert.equal(play.ask({ kind: "redrive", jobId: "j" }), "redriven");
});

test("H18i: a cancelled extra run doesn't decide how a one-off job ended", () => {
  for (const outcome of ["completed", "failed"] as const) {
    const play = new Watched();
    const { machine } = play;
    play.setJob();
    const own = play.attempt();
    play.ask({ kind: "trigger", jobId: "j" });
    machine.result(own, outcome);
    play.stop(machine.only("j"));
    assert.deepEqual([findEnded(machine.state, "j")?.status, machine.state.deadLetters], [outcome, Number(outcome === "failed")]);
  }
});
