// Tests which hours make up "last night", which runs belong to it, and when a run counts as late.

import assert from "node:assert/strict";
import { test } from "node:test";
import { hasRecovered, describeTally, nightAt, describeRecovery, tallyOf } from "../../src/dashboard/overview/night-totals.ts";
import { isLate } from "../../src/dashboard/overview/health.ts";

test("a night runs from 18:00 to 08:00 on the viewer's clock, even across a DST change", () => {
  for (const [zone, now, from, to] of [
    ["UTC", "2026-06-10T09:00Z", "2026-06-09T18:00Z", "2026-06-10T08:00Z"],
    ["UTC", "2026-06-10T17:59Z", "2026-06-09T18:00Z", "2026-06-10T08:00Z"],
    ["UTC", "2026-06-10T18:00Z", "2026-06-10T18:00Z", "2026-06-11T08:00Z"],
    ["Europe/Berlin", "2026-03-29T07:00Z", "2026-03-28T17:00Z", "2026-03-29T06:00Z"],
    ["Europe/Berlin", "2026-10-25T16:30Z", "2026-10-24T16:00Z", "2026-10-25T07:00Z"],
    ["America/Los_Angeles", "2026-11-01T09:30Z", "2026-11-01T01:00Z", "2026-11-01T16:00Z"],
    ["Asia/Kathmandu", "2026-12-31T20:00Z", "2026-12-31T12:15Z", "2027-01-01T02:15Z"],
  ] as const) {
    assert.deepEqual(nightAt(Date.parse(now), zone), { fromMs: Date.parse(from), toMs: Date.parse(to) }, `${now} in ${zone}`);
  }
});

test("a run counts by when it ended, and a job counts once", () => {
  const at = (hour: number): string => new Date(hour * 3_600_000).toISOString();
  const run = (id: string, due: number, end: number) => ({ job_id: id, scheduled_at: at(due), end_time: at(end) });
  const runs = [run("after", 31, 32), run("twice", 20, 20), run("twice", 19, 19), run("long", 16, 18), run("before", 15, 17)];
  const tally = tallyOf(runs, { fromMs: Date.parse(at(18)), toMs: Date.parse(at(32)) }, false);
  assert.deepEqual(tally, { jobs: ["twice", "long"], dueFromMs: Date.parse(at(16)), isWhole: false });
  assert.equal(describeTally(tally), "at least 2 jobs");
});

test("a job has recovered when its last result is a success", () => {
  const after = (...statuses: ("running" | "skipped" | "completed" | "failed")[]): boolean => {
    return hasRecovered({ recent: statuses.map((status) => ({ status, execution_id: null, scheduled_at: "", took_ms: null })) });
  };
  assert.deepEqual([after("running", "completed", "failed"), after("skipped", "failed", "completed"), after()], [true, false, false]);
  assert.deepEqual(
    [
      [2, 3],
      [0, 1],
      [2, 2],
      [1, 99],
      [0, 99],
    ].map(([recovered = 0, failed = 0]) => describeRecovery(recovered, failed, failed < 99)),
    [", 2 have recovered", " and hasn't recovered", ", all have recovered", ", at least 1 has recovered", ""],
  );
});

test("a run held by a limit or a pause isn't late, but one awaiting a slot is", () => {
  const held = { due_waiting: 9, late_p99_ms: 60_000, unheld_late_p99_ms: 4, waiting_by_reason: { queue: 5, paused: 3, placement: 1 } };
  assert.equal(isLate(held), false);
  assert.equal(isLate({ ...held, waiting_by_reason: { slot: 1 } }), true);
  assert.equal(isLate({ ...held, unheld_late_p99_ms: 2_000 }), true);
});
