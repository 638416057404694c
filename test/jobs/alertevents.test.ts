// Tests which events an alert message includes when there are too many to list. Also tests that alerts distinguish unknown outcomes from
// failures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { countEvents, type StoredNewsEvent } from "../../src/jobs/about.ts";
import { mergeEvents, subjectOf, unlistedCount, withEvent, type AlertRow, type Listing } from "../../src/jobs/alerts/table.ts";
import { limits } from "../../src/limits.ts";
import { lineOf } from "../../src/worker/alerts/message.ts";
import { everySecond, Machine, SECOND, spec } from "./machine.ts";

type Fixture = {
  readonly machine: Machine;
  readonly run: (jobId: string, outcome: "completed" | "failed" | "timeout", error?: string) => void;
  readonly alert: () => AlertRow;
};

function setUp(version: number): Fixture {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to: version }]);
  const session = machine.up("node");
  machine.create("page", spec({ kind: "alert", on: ["failed", "recovered"], match: {}, everyMs: 300 * SECOND }), 0);
  for (const jobId of ["a", "b"]) machine.create(jobId, spec(everySecond, { delivery: "at_most_once" }), machine.clockMs);
  return {
    machine,
    run(jobId, outcome, error = "") {
      machine.fire(jobId, machine.clockMs + SECOND, session);
      machine.result(machine.only(jobId), outcome, 0, error);
      machine.clockMs += SECOND;
    },
    alert: () => machine.state.alerts.rows.get(machine.job("page")) as AlertRow,
  };
}

test("from version 4 on, a job that keeps failing hides neither another's failure nor its own recovery", () => {
  for (const [version, last, unlisted] of [
    [3, ["a failed", "a failed"], 12],
    [4, ["b failed", "a recovered"], 0],
  ] as const) {
    const { machine, run, alert } = setUp(version);
    for (let count = 0; count < 30; count++) run("a", "failed");
    run("b", "failed");
    run("a", "completed");
    assert.deepEqual(
      alert()
        .events.slice(-2)
        .map(({ jobId, event }) => `${jobId} ${event}`),
      last,
    );
    assert.deepEqual([countEvents(alert()), unlistedCount(alert())], [32, unlisted]);
    assert.equal(/counted|isUnknown/.test(JSON.stringify(alert())), version === 4);
    assert.deepEqual(machine.restarted().image(), machine.image());
  }
});

test("a job's own error is never taken for a restore", () => {
  const lines = [4, 3].flatMap((version) => {
    const { run, alert } = setUp(version);
    run("a", "failed", "restore");
    run("b", "timeout", "timed out");
    return alert().events.map((event) => lineOf(event, () => "noon"));
  });
  assert.deepEqual(lines, [
    "a failed at noon: restore",
    "b has an unknown outcome at noon: timed out",
    "a failed, or a restore left its outcome unknown at noon: restore",
    "b failed at noon: timed out",
  ]);
});

test("a worker's text for a timeout is never taken for a restore or a forced recovery", () => {
  for (const word of ["restore", "forced"]) {
    const texts = [4, 3].map((version) => {
      const { run, alert } = setUp(version);
      run("a", "timeout", word);
      return alert().events[0]?.text;
    });
    assert.deepEqual(texts, [`timed out: ${word}`, word]);
  }
});

test("whatever happens, events add up, and each job's newest is listed unless there are too many jobs", () => {
  const nothing: Listing = { events: [], more: 0 };
  for (let jobs = 1; jobs <= 2 * limits.alertEventsMax; jobs++) {
    const events = Array.from({ length: 90 }, (_, atMs): StoredNewsEvent => {
      return { event: (atMs * atMs + jobs) % 5 < 2 ? "recovered" : "failed", atMs, jobId: `job-${(atMs * 7) % jobs}`, text: "" };
    });
    const newest = new Map(events.map((event) => [subjectOf(event), event]));
    const halves = [events.slice(0, 50), events.slice(50)].map((half) => half.reduce(withEvent, nothing)) as [Listing, Listing];
    for (const listing of [events.reduce(withEvent, nothing), mergeEvents(...halves)]) {
      assert.deepEqual([countEvents(listing), listing.events.length], [events.length, limits.alertEventsMax]);
      assert.equal(unlistedCount(listing) > 0 && newest.size <= limits.alertEventsMax, false);
      const listed = new Map(listing.events.map((event) => [subjectOf(event), event]));
      if (newest.size <= limits.alertEventsMax) assert.deepEqual(listed, newest, `${jobs} jobs`);
      for (const [subject, { event }] of newest) {
        if (event === "failed") assert.ok(listed.get(subject)?.event === "failed" || unlistedCount(listing) > 0, `${subject} of ${jobs}`);
      }
    }
  }
});
