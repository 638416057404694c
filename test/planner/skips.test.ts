// Tests user-requested skips, and how they interact with everything else that can happen to a job (H27).

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { planChange } from "../../src/planner/changes.ts";
import { overdueNotices } from "../../src/planner/overdue.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { skippingOf } from "../../src/planner/schedules/skips.ts";
import { at, NOON } from "../jobs/machine.ts";
import { Bench, MINUTE, minute } from "./onerun.ts";

const every = (minutes: number) => ({ kind: "every", everyMs: minutes * MINUTE, anchorMs: NOON }) as const;
const tenMinutes = { kind: "cron", expression: "*/10 * * * *", timezone: "UTC", gap: "skip", overlap: "first" } as const;
const misfire = (policy: ClassSpec["misfire"]["policy"]): Partial<ClassSpec> => ({ misfire: { policy, withinMs: MINUTE, max: 100 } });

function skipView({ machine }: Bench): unknown {
  const skipping = skippingOf(machine.state, machine.job("a"));
  return skipping && { at: skipping.skips.map(({ atMs }) => atMs), next: skipping.nextRunAtMs };
}

test("the next run is recorded as skipped, with who and why, also after a restart; the one after it runs", () => {
  const bench = new Bench().add("a", tenMinutes);
  assert.equal(bench.skip("a", undefined, { reason: "first thought" }), "changed");
  assert.equal(bench.skip("a", undefined, { reason: "disk swap" }), "changed");
  assert.deepEqual(skipView(bench), { at: [minute(10)], next: minute(20) });
  assert.deepEqual(bench.machine.restarted().image(), bench.machine.image());
  bench.backAt(5);
  bench.at(10);
  bench.at(20);
  bench.complete("a");
  assert.deepEqual(bench.records(), ["10 skipped: by admin: disk swap", "20 completed"]);
  assert.deepEqual(bench.machine.cold.under("skip/"), []);
});

