// Tests intervals that are measured from the end of a run. Every outcome restarts the interval, so the job never stalls (H27).

import assert from "node:assert/strict";
import { test } from "node:test";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { planRedue } from "../../src/planner/redue.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { spec } from "../jobs/machine.ts";
import { Bench, MINUTE, minute } from "./onerun.ts";

const fixed = { kind: "every", everyMs: 5 * MINUTE, anchorMs: 0 } as const;
const afterEnd = { ...fixed, afterEnd: true } as const;

/** A job "a" whose first run has started at minute 5. */
function running(): Bench {
  const bench = new Bench().add("a", afterEnd);
  bench.at(5);
  assert.equal(bench.machine.liveOf("a").length, 1);
  return bench;
}

test("nothing is due during a run or its retries, even across a restart; any outcome starts the interval", () => {
  const bench = running();
  bench.machine.result(bench.machine.only("a"), "failed", minute(30));
  bench.backAt(29);
  bench.at(31);
  assert.equal(bench.dueOf("a"), undefined);
  bench.machine.result(bench.machine.only("a"), "failed");
  assert.equal(bench.dueOf("a"), 36);
  bench.at(37);
  bench.machine.result(bench.machine.only("a"), "cancelled");
  assert.equal(bench.dueOf("a"), 42);
  assert.deepEqual(bench.machine.restarted().image(), bench.machine.image());
});

test("a skipped, missed or unknown run starts the interval too", () => {
  const bench = new Bench().add("a", afterEnd, { misfire: { policy: "skip", withinMs: MINUTE, max: 1 } });
  bench.skip("a");
  bench.at(5);
  assert.deepEqual([bench.records(), bench.dueOf("a")], [["5 skipped: by admin"], 10]);
  bench.backAt(101);
  assert.deepEqual([bench.records(), bench.dueOf("a")], [["10 missed: misfire"], 106]);
  bench.machine.entry([{ kind: "restored", reason: "restore", clusterId: "c", atMs: minute(200), catchUp: false, tokenFloor: 0 }]);
  bench.at(200);
  assert.deepEqual([bench.records().at(-1), bench.dueOf("a")], ["106 unknown: restore", 205]);
});

test("an outage leaves one run to catch up, whatever its length", () => {
  const bench = new Bench().add("a", afterEnd, { misfire: { policy: "fire_all", withinMs: MINUTE, max: 100 } });
  bench.backAt(101);
  bench.complete("a");
  assert.deepEqual([bench.records(), bench.dueOf("a")], [["5 completed"], 106]);
});

test("a triggered run counts: the interval starts when the last live run ends", () => {
  const bench = new Bench().add("a", afterEnd);
  bench.at(2);
  for (let times = 0; times < 2; times++) bench.ask({ kind: "trigger", jobId: "a" });
  bench.at(8);
  bench.machine.result(bench.machine.liveOf("a")[0] as number, "completed");
  assert.equal(bench.dueOf("a"), undefined);
  bench.at(9);
  bench.complete("a");
  assert.deepEqual([bench.records(), bench.dueOf("a")], [["2 completed", "2 completed"], 14]);
});

test("a redrive doesn't swallow a due time that has passed", () => {
  const bench = new Bench().add("a", afterEnd, { overlap: "skip" });
  bench.at(5);
  bench.machine.result(bench.machine.only("a"), "failed");
  bench.leader.pass(6 * MINUTE);
  bench.ask({ kind: "redrive", jobId: "a" });
  bench.at(11);
  bench.complete("a");
  assert.deepEqual([bench.records().slice(1), bench.dueOf("a")], [["10 skipped: overlap", "5 completed"], 16]);
});

test("a skip stays with the next run, wherever that moves", () => {
  const bench = running();
  assert.equal(bench.skip("a"), "changed");
  assert.match(bench.skip("a", 30), /only the next run of a can be skipped/);
  bench.at(7);
  bench.complete("a");
  bench.at(12);
  assert.deepEqual([bench.records(), bench.dueOf("a")], [["5 completed", "12 skipped: by admin"], 17]);
});

