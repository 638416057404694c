// How the dashboard formats values for display.

import assert from "node:assert/strict";
import { test } from "node:test";
import { typeable } from "../../src/base/values.ts";
import { parseRoute, to } from "../../src/dashboard/app/url.ts";
import { clock, moment, nextClockChange } from "../../src/dashboard/format/timestamps.ts";
import {
  bulkCommand,
  bulkRequest,
  selectionOf,
  describeSelection,
  forDeletion,
  describeOperation,
  visibleOperations,
} from "../../src/dashboard/actions/bulk-operations.ts";
import { plain } from "../../src/dashboard/format/sanitize.ts";
import { scaleOf, stepsOf } from "../../src/dashboard/ui/time-scale.ts";
import type { Operation } from "../../src/dashboard/app/types.ts";
import { cronSummary, duration, fromNow, formatIsoDuration, scheduleSummary } from "../../src/descriptions/humanize.ts";
import { clusterHeadline } from "../../src/dashboard/cluster/headline.ts";

const table = <From, To>(of: (from: From) => To, rows: readonly (readonly [From, To])[]): void => {
  for (const [from, expected] of rows) assert.deepEqual(of(from), expected, JSON.stringify(from));
};

test("durations have at most two units, and no false precision", () => {
  table(duration, [
    [0, "0 ms"],
    [-3, "0 ms"],
    [999, "999 ms"],
    [1_500, "1.5 s"],
    [9_999, "9.9 s"],
    [59_999, "59 s"],
    [60_000, "1 min"],
    [510_000, "8 min 30 s"],
    [3_600_000, "1 h"],
    [7_320_000, "2 h 2 min"],
    [90_000_000, "1 d 1 h"],
  ]);
  table(formatIsoDuration, [
    ["PT1H", "1 h"],
    ["P1W", "7 d"],
    ["PT0.5S", "500 ms"],
    ["P1M", "P1M"],
  ]);
  table(
    (ms: number) => fromNow(1_000_000 + ms, 1_000_000),
    [
      [0, "now"],
      [5_200, "in 5 s"],
      [-125_000, "2 min ago"],
    ],
  );
});

test("cron expressions are put into words, unless they were stored with another meaning", () => {
  table(cronSummary, [
    ["* * * * *", "Every minute"],
    ["*/5 * * * *", "Every 5 minutes"],
    ["0 * * * *", "Every hour"],
    ["@daily", "At 00:00"],
    ["0 9 * * MON", "At 09:00, Monday"],
    ["0 9 * 2 *", "At 09:00, in February"],
    ["0 9 * * 1#2", "At 09:00, the second Monday of the month"],
    ["nonsense", undefined],
  ]);
  assert.equal(scheduleSummary({ schedule: { cron: "0 7 * * 1-5", timezone: "Europe/Berlin" } }), "At 07:00, Monday to Friday, Berlin");
  assert.equal(scheduleSummary({ schedule: { cron: "0 0 */2 * 1" }, schedule_warning: "if saved again" }), "0 0 */2 * 1, UTC");
  assert.equal(scheduleSummary({ schedule: { every: "PT1H" } }), "Every hour");
  assert.equal(scheduleSummary({ schedule: { every: "PT1H30M" } }), "Every 1 hour 30 minutes");
  assert.equal(scheduleSummary({ schedule: null }), "Once");
});

test("nearby times use a shorter format", () => {
  const nowMs = Date.parse("2026-02-12T10:42:18Z");
  table(
    (at: string) => moment(Date.parse(at), nowMs, "UTC"),
    [
      ["2026-02-12T06:08:00Z", "06:08"],
      ["2026-02-11T23:59:00Z", "yesterday 23:59"],
      ["2026-02-13T00:00:00Z", "tomorrow 00:00"],
      ["2026-02-06T06:00:00Z", "Fri 6 Feb 06:00"],
      ["2025-02-06T06:00:00Z", "Thu 6 Feb 2025 06:00"],
    ],
  );
  assert.equal(clock(nowMs, "Asia/Kolkata", true), "16:12:18");
});

