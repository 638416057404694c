// How the dashboard prepares data for display (the timeline chart, a job's recent runs) and parses user input.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatLabels, parseLabels } from "../../src/dashboard/editor/draft.ts";
import { failedRuns, failureSummary } from "../../src/dashboard/overview/failing-jobs.ts";
import { parseLocalTime } from "../../src/dashboard/format/timestamps.ts";
import { failureStreak, lastRun } from "../../src/dashboard/jobs/last-run.ts";
import { searchIn } from "../../src/dashboard/ui/facets.ts";
import { runSteps, scaleOf, spanFor, medianDurationMs } from "../../src/dashboard/ui/time-scale.ts";
import type { DeadLetter, Execution, RecentRun } from "../../src/dashboard/app/types.ts";

const NOON = Date.UTC(2026, 1, 12, 12);
const MINUTE = 60_000;

function recent(...statuses: readonly RecentRun["status"][]): RecentRun[] {
  return statuses.map((status, i) => {
    return { execution_id: `x-${i}`, scheduled_at: new Date(NOON - i * MINUTE).toISOString(), status, took_ms: null };
  });
}

/** A run that was due `minutes` before noon. */
function run(minutes: number, status: Execution["status"], tookMs: number): Execution {
  const at = new Date(NOON - minutes * MINUTE).toISOString();
  return { scheduled_at: at, start_time: at, end_time: new Date(NOON - minutes * MINUTE + tookMs).toISOString(), status } as Execution;
}

test("a job's state is its last result, unless it is running or paused", () => {
  const job = { status: "scheduled", state: "idle" } as const;
  const rows = [
    [{ ...job, recent: recent("failed", "completed") }, "failed"],
    [{ ...job, recent: recent("queued", "unknown") }, "unknown"],
    [{ ...job, state: "running", recent: recent("running", "failed") }, "running"],
    [{ ...job, status: "paused", state: "paused", recent: recent("failed") }, "paused"],
    [{ ...job, status: "completed" }, "completed"],
  ] as const;
  for (const [each, state] of rows) assert.equal(lastRun(each).state, state);
  assert.deepEqual(lastRun({ ...job, recent: [] }), { state: "scheduled", word: "Not yet run" });
});

test("a label in a search is matched exactly, unless it is quoted or part of a URL or flag", () => {
  const read = (q: string): unknown => searchIn(new URLSearchParams({ q }));
  assert.deepEqual(read(" sync customer=rome-1  eu"), { search: "sync eu", label: "customer=rome-1" });
  for (const search of ['"env A=b c"', "https://a.test/?b=c", "--env=prod", "customer=", ""])
    assert.deepEqual(read(search), { search, label: "" });
});

test("a failure streak ignores runs that never started", () => {
  const runs = recent("running", "failed", "skipped", "unknown", "completed", "failed");
  assert.deepEqual(
    failureStreak(runs).map(({ execution_id: id }) => id),
    ["x-1", "x-3"],
  );
  const job = { recent: runs, error: "exit code 1", retries: 2 };
  assert.equal(failureSummary(job), "2 times in a row: exit code 1");
  assert.equal(failureSummary({ ...job, recent: recent("failed", "completed") }), "3 attempts: exit code 1");
  assert.match(failureSummary({ ...job, error: null, retries: 0, recent: recent("unknown") }), /the outcome is unknown/);
  const withLetter = (failures: number) => ({ ...job, letter: { failures } as DeadLetter });
  assert.match(failureSummary(withLetter(1)), /^2 times in a row/, "handling a failure doesn't end the streak");
  assert.match(failureSummary({ ...withLetter(40), recent: recent("failed") }), /^At least 40 times in a row/);
  const { newest, first } = failedRuns(job);
  assert.deepEqual([newest?.execution_id, first?.execution_id], ["x-1", "x-3"]);
});

test("bar height reflects a run's duration, and failures go below the axis", () => {
  const scale = scaleOf("1h", NOON);
  const runs = [run(1, "completed", 400), run(2, "completed", 900), run(3, "failed", 100), run(4, "missed", 0)];
  const coming = [new Date(NOON + 5 * MINUTE).toISOString()];
  const steps = runSteps(scale, runs, coming, NOON);
  const at = (minutes: number): unknown => steps[(NOON + minutes * MINUTE - scale.fromMs) / MINUTE];
  assert.deepEqual(
    [at(-1), at(-2)],
    [
      { up: 20, bad: 0, odd: 0, coming: 0 },
      { up: 30, bad: 0, odd: 0, coming: 0 },
    ],
  );
  assert.deepEqual(
    [at(-3), at(-4)],
    [
      { up: 0, bad: 1, odd: 0, coming: 0 },
      { up: 0, bad: 0, odd: 1, coming: 0 },
    ],
  );
  assert.deepEqual(at(5), { up: 0, bad: 0, odd: 0, coming: 30 });
  assert.deepEqual([medianDurationMs(runs), medianDurationMs([run(1, "failed", 5)])], [900, undefined]);
  assert.deepEqual([4 * MINUTE, 240 * MINUTE, 5_760 * MINUTE, undefined].map(spanFor), ["1h", "24h", "6w", "6w"]);
});

test("a typed time is read in the displayed time zone", () => {
  const rows = [
    ["2026-02-06T06:00", "UTC", "2026-02-06T06:00:00.000Z"],
    ["2026-02-06T06:00", "Europe/Berlin", "2026-02-06T05:00:00.000Z"],
    ["2026-03-29T03:30", "Europe/Berlin", "2026-03-29T01:30:00.000Z"],
    ["2026-07-01T06:00:30", "America/New_York", "2026-07-01T10:00:30.000Z"],
  ] as const;
  for (const [text, zone, at] of rows) assert.equal(new Date(parseLocalTime(text, zone) ?? 0).toISOString(), at);
  assert.equal(parseLocalTime("", "UTC"), undefined);
});

test("labels are read back as they are shown", () => {
  const rows = [{}, { team: "billing", tier: "1" }, { a: "b=c" }, { empty: "" }];
  for (const labels of rows) assert.deepEqual(parseLabels(formatLabels(labels)), labels);
  assert.equal(parseLabels("team"), undefined);
});
