// Tests bulk operations that reach other jobs through a selected one: each copy or dependent is counted, and changed exactly once.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OperationRunner } from "../../src/cluster/upkeep/operations.ts";
import type { OperationRow, Selection } from "../../src/jobs/operations/table.ts";
import type { JobFilter } from "../../src/jobs/views.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { coldOf, queriesOf } from "../cluster/answering.ts";
import { after } from "../jobs/chainplay.ts";
import { boot, everywhere, Play } from "../jobs/copyplay.ts";
import { HOUR, hourly, spec } from "../jobs/machine.ts";
import fc from "../support/fc.ts";
import { operationViews } from "../../src/cluster/answers/operationviews.ts";

type Action = "pause" | "resume" | "trigger" | "cancel";

/** Runs an operation to completion, with one job per step and a new leader for each step. */
function operate({ machine }: Play, commands: ReturnType<Play["commands"]>): OperationRow {
  const { state } = machine;
  const reply = machine.entry(commands).at(-1);
  const row = (): OperationRow => state.operations.rows.get(Number(reply?.kind === "done" && reply.jobId)) as OperationRow;
  for (let steps = 0; steps < 20 && row().endedAtMs === 0; steps++) {
    const runner = new OperationRunner({ state, cold: coldOf(machine) }, new ScheduleBook(state), { monotonicMs: () => 0 }, assert.ifError);
    runner.tick(0, machine.clockMs);
    machine.entry(runner.take(machine.clockMs, 0));
  }
  assert.notEqual(row().endedAtMs, 0);
  return row();
}

/** Runs an operation and returns its [changed, refused] counts. Asserts that a dry run predicts the same. */
function runAndCount(play: Play, action: Action, select: Selection): number[] {
  const [dry, real] = [true, false].map((isDry) => {
    const { done, refused } = operate(play, play.commands({ kind: "operate", action, select, rate: 1, isDry }));
    return [done, refused];
  });
  assert.deepEqual(dry, real);
  play.keep();
  return real as number[];
}

async function listJobIds({ machine }: Play, filter: JobFilter): Promise<string[]> {
  const answer = await queriesOf(machine).answer({ kind: "jobs", filter, limit: 100, cursor: undefined });
  assert.ok(answer.kind === "jobs");
  return answer.page.items.map(({ jobId }) => jobId).toSorted();
}

/** Creates an every-node job "j" with the per-node copies j@a and j@b. In the job table, "j" sits between the two copies. */
function setUp(): Play {
  const play = new Play();
  play.add("gone", spec(hourly));
  play.add("j", spec(hourly));
  play.ask({ kind: "cancel", jobId: "gone", running: "leave" });
  play.ask({ kind: "update", jobId: "j", patch: { class: { everyNode: true } } });
  assert.deepEqual(
    ["j@a", "j", "j@b"].map((jobId) => play.machine.job(jobId)),
    [1, 2, 3],
  );
  return play;
}

test("copies that match with their parent are counted, and changed once", async () => {
  const play = setUp();
  const all = await listJobIds(play, { prefix: "j" });
  assert.deepEqual(runAndCount(play, "trigger", { prefix: "j" }), [all.length, 0]);
  assert.equal(play.machine.state.live.pool.count, 2);
  play.pass(0);
  assert.deepEqual(runAndCount(play, "pause", { status: "scheduled" }), [3, 0]);
  assert.deepEqual(await listJobIds(play, { status: "paused" }), all);
  assert.deepEqual(runAndCount(play, "resume", {}), [3, 0]);
  play.ask({ kind: "pause", jobId: "j@b" });
  assert.deepEqual(runAndCount(play, "trigger", {}), [2, 0], "a copy that was paused separately doesn't run with its parent");
  play.pass(0);
  assert.deepEqual(runAndCount(play, "cancel", { search: "J" }), [3, 0]);
  assert.equal(play.machine.state.jobs.pool.count, 0);
});

test("a copy that matches without its parent is changed alone, but never deleted", async () => {
  const play = setUp();
  play.pass(HOUR, "b");
  assert.deepEqual(await listJobIds(play, { lastStatus: "completed" }), ["j@a"]);
  assert.deepEqual(runAndCount(play, "trigger", { lastStatus: "completed" }), [1, 0]);
  assert.equal(play.machine.liveOf("j@a").length, 1);
  play.add("warm", everywhere(boot));
  assert.deepEqual(runAndCount(play, "pause", { search: "@a" }), [2, 0]);
  assert.deepEqual(await listJobIds(play, { status: "paused" }), ["j@a", "warm@a"]);
  assert.deepEqual(runAndCount(play, "cancel", { status: "paused" }), [0, 2]);
  assert.match(operationViews(play.machine.state, undefined)[0]?.refusals[0]?.message ?? "", /delete j instead/);
  play.pass(HOUR);
  assert.deepEqual(runAndCount(play, "resume", { status: "paused" }), [2, 0]);
  play.pass(HOUR);
  assert.deepEqual([play.records("j@a"), play.records("warm@a")], [["13 completed", "13 completed", "15 completed"], []]);
});

const drawnGraph = fc.array(fc.record({ isSelected: fc.boolean(), row: fc.nat(9), upstreams: fc.array(fc.nat(), { maxLength: 2 }) }), {
  minLength: 2,
  maxLength: 7,
});

test("a deletion counts the dependents that it deletes, and its dry run reports the jobs that dependents keep", async () => {
  const property = fc.property(drawnGraph, fc.boolean(), (graph, withDependants) => {
    const play = new Play();
    const { pool } = play.machine.state.jobs;
    const ids = graph.map(({ isSelected }, at) => `${isSelected ? "in" : "out"}-${at}`);
    // Each job takes a placeholder's row, so that a dependent may come before its upstream job.
    for (const job of graph.toSorted((a, b) => a.row - b.row)) play.add(`row-${graph.indexOf(job)}`, spec(hourly));
    for (const [at, { upstreams }] of graph.entries()) {
      const named = new Set(at === 0 ? [] : upstreams.map((each) => ids[each % at] as string));
      play.ask({ kind: "cancel", jobId: `row-${at}`, running: "leave" });
      play.add(ids[at] as string, named.size === 0 ? spec(hourly) : after(...named));
    }
    const select = { prefix: "in" };
    const [done] = withDependants
      ? [operate(play, play.commands({ kind: "operate", action: "cancel", select, dependants: "cancel" })).done]
      : runAndCount(play, "cancel", select);
    assert.equal(done, graph.length - pool.count);
  });
  await fc.assert(property, { numRuns: 100 });
});

test("an operation stores a refusal as 0.8.0's sentence under a hold, and by name afterward", () => {
  const message = "it is a copy of j; delete j instead, or pause this copy";
  const forms = [
    [8, { jobId: "j@a", code: "unprocessable", message }],
    [9, { jobId: "j@a", code: "unprocessable", name: "is_copy", values: { parentId: "j" } }],
  ] as const;
  for (const [version, stored] of forms) {
    const play = new Play(["a"], undefined, version);
    play.add("j", everywhere(hourly));
    const { refusals } = operate(play, play.commands({ kind: "operate", action: "cancel", select: { search: "@a" } }));
    assert.equal(JSON.stringify(refusals), JSON.stringify([stored]));
    assert.deepEqual(operationViews(play.machine.state, undefined)[0]?.refusals, [{ jobId: "j@a", code: "unprocessable", message }]);
  }
});
