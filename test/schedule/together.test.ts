// Tests combined schedules, start and end times, and intervals of whole days at a local time.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { compileSchedule, parseCron, type DueTimes } from "../../src/schedule/schedule.ts";
import type { AnySpec, DaysSpec } from "../../src/definition/spec.ts";

const at = (text: string): number => Date.parse(text);

function times(schedule: DueTimes, after: string, count: number): string[] {
  const results: string[] = [];
  for (let next = schedule.nextAfter(at(after)); next !== undefined && results.length < count; next = schedule.nextAfter(next)) {
    results.push(new Date(next).toISOString().slice(0, 16));
  }
  return results;
}

const cron = (text: string) => parseCron(text, "UTC", "skip", "first");

describe("a window", () => {
  const nine: AnySpec = { kind: "any", of: [cron("0 9 * * *")], startMs: at("2026-03-02T09:00Z"), endMs: at("2026-03-04T09:00Z") };

  test("includes its start and end times", () => {
    assert.deepEqual(times(compileSchedule(nine), "2026-01-01T00:00Z", 9), ["2026-03-02T09:00", "2026-03-03T09:00", "2026-03-04T09:00"]);
  });

  test("leaves them out when it ends a millisecond sooner", () => {
    const shorter = { ...nine, startMs: at("2026-03-02T09:00:00.001Z"), endMs: at("2026-03-04T08:59:59.999Z") };
    assert.deepEqual(times(compileSchedule(shorter), "2026-01-01T00:00Z", 9), ["2026-03-03T09:00"]);
  });

  test("doesn't depend on earlier queries", () => {
    const schedule = compileSchedule(nine);
    const queries = ["2026-03-03T10:00Z", "2026-01-01T00:00Z", "2026-03-04T09:00Z", "2026-03-02T09:00Z"];
    const results = queries.map((after) => schedule.nextAfter(at(after)));
    assert.deepEqual(results, [at("2026-03-04T09:00Z"), at("2026-03-02T09:00Z"), undefined, at("2026-03-03T09:00Z")]);
  });
});

test("a time in several schedules runs only once", () => {
  const of = [cron("0 */6 * * *"), cron("0 9,12 * * *"), { kind: "every", everyMs: 43_200_000, anchorMs: 0 }] as const;
  const expected = ["00:00", "06:00", "09:00", "12:00", "18:00"].map((time) => `2026-03-02T${time}`);
  assert.deepEqual(times(compileSchedule({ kind: "any", of }), "2026-03-01T23:59Z", 5), expected);
});

describe("every N days at a local time", () => {
  const days = (everyDays: number, first: string, changes: Partial<DaysSpec> = {}): DueTimes =>
    compileSchedule({
      kind: "days",
      everyDays,
      anchorMs: at(`${first}Z`),
      timezone: "Europe/Berlin",
      gap: "run_at_gap_end",
      overlap: "first",
      ...changes,
    });

  test("every second Monday at nine, regardless of DST", () => {
    const schedule = days(14, "2026-03-09T09:00");
    assert.deepEqual(times(schedule, "2026-01-01T00:00Z", 3), ["2026-03-09T08:00", "2026-03-23T08:00", "2026-04-06T07:00"]);
  });

  test("a time in a DST gap runs late or is skipped", () => {
    const made = times(days(1, "2026-03-01T02:30"), "2026-03-28T00:00Z", 3);
    assert.deepEqual(made, ["2026-03-28T01:30", "2026-03-29T01:00", "2026-03-30T00:30"]);
    const strict = days(1, "2026-03-01T02:30", { gap: "skip" });
    assert.deepEqual(times(strict, "2026-03-28T00:00Z", 2), ["2026-03-28T01:30", "2026-03-30T00:30"]);
  });

  test("a repeated local time runs once or twice", () => {
    const on = (overlap: DaysSpec["overlap"]) => times(days(1, "2026-03-01T02:30", { overlap }), "2026-10-24T12:00Z", 2);
    assert.deepEqual(on("first"), ["2026-10-25T00:30", "2026-10-26T01:30"]);
    assert.deepEqual(on("second"), ["2026-10-25T01:30", "2026-10-26T01:30"]);
    assert.deepEqual(on("both"), ["2026-10-25T00:30", "2026-10-25T01:30"]);
  });
});