test("a time must be one of the job's and lie ahead; undo takes back the earliest skip or the named one", () => {
  const bench = new Bench().add("a", tenMinutes).add("b", { kind: "after", upstreams: [{ jobId: "a", on: "success" }] });
  assert.match(bench.skip("a", 15), /^unprocessable: at: a isn't due then; its first run after that is at 2026-11-21T12:20:00.000Z/);
  assert.match(bench.skip("a", -10), /that time has passed/);
  assert.match(bench.skip("a", undefined, { isUndo: true }), /^conflict: a has no skip to undo/);
  assert.match(bench.skip("b"), /^conflict: b has no schedule of its own/);
  assert.match(bench.skip("nobody"), /^not_found/);
  for (const time of [40, 20, 30]) bench.skip("a", time);
  assert.deepEqual(skipView(bench), { at: [20, 30, 40].map(minute), next: minute(10) });
  bench.skip("a", 30, { isUndo: true });
  bench.skip("a", undefined, { isUndo: true });
  assert.deepEqual(skipView(bench), { at: [minute(40)], next: minute(10) });
});

test("a job's skips are limited, and are deleted with it", () => {
  const bench = new Bench().add("a", every(1));
  for (let time = 1; time <= limits.skipsPerJobMax; time++) assert.equal(bench.skip("a", time), "changed");
  assert.match(bench.skip("a", 100), /^conflict: a job can have 32 skips/);
  bench.ask({ kind: "cancel", jobId: "a", running: "leave" });
  bench.add("heir", every(1)).at(1);
  assert.equal(bench.machine.liveOf("heir").length, 1);
});

test("a repeated request doesn't skip a second run", () => {
  const bench = new Bench().add("a", tenMinutes);
  bench.ask({ kind: "skip", jobId: "a" }, "key");
  bench.at(10);
  assert.equal(bench.ask({ kind: "skip", jobId: "a" }, "key"), "changed");
  assert.equal(skipView(bench), undefined);
});

test("log order decides for runs planned before a skip or its undo", () => {
  const bench = new Bench().add("a", tenMinutes, misfire("skip"));
  const plannedAt = (time: number, change: () => void): void => {
    const { clockMs } = bench.machine;
    bench.leader.pass(minute(time) - clockMs);
    const planned = bench.leader.plan();
    bench.machine.clockMs = clockMs;
    change();
    bench.machine.clockMs = minute(time);
    bench.leader.apply(planned);
    bench.leader.settle();
  };
  plannedAt(10, () => bench.skip("a"));
  bench.skip("a");
  plannedAt(20, () => bench.skip("a", undefined, { isUndo: true }));
  bench.complete("a");
  bench.leader.servedSinceMs = minute(55);
  plannedAt(55, () => bench.skip("a", 40));
  const missed = (time: number): string => `${time} missed: misfire`;
  assert.deepEqual(bench.records(), ["10 skipped: by admin", "20 completed", missed(30), "40 skipped: by admin", missed(50)]);
});

for (const schedule of [tenMinutes, every(10)]) {
  test(`after an outage a skipped time has its own record and never catches up (${schedule.kind})`, () => {
    const after = (policy: ClassSpec["misfire"]["policy"], skips: readonly number[]): string => {
      const bench = new Bench().add("a", schedule, { ...misfire(policy), overlap: "skip" });
      for (const time of skips) bench.skip("a", time);
      bench.backAt(55);
      bench.complete("a");
      assert.equal(bench.dueOf("a"), 60);
      return bench
        .records()
        .map((text) => text.replace(/:.*/, ""))
        .toSorted()
        .join(", ");
    };
    assert.equal(after("fire_once", [30]), "10-20 missed, 30 skipped, 40 missed, 50 completed");
    assert.equal(after("fire_once", [40, 50]), "10-20 missed, 30 completed, 40 skipped, 50 skipped");
    assert.equal(after("fire_once", [10]), "10 skipped, 20-40 missed, 50 completed");
    assert.equal(after("fire_all", [20, 50]), "10 completed, 20 skipped, 30 completed, 40 completed, 50 skipped");
    assert.equal(after("skip", [20, 50]), "10 missed, 20 skipped, 30-40 missed, 50 skipped");
  });
}

test("after a restore a skipped time is known to have been skipped", () => {
  const bench = new Bench().add("a", tenMinutes);
  bench.skip("a", 20);
  bench.machine.entry([{ kind: "restored", reason: "restore", clusterId: "c", atMs: minute(35), catchUp: false, tokenFloor: 0 }]);
  bench.at(35);
  assert.deepEqual(bench.records(), ["10 unknown: restore", "20 skipped: by admin", "30 unknown: restore"]);
});

test("a skipped time doesn't stop the run before it", () => {
  const bench = new Bench().add("a", tenMinutes, { overlap: "cancel_running" });
  bench.at(10);
  bench.skip("a");
  bench.at(20);
  assert.equal(bench.machine.stateOf(bench.machine.only("a")), "running");
  assert.deepEqual(bench.records(), ["20 skipped: by admin"]);
});

test("of the times that wait for a long run, the newest one that isn't skipped runs, also if the job is changed meanwhile", () => {
  for (const isChanged of [false, true]) {
    const bench = new Bench().add("a", tenMinutes, { overlap: "queue" });
    bench.at(10);
    for (const time of [30, 60]) bench.skip("a", time);
    bench.at(65);
    if (isChanged) assert.equal(bench.ask({ kind: "update", jobId: "a", patch: { description: "d" } }), "updated");
    bench.complete("a");
    const [waited, requested] = ["skipped: overlap", "skipped: by admin"];
    const wanted = ["10 completed", `20 ${waited}`, `30 ${requested}`, `40 ${waited}`, "50 completed", `60 ${requested}`];
    assert.deepEqual(bench.records().toSorted(), wanted);
  }
});

test("a skip is recorded on time while the cluster is paused, and is never overdue", () => {
  const bench = new Bench().add("a", tenMinutes);
  bench.add("page", { kind: "alert", on: ["overdue"], overdueMs: MINUTE, match: {}, everyMs: MINUTE });
  bench.ask({ kind: "set", name: settingNames.halt, value: { by: "x", atMs: NOON, reason: "" }, what: "pause" });
  bench.skip("a");
  const notices = [...overdueNotices(bench.machine.state, minute(12))];
  assert.deepEqual(
    notices.flatMap((each) => (each?.kind === "notice" ? [each.events] : [])),
    [[]],
  );
  bench.at(10);
  assert.deepEqual(bench.records(), ["10 skipped: by admin"]);
});

test("a skip keeps its time when the schedule changes, and lapses if the job isn't due then", () => {
  const bench = new Bench().add("a", tenMinutes, misfire("skip"));
  for (const time of [10, 20, 30]) bench.skip("a", time);
  bench.ask({ kind: "update", jobId: "a", patch: { schedule: every(4) } });
  assert.deepEqual(skipView(bench), { at: [minute(20)], next: minute(4) });
  bench.backAt(35);
  const missed = (times: string): string => `${times} missed: misfire`;
  assert.deepEqual(bench.records(), [missed("4-8"), missed("12-16"), "20 skipped: by admin", missed("24-28"), missed("32")]);
  assert.deepEqual(bench.machine.cold.under("skip/"), []);
});

test("jobs after a skipped run don't run, a limit of runs doesn't count it, and a one-shot ends with it", () => {
  const bench = new Bench().add("a", { kind: "any", of: [tenMinutes], runsMax: 1 }).add("once", at(minute(5)));
  bench.add("b", { kind: "after", upstreams: [{ jobId: "a", on: "completion" }] });
  bench.skip("a");
  bench.skip("once");
  bench.at(10);
  assert.deepEqual([bench.machine.job("once"), bench.machine.liveOf("b"), bench.dueOf("a")], [0, [], 20]);
  bench.at(20);
  bench.complete("a");
  assert.equal(bench.machine.liveOf("b").length, 1);
});

test("a skip that is undone after it was planned leaves the run to its misfire policy", () => {
  const recordsAfter = (isUndone: boolean): string[] => {
    const bench = new Bench(5).add("a", tenMinutes, misfire("skip"));
    const { leader, machine } = bench;
    bench.skip("a", 10);
    leader.pass(15 * MINUTE);
    leader.servedSinceMs = minute(15);
    const planned = leader.plan();
    // An undo from an earlier entry, which had no due time to settle yet.
    const undo = planChange(machine.state, new ScheduleBook(machine.state), { kind: "skip", jobId: "a", isUndo: true }, undefined, NOON);
    machine.clockMs = NOON;
    if (isUndone) machine.entry([undo.command]);
    machine.clockMs = minute(15);
    leader.apply(planned);
    bench.at(16);
    return bench.records();
  };
  assert.deepEqual([recordsAfter(false), recordsAfter(true)], [["10 skipped: by admin"], ["10 missed: misfire"]]);
});