test("the next DST change is found to the minute", () => {
  const nowMs = Date.parse("2026-02-12T10:42:18Z");
  assert.deepEqual(nextClockChange(nowMs, "Europe/Berlin"), { atMs: Date.parse("2026-03-29T01:00:00Z"), minutes: 60 });
  assert.deepEqual(nextClockChange(nowMs, "Australia/Lord_Howe"), { atMs: Date.parse("2026-04-04T15:00:00Z"), minutes: -30 });
  assert.equal(nextClockChange(nowMs, "UTC"), undefined);
  assert.equal(nextClockChange(nowMs, "Nowhere/At_All"), undefined);
});

test("a page URL round-trips, whatever a job is called", () => {
  const id = "a/b?c=d&e#f%2F <img>";
  const { parts, query } = parseRoute(to(["jobs", id], { status: "a b&c=d", q: "", cursor: undefined }));
  assert.deepEqual([parts, Object.fromEntries(query)], [["jobs", id], { status: "a b&c=d" }]);
  assert.deepEqual(parseRoute("/jobs/100%").parts, ["jobs", "100%"]);
  assert.deepEqual(parseRoute("").parts, []);
});

test("a command is shell-quoted", () => {
  assert.equal(typeable(["pawl", "job", "rm", "it's; rm -rf"]), "pawl job rm 'it'\\''s; rm -rf'");
});

test("activity and forecast are bucketed into the chart's steps", () => {
  const nowMs = Date.parse("2026-02-12T10:42:18Z");
  const scale = scaleOf("1h", nowMs);
  assert.equal(new Date(scale.fromMs).toISOString(), "2026-02-12T10:03:00.000Z");
  const none = { completed: 0, failed: 0, cancelled: 0, missed: 0, skipped: 0, unknown: 0 };
  const ends = { from: "", to: "", counted_since: "", step_minutes: 1 };
  const happened = [
    { ...none, at: "2026-02-12T10:02:00Z", started: 9 },
    { ...none, at: "2026-02-12T10:03:00Z", started: 4, failed: 1, missed: 2 },
  ];
  const due = [
    { at: "2026-02-12T11:02:00Z", count: 7 },
    { at: "2026-02-12T11:03:00Z", count: 9 },
  ];
  const forecast = { ...ends, as_of: "", whole: true, slots: 1, busiest: [], steps: due };
  const steps = stepsOf(scale, { ...ends, steps: happened }, forecast);
  assert.equal(steps.length, 60);
  assert.deepEqual(steps[0], { up: 4, bad: 1, odd: 2, coming: 0 });
  assert.deepEqual(steps[59], { up: 0, bad: 0, odd: 0, coming: 7 });
});

test("invisible characters are escaped, and terminal colours removed", () => {
  table(plain, [
    ["a <b>\n\tc", "a <b>\n\tc"],
    ["\u001B[1;31mred\u001B[0m\r\n", "red\n"],
    ["\u001B]0;title\u0007", "^[]0;title^G"],
    ["a\u202Egnp.exe", "a\\u202egnp.exe"],
    ["\u0085\u007F", "\\u0085\\u007f"],
    ["שלום \u{1F600}", "שלום \u{1F600}"],
  ]);
});

const none = { search: "", namespace: "", status: "", last: "", type: "", label: "", queue: "", due: "", owner: "" };

