// What becomes of a job's due times while no node can run it (H9), and of a trigger while another run is under way.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec, WhenSpec } from "../../src/definition/spec.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { firstDue, ScheduleBook } from "../../src/planner/schedulebook.ts";
import { at, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";
import { Leader } from "./leader.ts";
import { makeExecution, origin } from "../../src/jobs/apply/executions.ts";

const everyFive = { kind: "every", everyMs: 5 * SECOND, anchorMs: NOON } as const;
const onWeb = { overlap: "allow", placement: { tags: ["web"], mode: "all" } } as const;
const policy = (name: ClassSpec["misfire"]["policy"]): Partial<ClassSpec> => ({
  misfire: { policy: name, withinMs: 60 * SECOND, max: 100 },
});

class Play {
  readonly machine = new Machine({ jobsMax: 100, liveMax: 1_000 });
  readonly leader = new Leader(this.machine);

  constructor(version = 8) {
    this.machine.state.raiseVersion(version);
    this.leader.servedSinceMs = NOON - 1;
    this.machine.up("other");
  }

  add(jobId: string, schedule: WhenSpec, part: Partial<ClassSpec>): void {
    this.machine.create(jobId, spec(schedule, part), firstDue(schedule, this.machine.clockMs));
  }

  pass(seconds: number): void {
    for (let left = seconds; left > 0; left--) {
      this.leader.pass(SECOND);
      this.leader.settle();
    }
  }

  webReturns(slots = 100): void {
    this.machine.up("web2", { tags: ["web"], slots });
    this.leader.settle();
  }

  change(asked: Plannable): void {
    const { state, clockMs } = this.machine;
    const served = (of: ClassSpec): number => this.leader.planner?.nodeBreaks.servedSinceMs(of) ?? 0;
    const { settle, command } = planChange(state, new ScheduleBook(state), asked, undefined, clockMs, served);
    this.machine.entry([...(settle === undefined ? [] : [{ kind: "plan", items: settle } as const]), command]);
    this.leader.settle();
  }

  /** The times of the job's unfinished runs, in seconds after noon. */
  runs(jobId: string): number[] {
    const { machine } = this;
    return machine
      .liveOf(jobId)
      .map((slot) => ((machine.state.live.scheduledAtMs[slot] as number) - NOON) / SECOND)
      .sort((a, b) => a - b);
  }

  running(jobId: string): number[] {
    return this.machine.liveOf(jobId).filter((slot) => this.machine.state.occupies(slot));
  }

  get missed(): number {
    return this.machine.history.filter(({ how }) => how === "missed").reduce((sum, { rangeCount }) => sum + rangeCount, 0);
  }
}

test("H9e: a job gets no runs while its node is away, and then its misfire policy decides", () => {
  const play = new Play(7);
  play.add("poll", everyFive, onWeb);
  play.add("all", everyFive, { ...onWeb, ...policy("fire_all") });
  play.add("strict", at(NOON + 6 * SECOND), { ...onWeb, ...policy("skip") });
  play.add("once", at(NOON + 7 * SECOND), onWeb);
  play.pass(91);
  assert.deepEqual(play.runs("poll"), []);
  play.webReturns();
  assert.deepEqual([play.runs("poll"), play.runs("all").length, play.runs("once"), play.missed], [[90], 18, [7], 17 + 1]);
});

test("a new leader, and a change of the job, know of the absence too", () => {
  const play = new Play();
  for (const jobId of ["poll", "moved"]) play.add(jobId, everyFive, onWeb);
  play.pass(91);
  play.change({ kind: "update", jobId: "moved", patch: { class: { placement: { tags: [], mode: "all" } } } });
  play.change({ kind: "update", jobId: "poll", patch: { owner: "ann" } });
  assert.deepEqual([play.runs("moved"), play.runs("poll")], [[90], []]);
  play.leader.elect();
  play.pass(1);
  play.webReturns();
  assert.deepEqual(play.runs("poll"), [90]);
});

test("a short absence, or a long wait for a slot, misses nothing", () => {
  const play = new Play();
  play.add("poll", everyFive, onWeb);
  play.pass(31);
  play.webReturns(1);
  play.pass(100);
  play.leader.elect();
  play.webReturns();
  play.pass(1);
  assert.deepEqual([play.runs("poll").length, play.missed], [26, 0]);
});

for (const [version, atOnce] of [
  [7, 3],
  [8, 1],
] as const) {
  test(`at state version ${version}, ${atOnce} of three triggered runs start with overlap skip`, () => {
    const play = new Play(version);
    play.add("report", { ...everyFive, everyMs: 3_600 * SECOND }, { overlap: "skip" });
    for (let count = 0; count < 3; count++) play.change({ kind: "trigger", jobId: "report" });
    assert.equal(play.running("report").length, atOnce);
    const results = play.machine.resultsOf(play.running("report"), "completed");
    play.leader.apply(play.leader.plan(results), results);
    play.leader.settle();
    assert.deepEqual([play.running("report").length, play.runs("report").length], version === 7 ? [0, 0] : [1, 2]);
  });
}

test("a backfill waits for a triggered run, and then keeps its own limit", () => {
  const play = new Play();
  const { machine, leader } = play;
  play.add("report", { ...everyFive, everyMs: 3_600 * SECOND }, { overlap: "skip" });
  play.change({ kind: "trigger", jobId: "report" });
  for (const hours of [1, 2, 3]) makeExecution(machine.state, machine.job("report"), NOON - hours * 3_600 * SECOND, origin.backfill);
  play.pass(1);
  assert.equal(play.running("report").length, 1);
  const results = machine.resultsOf(play.running("report"), "completed");
  leader.apply(leader.plan(results), results);
  play.pass(3);
  play.change({ kind: "trigger", jobId: "report" });
  assert.deepEqual([play.running("report").length, play.runs("report").length], [3, 4]);
});
