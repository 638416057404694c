// Values that the dashboard derives from runs: typical durations, a chain's estimate, the last output line and skip reasons.

import assert from "node:assert/strict";
import { test } from "node:test";
import { estimateOf, isConsistent, jobTime, slowestOf, type ChainJob } from "../../src/dashboard/graph/estimates.ts";
import { lastLineOf, unstartedBefore } from "../../src/dashboard/runs/describe.ts";
import type { Execution, Graph, RecentRun } from "../../src/dashboard/app/types.ts";
import { isSlow, typicalDuration } from "../../src/dashboard/runs/usual-duration.ts";

const NOW_MS = Date.parse("2026-12-20T06:00:00Z");
const at = (seconds: number): string => new Date(NOW_MS + seconds * 1_000).toISOString();
const runsOf = (seconds: readonly number[], status: RecentRun["status"] = "completed"): RecentRun[] =>
  seconds.map((each, i) => ({ execution_id: `${status}-${i}`, scheduled_at: at(-i), status, took_ms: each * 1_000 }));

test("a run is slower than usual only against enough runs, and beyond their spread", () => {
  const table: readonly (readonly [before: readonly number[], seconds: number, expected: boolean])[] = [
    [[], 900, false],
    [[60, 60, 60, 60], 900, false],
    [[60, 61, 59, 60, 62], 89, false],
    [[60, 61, 59, 60, 62], 91, true],
    [[60, 61, 9_000, 60, 0], 91, true],
    [[10, 200, 30, 120, 60], 300, false],
    [[10, 200, 30, 120, 60], 400, true],
    [[0.01, 0.01, 0.01, 0.01, 0.01], 0.9, false],
  ];
  for (const [before, seconds, expected] of table) {
    assert.equal(isSlow(seconds * 1_000, typicalDuration(runsOf(before))), expected, `${seconds} s after ${before.join()}`);
  }
  assert.equal(typicalDuration([...runsOf([1, 1, 1, 1], "failed"), ...runsOf([60, 60, 60])])?.ms, 60_000);
  assert.equal(typicalDuration(runsOf([60, 60, 60]), "completed-0"), undefined);
});

const idle = (seconds: number): ChainJob => {
  return { status: "waiting", next_run: null, start_time: null, end_time: null, recent: runsOf([seconds, seconds, seconds]) };
};
const running = (seconds: number, since: number): ChainJob => ({ ...idle(seconds), status: "running", start_time: at(-since) });
const usual = { root: { ...idle(10), next_run: at(1_000) }, a: idle(20), b: idle(300), sum: idle(5), alarm: idle(9_000) };

function graphOf(met: readonly string[]): Graph {
  const edges = ["root a", "root b", "a sum", "b sum", "sum alarm"].map((pair) => {
    const [from = "", to = ""] = pair.split(" ");
    return { from, to, on: to === "alarm" ? "failure" : "success", met: met.includes(from) } as const;
  });
  const idle = { status: "waiting", state: "idle", last_status: null, running: 0 } as const;
  return { nodes: Object.keys(usual).map((id) => ({ job_id: id, ...idle })), edges, more: 0 };
}

test("a chain's estimate follows its longest path, and is left out where a fact is missing", () => {
  const failed = { ...idle(300), recent: [...runsOf([1], "failed"), ...runsOf([300, 300, 300])] };
  const table: readonly (readonly [jobs: Record<string, ChainJob>, met: readonly string[], expected: string | undefined])[] = [
    [{}, [], "sum 1315 next"],
    [{ root: running(10, 4) }, [], "sum 311 now"],
    [{ b: running(300, 100) }, ["a"], "sum 205 now"],
    [{ b: running(300, 400) }, ["a"], "sum 5 now b"],
    [{ sum: running(5, 1) }, [], "sum 4 now"],
    [{ b: failed }, ["a"], undefined],
    [{ b: failed, root: running(10, 4) }, [], "sum 311 now"],
    [{ b: { ...idle(300), status: "paused" } }, [], undefined],
    [{ b: { ...idle(300), waiting_for: { reason: "placement", text: "no node has the tag gpu" } } }, ["a"], undefined],
    [{ b: { ...idle(300), recent: runsOf([300, 300]) } }, [], undefined],
    [{ root: idle(10) }, [], undefined],
  ];
  for (const [row, [jobs, met, expected]] of table.entries()) {
    const found = estimateOf(graphOf(met), "a", new Map(Object.entries({ ...usual, ...jobs })), NOW_MS);
    const text = found && `${found.id} ${(found.atMs - NOW_MS) / 1_000} ${found.isUnderWay ? "now" : "next"} ${found.overdue ?? ""}`.trim();
    assert.equal(text, expected, `row ${row}`);
  }
  assert.equal(estimateOf({ ...graphOf([]), more: 1 }, "a", new Map(Object.entries(usual)), NOW_MS), undefined);
});

test("a graph from before a run started doesn't fit the jobs from after", () => {
  assert.equal(isConsistent(graphOf([]), new Map([["a", idle(1)]])), true);
  assert.equal(isConsistent(graphOf([]), new Map([["a", { ...idle(1), recent: runsOf([1], "running") }]])), false);
});

test("the slowest job of a chain may be one that has only just started", () => {
  const times = [jobTime("a", idle(20), NOW_MS), jobTime("b", running(300, 1), NOW_MS)].flatMap((each) => each ?? []);
  assert.deepEqual([slowestOf(times)?.id, slowestOf(times)?.ms], ["b", 1_000]);
});

test("the last line is from stderr if there is one, printable and short", () => {
  const line = (stdout: string, stderr: string): string =>
    lastLineOf([
      { attempt: 1, stream: "stderr", text: "old" },
      ...Object.entries({ stdout, stderr }).map(([stream, text]) => {
        return { attempt: 2, stream, text };
      }),
    ]);
  assert.equal(line("cleaning up\n", "copying\nNo space left on device\n\n"), "No space left on device");
  assert.equal(line("10%\r20%\rgave up\r\n", " \n"), "gave up");
  assert.equal(line("", "\u001B[31mred\u001B[0m\t\u202Eand\u0007\n"), "red and");
  assert.equal(line("x".repeat(9_000), "").length, 201);
  assert.equal(lastLineOf([{ attempt: 1, stream: "stderr", text: "old" }], 2), "");
  assert.equal(lastLineOf([]), "");
});

test("a skipped run names an earlier one only if that hadn't started", () => {
  const base = { job_id: "j", execution_id: "e", scheduled_at: at(-60), status: "queued", attempt: 0, start_time: null, end_time: null };
  const skipped = { ...base, execution_id: null, scheduled_at: at(0), status: "skipped", reason: "overlap" } as Execution;
  const table: readonly (readonly [Partial<Execution>, boolean])[] = [
    [{}, true],
    [{ job_id: "other" }, false],
    [{ attempt: 1 }, false],
    [{ status: "running", attempt: 1, start_time: at(-59) }, false],
    [{ status: "completed", attempt: 1, start_time: at(5), end_time: at(6) }, true],
    [{ status: "cancelled", end_time: at(-1) }, false],
  ];
  for (const [run, expected] of table) {
    assert.equal(unstartedBefore(skipped, [skipped, { ...base, ...run } as Execution]) !== undefined, expected, JSON.stringify(run));
  }
});