test("a paused job gets no due time; resuming starts the interval, unless a run is still going", () => {
  const bench = running();
  for (const kind of ["pause", "resume"] as const) bench.ask({ kind, jobId: "a" });
  assert.equal(bench.dueOf("a"), undefined);
  bench.ask({ kind: "pause", jobId: "a" });
  bench.complete("a");
  assert.equal(bench.dueOf("a"), undefined);
  bench.at(21);
  bench.ask({ kind: "resume", jobId: "a" });
  assert.equal(bench.dueOf("a"), 26);
});

test("a new interval waits for the run that is going; the same schedule again moves nothing", () => {
  const bench = running();
  const schedule = { ...afterEnd, everyMs: 7 * MINUTE };
  bench.ask({ kind: "update", jobId: "a", patch: { schedule } });
  assert.equal(bench.dueOf("a"), undefined);
  bench.complete("a");
  bench.at(8);
  bench.ask({ kind: "update", jobId: "a", patch: { schedule } });
  assert.equal(bench.dueOf("a"), 12);
  bench.ask({ kind: "update", jobId: "a", patch: { schedule: fixed } });
  assert.deepEqual([bench.dueOf("a"), bench.machine.state.afterEndSchedules], [10, 0]);
});

test("the series starts and ends with its window or its number of runs, and a deleted job leaves", () => {
  for (const bounds of [{ runsMax: 2 }, { endMs: minute(29) }]) {
    const bench = new Bench().add("a", { kind: "any", of: [afterEnd], startMs: minute(20), ...bounds });
    for (const time of [19, 20, 25]) {
      bench.at(time);
      if (bench.machine.job("a") !== 0) bench.complete("a");
    }
    assert.deepEqual([bench.records(), bench.machine.job("a")], [["20 completed", "25 completed"], 0]);
  }
  const bench = running();
  const slot = bench.machine.only("a");
  bench.ask({ kind: "cancel", jobId: "a", running: "leave" });
  bench.machine.result(slot, "completed");
  assert.equal(bench.machine.state.jobs.pool.count, 0);
});

test("dependants run after each of its runs, even a triggered one", () => {
  const bench = new Bench().add("a", afterEnd);
  for (const id of ["b", "c"]) bench.add(id, { kind: "after", upstreams: [{ jobId: "a", on: "success" }] });
  bench.add("join", { kind: "after", upstreams: ["b", "c"].map((jobId) => ({ jobId, on: "success" })) });
  bench.at(5);
  bench.ask({ kind: "trigger", jobId: "a" });
  const joins = bench.machine.liveOf("a").map((slot, index) => {
    bench.at(6 + index);
    bench.machine.result(slot, "completed");
    bench.leader.settle();
    for (const id of ["b", "c"]) bench.complete(id);
    return bench.machine.liveOf("join").length;
  });
  assert.deepEqual(joins, [1, 2]);
});

test("in one batch it stays apart from a fixed interval of the same length", () => {
  const bench = new Bench();
  const writer = new BulkWriter();
  writer.add("fixed", spec(fixed));
  writer.add("a", spec(afterEnd));
  bench.at(1);
  bench.ask({ kind: "create_many", batch: writer.take() });
  assert.deepEqual([bench.dueOf("fixed"), bench.dueOf("a")], [5, 6]);
});

test("after the clock is set back, it counts from the right time", () => {
  const bench = new Bench();
  bench.at(1_000);
  bench.add("a", afterEnd);
  const { machine } = bench;
  machine.entry([{ kind: "lowerClock", toMs: minute(1) }]);
  machine.clockMs = minute(1);
  const redue = planRedue(machine.state, new ScheduleBook(machine.state));
  machine.entry(redue === undefined ? [] : [redue]);
  assert.equal(bench.dueOf("a"), 6);
});