test("job list filters map to an operation's request, command and description, where possible", () => {
  const rows = [
    [{}, {}, "pawl job rm --all", "all jobs"],
    [
      { label: "team=a, b", search: "etl-" },
      { labels: { team: "a, b" }, match: "etl-" },
      "pawl job rm --label 'team=a, b' --search etl-",
      'jobs with team=a, b, that contain "etl-"',
    ],
    [
      { status: "queued", type: "http", queue: "mails" },
      { status: "queued", queue: "mails", job_type: "http" },
      "pawl job rm --status queued --queue mails --type http",
      "jobs that are queued, of type http, in queue mails",
    ],
    [
      { last: "failed", owner: "data", namespace: "shop" },
      { last_status: "failed", owner: "data", namespace: "shop" },
      "pawl job rm --namespace shop --last-status failed --owner data",
      "jobs whose last result is failed, owned by data, in namespace shop",
    ],
    [
      { due: "hour" },
      { start_time: "1970-01-01T00:00:00.000Z/1970-01-01T01:00:00.000Z" },
      "pawl job rm --next-run 1970-01-01T00:00:00.000Z/1970-01-01T01:00:00.000Z",
      "jobs next due from 1970-01-01 00:00 UTC until 1970-01-01 01:00 UTC",
    ],
  ] as const;
  for (const [filters, select, command, words] of rows) {
    const found = selectionOf({ ...none, ...filters }, 0);
    assert.deepEqual(found, select);
    assert.deepEqual([bulkCommand("cancel", forDeletion(select)), describeSelection(select)], [command, words]);
  }
  assert.equal(selectionOf({ ...none, label: "team" }, 0), undefined);
  assert.deepEqual(selectionOf({ ...none, status: "paused" }, 0), { counted_as: "paused" });
  assert.deepEqual(bulkRequest("pause", {}), { action: "pause", select: {}, all: true });
  assert.deepEqual(bulkRequest("trigger", { match: "a b" }), { action: "trigger", select: { match: '"a" "b"' } });
  assert.deepEqual(bulkRequest("pause", { queue: "a" }), { action: "pause", select: { queue: "a" } });
});

test("an operation shows its progress, then its result and rejections, until it is dismissed", () => {
  const going: Operation = {
    operation_id: "7",
    action: "pause",
    select: { labels: { team: "a" } },
    dry_run: false,
    rate: null,
    status: "running",
    reason: null,
    began_by: "anna",
    began_at: "2026-11-21T09:00:00.000Z",
    ended_at: null,
    done: 1_200,
    refused: 0,
    left: 9,
    refusals: [],
  };
  const refusals = [{ job_id: "job-3", code: "forbidden", message: "anna may not" }];
  const done = { ...going, status: "done", ended_at: "2026-11-21T09:01:00.000Z", left: 0 } satisfies Operation;
  const refused = { ...done, done: 0, refused: 2, refusals };
  const stopped = { ...done, status: "cancelled", reason: "cancelled by admin", done: 1 } satisfies Operation;
  assert.deepEqual(
    [going, done, refused, stopped].map((each) => Object.values(describeOperation(each))),
    [
      ["running", "Pausing jobs with team=a", "1,200 done, 9 left to check", ""],
      ["completed", "Paused 1,200 jobs", "with team=a", ""],
      ["failed", "Paused no jobs", "with team=a", "2 rejected, starting with job-3: anna may not"],
      ["cancelled", "Paused 1 job. It ended early: cancelled by admin", "with team=a", ""],
    ],
  );
  const shownAt = (at: string, hidden: readonly string[] = []): readonly unknown[] =>
    visibleOperations([going, done, refused, { ...going, dry_run: true }], Date.parse(at), new Set(hidden));
  assert.deepEqual(shownAt("2026-11-21T09:01:30Z"), [going, done, refused]);
  assert.deepEqual(shownAt("2026-11-21T09:05:00Z"), [going, refused]);
  assert.deepEqual(shownAt("2026-11-21T12:00:00Z"), [going]);
  assert.deepEqual(shownAt("2026-11-21T09:01:30Z", ["7@2026-11-21T09:00:00.000Z"]), [going]);
});

test("the cluster's headline is true of every mix of up to five voters and learners", () => {
  for (let size = 1; size <= 5; size++) {
    for (let mix = 0; mix < 4 ** size; mix++) {
      const members = [...mix.toString(4).padStart(size, "0")].map(
        (digit, i) => ({ id: `n${i}`, role: digit < "2" ? "voter" : "learner", healthy: Number(digit) % 2 === 0 }) as const,
      );
      const voters = members.filter(({ role }) => role === "voter");
      const survives = (lost: number): boolean => 2 * (voters.filter(({ healthy }) => healthy).length - lost) > voters.length;
      const text = clusterHeadline(members, "n0").join(" ");
      assert.equal(text.startsWith("No majority"), !survives(0), text);
      if (!survives(0)) continue;
      const spare = Number(/can lose (\d)/.exec(text)?.[1] ?? 0);
      assert.ok(survives(spare) && !survives(spare + 1), text);
      for (const { id, healthy } of members) assert.equal(text.includes(id), !healthy, text);
    }
  }
});
