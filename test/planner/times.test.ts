// Tests how the planner handles shared schedules: per-job jitter, start and end times, and finishing a job when its schedule ends.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { hashText } from "../../src/base/checksum.ts";
import type { AnySpec, ClassSpec } from "../../src/definition/spec.ts";
import { planChange } from "../../src/planner/changes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { delayOf } from "../../src/schedule/spread.ts";
import { Machine, NOON, SECOND, spec } from "../jobs/machine.ts";
import { Leader } from "./leader.ts";
import { wording } from "../../src/jobs/refusals.ts";

const MINUTE = 60 * SECOND;
const everyTenMinutes = { kind: "cron", expression: "*/10 * * * *", timezone: "UTC", gap: "skip", overlap: "first" } as const;

function leaderWith(jobIds: readonly string[], schedule: AnySpec, part: Partial<ClassSpec> = {}): Leader {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  machine.up("n", { slots: 100 });
  const book = new ScheduleBook(machine.state);
  for (const jobId of jobIds) {
    const { command } = planChange(machine.state, book, { kind: "create", jobId, spec: spec(schedule, part) }, undefined, machine.clockMs);
    assert.equal(machine.one(command).kind, "done");
  }
  return new Leader(machine);
}

/** Advances the clock, completing each run immediately. Returns the scheduled times of each job's runs. */
function runFor(leader: Leader, ms: number, stepMs = 10 * SECOND): Map<string, number[]> {
  const { machine } = leader;
  const { state } = machine;
  const dueAt = new Map<string, number[]>();
  const names = new Map(["a", "b", "c"].map((jobId) => [machine.job(jobId), jobId]));
  for (let left = ms; left > 0; left -= stepMs) {
    leader.pass(stepMs);
    leader.settle();
    const slots = Array.from({ length: state.capacity.liveMax }, (_, at) => at + 1).filter((slot) => state.live.pool.has(slot));
    for (const slot of slots) {
      const jobId = names.get(state.live.job[slot] as number) ?? "";
      dueAt.set(jobId, [...(dueAt.get(jobId) ?? []), state.live.scheduledAtMs[slot] as number]);
      machine.result(slot, "completed");
    }
  }
  return dueAt;
}

test("jobs share a schedule, each has a constant jitter, and all end after the window", () => {
  const jobIds = ["a", "b", "c"];
  const endMs = NOON + 30 * MINUTE;
  const leader = leaderWith(jobIds, { kind: "any", of: [everyTenMinutes], startMs: NOON + 5 * MINUTE, endMs, jitterMs: 5 * MINUTE });
  const { state } = leader.machine;
  assert.equal(state.schedules.size, 1);
  const dueAt = runFor(leader, 60 * MINUTE);
  for (const jobId of jobIds) {
    const delayMs = delayOf(hashText(jobId), 5 * MINUTE);
    assert.deepEqual(
      dueAt.get(jobId),
      [10, 20, 30].map((minute) => NOON + minute * MINUTE + delayMs),
      jobId,
    );
    assert.equal(leader.machine.job(jobId), 0, "it has ended");
  }
  assert.equal(state.schedules.size, 0);
});

test("missed runs are counted with the job's jitter, and only within the window", () => {
  const leader = leaderWith(["a"], { kind: "any", of: [everyTenMinutes], endMs: NOON + 60 * MINUTE, jitterMs: 5 * MINUTE });
  const job = leader.machine.job("a");
  const delayMs = delayOf(hashText("a"), 5 * MINUTE);
  const book = new ScheduleBook(leader.machine.state);
  const firstMs = leader.machine.state.jobs.dueAtMs[job] as number;
  const missed = book.missed(job, firstMs, NOON + 600 * MINUTE);
  const lastMs = NOON + 60 * MINUTE + delayMs;
  const count = (lastMs - firstMs) / (10 * MINUTE) + 1;
  assert.deepEqual(missed, { count, lastMs, beforeLastMs: lastMs - 10 * MINUTE, isEstimate: false });
  assert.equal(book.next(job, lastMs), 0);
  assert.equal(book.standIn(job, firstMs, 0, NOON), firstMs);
});

describe("max_executions", () => {
  const twice: AnySpec = { kind: "any", of: [everyTenMinutes], runsMax: 2 };
  const minutes = (...at: number[]): number[] => at.map((minute) => NOON + minute * MINUTE);

  test("ends the job after that many runs, and the schedule is still shared", () => {
    const leader = leaderWith(["a", "b"], twice);
    const { machine } = leader;
    machine.one({ kind: "trigger", key: undefined, ref: machine.ref("a") });
    assert.equal(machine.state.schedules.size, 1);
    const dueAt = runFor(leader, 60 * MINUTE);
    // The manually triggered run doesn't count toward the job's maximum number of runs.
    assert.deepEqual([dueAt.get("a")?.slice(1), dueAt.get("b")], [minutes(10, 20), minutes(10, 20)]);
    assert.deepEqual([machine.job("a"), machine.job("b"), machine.state.schedules.size], [0, 0, 0]);
  });

  test("does not count what was skipped", () => {
    const leader = leaderWith(["a"], twice, { overlap: "skip", timeoutMs: 60 * MINUTE });
    const { machine } = leader;
    leader.servedSinceMs = NOON;
    leader.pass(10 * MINUTE);
    leader.settle();
    const first = machine.only("a");
    leader.pass(10 * MINUTE);
    leader.settle();
    assert.equal(machine.state.jobs.lastAtMs[machine.job("a")], NOON + 20 * MINUTE);
    machine.result(first, "completed");
    assert.deepEqual(runFor(leader, 30 * MINUTE).get("a"), minutes(30));
  });

  test("isn't reset by a pause during the last run, and can't be set below the runs so far", () => {
    const leader = leaderWith(["a"], twice);
    const { machine } = leader;
    const book = new ScheduleBook(machine.state);
    const change = (of: Parameters<typeof planChange>[2]): string => {
      const reply = machine.one(planChange(machine.state, book, of, undefined, machine.clockMs).command);
      return reply.kind === "refused" ? wording(reply) : reply.kind;
    };
    runFor(leader, 10 * MINUTE);
    const schedule = { ...twice, runsMax: 1 };
    assert.match(change({ kind: "update", jobId: "a", patch: { schedule } }), /already had 1 scheduled run; set it to 2 or more/);
    leader.pass(10 * MINUTE);
    leader.settle();
    const last = machine.only("a");
    assert.equal(change({ kind: "pause", jobId: "a" }), "done");
    machine.result(last, "completed");
    assert.notEqual(machine.job("a"), 0);
    assert.equal(change({ kind: "resume", jobId: "a" }), "done");
    assert.equal(machine.job("a"), 0);
  });
});
