// Tests stored run times when the time zone data changes. The data may change once, with a new Node.js, or repeatedly during a rolling
// upgrade. Two fixed-offset zones simulate the old and new data. PAWL_SEED picks another seed.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ScheduleSpec } from "../../src/definition/spec.ts";
import type { State } from "../../src/jobs/state.ts";
import { limits } from "../../src/limits.ts";
import { DueCheck } from "../../src/planner/schedules/due-check.ts";
import { firstDue, ScheduleBook } from "../../src/planner/schedulebook.ts";
import { HOUR, Machine, NOON, spec } from "../jobs/machine.ts";
import { seeded } from "../schedule/random.ts";
import { SEED } from "../support/seeds.ts";
import { Leader } from "./leader.ts";

const DAY = 24 * HOUR;

const daily = (zone: string, hour = 2): ScheduleSpec => ({
  kind: "cron",
  expression: `0 ${hour} * * *`,
  timezone: zone,
  gap: "run_at_gap_end",
  overlap: "first",
});

/**
 * Mimics a leader that has different time zone data. Returns a `ScheduleBook` that uses the given schedule for job "a" instead of the
 * stored one.
 */
function bookOf(machine: Machine, of: ScheduleSpec): ScheduleBook {
  const { schedules, jobs } = machine.state;
  const own = jobs.schedule[machine.job("a")] as number;
  const seen = {
    text: (ref: number) => (ref === own ? JSON.stringify(of) : schedules.text(ref)),
    value: (ref: number) => (ref === own ? of : schedules.value(ref)),
  };
  return new ScheduleBook(Object.create(machine.state, { schedules: { value: seen } }) as State);
}

/** Runs the check to completion and applies its commands. Returns the number of corrected jobs. */
function runCheck(machine: Machine, book: ScheduleBook): number {
  const check = new DueCheck(machine.state, book);
  for (let turn = 0; !check.isDone; turn++) {
    assert.ok(turn < 100, "the check finds no end");
    const commands = check.look(machine.clockMs, turn, () => false);
    if (commands.length > 0) machine.entry(commands);
  }
  return check.corrected;
}

test("H14: a job fires once a day, however often leaders with different zone data alternate", (t) => {
  t.diagnostic(`PAWL_SEED=${SEED}`);
  const random = seeded(SEED);
  for (let round = 0; round < 150; round++) {
    const hour = random(24);
    const zones = [daily("Etc/GMT-1", hour), daily(["Etc/GMT-2", "UTC", "Asia/Kolkata"][random(3)] as string, hour)] as const;
    const leader = new Leader();
    const { machine } = leader;
    machine.up("n");
    const withinMs = random(2) === 0 ? 60_000 : 2 * HOUR;
    const long = { timeoutMs: 100 * DAY, misfire: { policy: "fire_once", withinMs, max: 100 } } as const;
    machine.create("a", spec(zones[0], long), firstDue(zones[0], NOON));
    const endMs = NOON + 12 * DAY;
    let now = 0;
    while (machine.clockMs < endMs) {
      if (random(12) === 0) {
        now = 1 - now;
        const book = bookOf(machine, zones[now] as ScheduleSpec);
        leader.elect(book);
        // Sometimes skip the check, as if the leader were replaced before it reached the job.
        if (random(4) !== 0) runCheck(machine, book);
      }
      leader.pass(HOUR / 2);
      leader.settle();
    }
    const ran = machine.liveOf("a").map((slot) => machine.state.live.scheduledAtMs[slot] as number);
    const gaps = ran.slice(1).map((atMs, at) => (atMs - (ran[at] as number)) / HOUR);
    const shown = `${JSON.stringify(zones[1])} round ${round}: ${gaps.join(" ")}`;
    assert.ok(ran.length >= 11 && ran.length <= 13 && gaps.every((gap) => gap >= 12 && gap <= 36), shown);
  }
});

test("a future run time is corrected to match the schedule, and a correct one is unchanged", () => {
  const machine = new Machine();
  const due = firstDue(daily("Etc/GMT-1"), NOON);
  machine.create("a", spec(daily("Etc/GMT-1")), due);
  machine.create("b", spec({ kind: "every", everyMs: HOUR, anchorMs: 7 }), NOON + 7);
  machine.create("c", spec(daily("UTC"), {}, { paused: true }), 0);
  assert.equal(runCheck(machine, new ScheduleBook(machine.state)), 0);
  const { revision, dueAtMs } = machine.state.jobs;
  assert.equal(revision[machine.job("a")], 1);
  assert.equal(runCheck(machine, bookOf(machine, daily("UTC"))), 1);
  assert.deepEqual([dueAtMs[machine.job("a")], revision[machine.job("a")]], [due + HOUR, 2]);
  assert.deepEqual([dueAtMs[machine.job("b")], dueAtMs[machine.job("c")]], [NOON + 7, 0]);
});

test("wrong times are corrected in batches, and a lost batch is resent", () => {
  const jobs = 2 * limits.dueCheckLotMax + 10;
  const machine = new Machine({ jobsMax: jobs, liveMax: 10 });
  const due = firstDue(daily("UTC"), NOON);
  for (let job = 0; job < jobs; job++) machine.create(`j${job}`, spec(daily("UTC")), due + HOUR);
  const check = new DueCheck(machine.state, new ScheduleBook(machine.state));
  const nextBatch = (atMs: number): number => {
    const commands = check.look(NOON, atMs, () => false);
    if (atMs !== 0) machine.entry(commands);
    return commands.length;
  };
  assert.deepEqual([nextBatch(0), nextBatch(1), nextBatch(limits.proposalTimeoutMs)], [limits.dueCheckLotMax, 0, limits.dueCheckLotMax]);
  const after = limits.proposalTimeoutMs + 1;
  assert.deepEqual(
    [nextBatch(after), nextBatch(after + 1), nextBatch(after + 2), check.isDone, check.corrected],
    [limits.dueCheckLotMax, 10, 0, true, jobs],
  );
  assert.ok(machine.state.jobs.dueAtMs.subarray(1, jobs + 1).every((atMs) => atMs === due));
});
