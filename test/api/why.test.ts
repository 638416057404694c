// For each reason why a job did or didn't run, tests the explanation that `why` gives and the command that it suggests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { causeAt, causeNow } from "../../src/api/why/cause.ts";
import { codes } from "../../src/api/why/codes.ts";
import type { Cause, Facts } from "../../src/api/why/facts.ts";
import { TimeFormatter, parseMoment } from "../../src/api/why/moment.ts";
import { parseCron } from "../../src/schedule/schedule.ts";
import { jobSpecOf } from "../../src/api/parse.ts";
import type { ExecutionView, JobView } from "../../src/jobs/views.ts";
import type { ChangeHistory, Turn } from "../../src/jobs/past.ts";
import { FakeBackend } from "./fakebackend.ts";
import { NOW_MS, ask, face } from "./harness.ts";

const HOUR = 3_600_000;
const at = (time: string): number => Date.parse(`2026-11-21T${time}Z`);
const spec = jobSpecOf({ job_type: "noop", schedule: { cron: "0 * * * *" } }, new FakeBackend(), NOW_MS);
const job: JobView = {
  jobId: "report",
  uid: 1,
  createdAtMs: at("00:30:00"),
  spec,
  status: "scheduled",
  nextDueAtMs: NOW_MS + HOUR,
  revision: 1,
  runningCount: 0,
};
// oxfmt-ignore
const run: ExecutionView = {
  executionId: "c-1", jobId: "report", jobType: "noop", kind: "scheduled", scheduledAtMs: at("08:00:00"), status: "completed", attempt: 1,
  nodeId: "node-a", startAtMs: at("08:00:00") + 12, endAtMs: at("08:00:04"),
};
const unrun: ExecutionView = { ...run, executionId: "", startAtMs: undefined, rangeToMs: run.scheduledAtMs, rangeCount: 1 };
const range = { ...unrun, scheduledAtMs: at("06:00:00"), rangeToMs: at("08:00:00"), rangeCount: 3 };

type JobHistory = {
  readonly turns?: readonly Turn[];
  readonly runs?: readonly ExecutionView[];
  readonly beside?: ExecutionView;
  readonly isCut?: boolean;
  /** The job's change history isn't available. */
  readonly isUnknown?: boolean;
};
type Scenario = Partial<JobView> & JobHistory;

function factsOf({ turns = [], runs = [], beside, isCut, isUnknown, ...view }: Scenario, aboutMs: number): Facts {
  const past: ChangeHistory | undefined = isUnknown === true ? undefined : { sinceMs: job.createdAtMs, turns };
  return { job: { ...job, ...view }, past, nowMs: NOW_MS, clock: new TimeFormatter("UTC", aboutMs), runs, beside, isCut };
}

function why(text: string, scenario: Scenario = {}): Cause {
  const moment = parseMoment(text, "UTC", NOW_MS);
  return causeAt(factsOf(scenario, moment.fromMs), moment);
}

const fromNine = { kind: "any", of: [parseCron("0 * * * *", undefined, "skip", "first")], startMs: NOW_MS } as const;
const days = { dates: new Set<number>(), weekend: new Set([0, 6]) };
const workdays = { ...fromNine, startMs: undefined, calendar: { name: "de-by", onHoliday: "skip", days } } as const;
const changedDays = (sinceMs: number) => {
  const none = new Set<number>();
  return { ...workdays, calendar: { name: "de-by", onHoliday: "skip", days: { dates: none, weekend: none, sinceMs } } } as const;
};
const lostDays = { ...workdays, calendar: { name: "de-by", onHoliday: "skip" } } as const;
const toSeven = { ...fromNine, startMs: undefined, endMs: at("07:00:00") } as const;
const thrice = { ...fromNine, startMs: undefined, runsMax: 3 } as const;
const over = { status: "completed", endedAtMs: at("07:00:04"), lastScheduledAtMs: at("07:00:00") } as const;
const queued = { ...run, status: "queued", startAtMs: undefined, endAtMs: undefined } as const;
const asleep = { ...queued, status: "sleeping", sleep: "cooling-off", nextAttemptAtMs: at("23:00:00") } as const;
const unstarted = { ...queued, attempt: 0, scheduledAtMs: at("07:00:00") } as const;
const overlap = { ...unrun, status: "skipped", reason: "overlap" } as const;
const own = { reason: "self", text: "waits for its previous run" } as const;
const paused: Turn = { atMs: at("07:10:00"), did: "pause", by: "alice" };
const half = parseCron("30 * * * *", undefined, "run_at_gap_end", "first");

const halfPast: Turn = { atMs: at("08:10:00"), did: "reschedule", schedule: half };
const once = { kind: "at", atMs: run.scheduledAtMs } as const;
const late = { ...unrun, status: "missed" } as const;

// oxfmt-ignore
const table: readonly (readonly [asked: string, known: Scenario, code: Cause["code"], text: RegExp, next: RegExp])[] = [
  ["08:00", { runs: [run] }, "ran", /^It ran: it started 12 ms after its scheduled time and completed after 4 s\.$/, /execution get c-1/],
  ["08:00", { runs: [{ ...run, status: "failed", error: "exit 1" }] }, "ran", /and failed: exit 1\.$/, /pawl execution logs c-1/],
  ["08:10", { runs: [{ ...run, kind: "trigger" }] }, "ran", /^It was triggered manually and completed/, /pawl execution get/],
  ["08:00", { runs: [{ ...run, kind: "backfill" }] }, "ran", /^It ran as a backfill: it started 12 ms after its scheduled time/, /c-1/],
  [
    "08:00", { runs: [{ ...run, status: "running", endAtMs: undefined }] },
    "running", /^It has been running on node-a since 08:00:00\.?/, /--follow/,
  ],
  ["08:00", { runs: [{ ...run, status: "cancelled", startAtMs: undefined }] }, "cancelled", /before it started/, /c-1/],
  [
    "08:00", { runs: [overlap], beside: { ...run, scheduledAtMs: at("07:00:00"), startAtMs: at("07:00:00"), endAtMs: at("08:07:00") } },
    "skipped", /previous run hadn't finished\. The run scheduled for 07:00 ran until 08:07\.$/, /--overlap queue/,
  ],
  [
    "08:00", { runs: [overlap], beside: { ...unstarted, waitingFor: { reason: "placement", text: "no node has the tag gpu" } } },
    "skipped", /still waiting to start\. The run scheduled for 07:00 is still waiting: no node has the tag gpu\.$/, /^`pawl node ls/,
  ],
  [
    "08:00", { runs: [overlap], beside: { ...unstarted, attempt: 1, startAtMs: at("08:05:00") } },
    "skipped", /still waiting to start\. The run scheduled for 07:00 started at 08:05\.$/, /pawl execution get c-1/,
  ],
  ["08:00", { runs: [overlap], beside: { ...unstarted, endAtMs: at("08:05:00") } }, "skipped", /07:00 never started\.$/, /execution get/],
  ["08:00", { runs: [{ ...unrun, status: "skipped", reason: "capacity" }] }, "skipped", /of unfinished runs/, /pawl job trigger report/],
  ["08:00", { runs: [{ ...range, status: "missed" }] }, "missed", /single catch-up run covers .* 2 adjacent runs/, /pawl job trigger/],
  [
    "08:00", { runs: [{ ...run, kind: "backfill", executionId: "c-9" }, { ...range, status: "missed" }] },
    "missed", /adjacent runs\. A later backfill of this run succeeded\.$/, /^`pawl execution get c-9` shows the backfill$/,
  ],
  ["08:00", { runs: [{ ...queued, kind: "redrive" }, { ...run, status: "failed" }] }, "ran", /redrive of this run hasn't finished/, /get/],
  ["08:00", { runs: [{ ...unrun, status: "unknown", reason: "restore" }] }, "unknown", /before the backup was restored/, /trigger/],
  ["08:00", { runs: [{ ...run, status: "unknown", reason: "lost" }] }, "unknown", /is unknown: lost\./, /pawl execution get/],
  [
    "08:00", { runs: [{ ...queued, attempt: 0, waitingFor: { reason: "placement", text: "no node has the tag gpu" } }] },
    "waiting", /^It is due, but is waiting: no node has the tag gpu\.$/, /pawl node ls/,
  ],
  ["09:00", { nextDueAtMs: NOW_MS, waitingFor: own }, "waiting", /but is waiting for/, /history/],
  ["09:00", { nextDueAtMs: NOW_MS }, "waiting", /about to start/, /pawl job get/],
  ["12:00", {}, "will_run", /^It will be due at 12:00\.$/, /pawl job trigger report/],
  ["2026-11-20T23:00", {}, "not_made", /created at 2026-11-21 00:30\.$/, /--earlier/],
  ["08:00", { status: "completed", endedAtMs: at("07:00:00") }, "ended", /finished at 07:00/, /pawl job history/],
  [
    "08:00", { status: "cancelled", endedAtMs: at("07:00:00"), turns: [{ atMs: at("06:30:00"), did: "delete", by: "bob" }] },
    "deleted", /^It was deleted at 06:30 by bob\.$/, /create it again/,
  ],
  [
    "08:00", { turns: [paused, { atMs: at("08:20:00"), did: "resume", by: "bob" }] },
    "paused", /^It was paused by alice from 07:10 until 08:20\. It was resumed by bob\.$/, /trigger/,
  ],
  [
    "08:00", { runs: [late], spec: { ...spec, schedule: once }, turns: [paused, { atMs: at("08:20:00"), did: "resume", by: "alice" }] },
    "paused", /^It was paused by alice from 07:10 until 08:20\.$/, /trigger/,
  ],
  // The job was rescheduled to 08:00 when 08:00 had already passed, so the pause isn't why the run was missed.
  ["08:00", { runs: [late], spec: { ...spec, schedule: once }, status: "paused", turns: [paused, halfPast] }, "missed", /missed/, /t/],
  ["08:00", { runs: [late], status: "paused", turns: [{ ...paused, withOthers: true }] }, "missed", /missed/, /trigger/],
  ["08:00", { status: "paused", turns: [paused] }, "paused", /^It has been paused by alice since 07:10\.$/, /pawl job resume report/],
  ["10:00", { status: "paused", turns: [paused] }, "paused", /It won't run then unless it is resumed\.$/, /pawl job resume/],
  ["07:30", { runs: [{ ...range, status: "missed" }] }, "not_due", /times are 07:00 and 08:00\.$/, /pawl job get/],
  ["08:20", {}, "not_due", /^It wasn't due then\. The nearest scheduled times are 08:00 and 09:00\.$/, /pawl job get report/],
  ["08:00", { turns: [{ atMs: at("08:10:00"), did: "reschedule", schedule: half }] }, "not_due", /are 07:30 and 08:30\.$/, /pawl job get/],
  ["08:00", { spec: { ...spec, schedule: fromNine } }, "outside_window", /^Its schedule started at 09:00: /, /--start-at/],
  ["08:20", { turns: [{ atMs: at("08:30:00"), did: "reschedule", schedule: toSeven }] }, "not_due", /is 07:00\.$/, /pawl job get/],
  [
    "08:00", { turns: [{ atMs: at("08:30:00"), did: "reschedule", schedule: toSeven }] },
    "outside_window", /^Its schedule ended at 07:00: nothing is due after that\.$/, /pawl job trigger report/,
  ],
  ["11:00", { spec: { ...spec, schedule: { ...toSeven, endMs: at("10:30:00") } } }, "outside_window", /schedule ends at 10:30/, /--end-at/],
  ["08:00", { ...over, spec: { ...spec, schedule: toSeven } }, "outside_window", /ended at 07:00, so the job is finished/, /a later/],
  ["08:00", { ...over, spec: { ...spec, schedule: thrice } }, "outside_window", /limit of 3 runs, the last one at 07:00/, /--max-exec/],
  [
    "08:00", { ...over, spec: { ...spec, schedule: { ...thrice, endMs: at("20:00:00") } } },
    "outside_window", /^It had reached its limit of 3 runs/, /pawl job rm report/,
  ],
  [
    "08:00", { spec: { ...spec, schedule: thrice }, runsMade: 3, lastScheduledAtMs: at("07:00:00"), nextDueAtMs: undefined },
    "outside_window", /^It has reached its limit of 3 runs\.$/, /pawl job update report --max-executions/,
  ],
  ["12:00", { spec: { ...spec, schedule: thrice }, runsMade: 1 }, "outside_window", /only 2 runs left, the last one at 11:00/, /--max/],
  ["11:00", { spec: { ...spec, schedule: thrice }, runsMade: 1 }, "will_run", /^It will be due at 11:00/, /trigger/],
  ["08:00", { spec: { ...spec, schedule: workdays } }, "holiday", /de-by, and the job doesn't run/, /pawl calendar get de-by/],
  ["08:00", { turns: [{ atMs: at("08:10:00"), did: "reschedule", schedule: workdays }] }, "holiday", /calendar de-by/, /calendar get/],
  [
    "08:00", { spec: { ...spec, schedule: { ...workdays, calendar: { name: "de-by", onHoliday: "next", days } } } },
    "holiday", /the job is due at 2026-11-23 00:00 instead\.$/, /calendar get/,
  ],
  ["08:00", { spec: { ...spec, schedule: changedDays(at("08:30:00")) } }, "aged_out", /calendar de-by was changed at 08:30, /, /history/],
  ["08:00", { spec: { ...spec, schedule: changedDays(at("07:30:00")) } }, "paused", /^It was paused then by a bulk operation/, /trigger/],
  ["08:00", { spec: { ...spec, schedule: lostDays } }, "aged_out", /^Its calendar de-by was deleted, /, /pawl job history/],
  ["08:00", { isCut: true }, "aged_out", /^There is too much history/, /pawl job history/],
  ["08:00", { runs: [asleep] }, "sleeping", /^It is sleeping in cooling-off until 23:00/, /pawl execution wake c-1/],
  ["08:00", { isUnknown: true }, "aged_out", /its schedule at that time is no longer known/, /pawl job history/],
  ["08:00", { keptFromMs: at("08:30:00") }, "aged_out", /doesn't go back that far/, /history\.retention_days/],
];

test("each code has an explanation and a suggested command", () => {
  for (const [inquiry, scenario, code, text, next] of table) {
    const cause = why(inquiry, scenario);
    assert.equal(cause.code, code, `${inquiry}: ${cause.text}`);
    assert.match(cause.text, text);
    assert.match(cause.next, next);
  }
  const covered = new Set<string>([...table.map(([, , code]) => code), "clock_change"]);
  assert.deepEqual(
    codes.filter((code) => !covered.has(code)),
    [],
  );
});

test("a time that DST skipped or repeated", () => {
  const zone = "Europe/Berlin";
  const about = (text: string, gap: "skip" | "run_at_gap_end", runs: readonly ExecutionView[] = []): Cause => {
    const schedule = parseCron("30 2 * * *", zone, gap, "first");
    const moment = parseMoment(text, zone, NOW_MS);
    const scenario = factsOf({ spec: { ...spec, schedule }, createdAtMs: 0, runs }, moment.fromMs);
    return causeAt({ ...scenario, past: { sinceMs: 0, turns: [] }, clock: new TimeFormatter(zone, moment.fromMs) }, moment);
  };
  const skipped = about("2026-03-29T02:30", "skip");
  assert.equal(skipped.code, "clock_change");
  assert.equal(skipped.text, "02:30 didn't exist that day: DST moved the clocks forward to 03:00. The job skips times that don't exist.");
  const moved = { ...run, scheduledAtMs: Date.parse("2026-03-29T01:00:00Z"), startAtMs: Date.parse("2026-03-29T01:00:00.005Z") };
  const ran = about("2026-03-29T02:30", "run_at_gap_end", [moved]);
  assert.match(ran.text, /^02:30 didn't exist that day: DST moved the clocks forward to 03:00\. It ran: it started 5 ms after/);
  assert.equal(ran.code, "clock_change");
  assert.match(about("2026-10-25T01:30:00Z", "skip").text, /^Because of DST, 02:30 occurred twice that day\. The job runs only once/);
});

test("why a job isn't running", () => {
  const now = (scenario: Scenario): string[] => {
    const { code, text } = causeNow(factsOf(scenario, NOW_MS));
    return [code, text];
  };
  assert.deepEqual(now({}), ["not_due", "It isn't due now. Its next run is at 10:00."]);
  const failed = now({ execution: { ...run, status: "failed", error: "exit code 2" } });
  assert.deepEqual(failed, ["not_due", "Its last run failed: exit code 2. It isn't due now. Its next run is at 10:00."]);
  assert.match(now({ execution: { ...run, status: "cancelled" } })[1] ?? "", /^Its last run was cancelled\. /);
  assert.match(now({ execution: run, lastScheduledAtMs: run.scheduledAtMs })[1] ?? "", /last due at 08:00, and that run completed\.$/);
  const halted = now({ status: "paused", nextDueAtMs: undefined, turns: [paused] });
  assert.deepEqual(halted, ["paused", "It has been paused by alice since 07:10."]);
  const live = { ...run, status: "running", endAtMs: undefined } as const;
  assert.equal(now({ execution: live })[0], "running");
  const upstream = { reason: "upstream", text: "waits for extract" } as const;
  assert.deepEqual(now({ nextDueAtMs: undefined, waitingFor: upstream }), ["waiting", "It is waiting for extract."]);
  const stopped = now({ nextDueAtMs: undefined, spec: { ...spec, schedule: workdays } });
  assert.deepEqual(stopped, ["holiday", "It has no more runs: all its scheduled times fall on days off in the calendar de-by."]);
  assert.equal(now({ status: "cancelled", endedAtMs: at("07:00:00") })[0], "deleted");
  const gaveUp = now({ status: "failed", endedAtMs: at("07:00:00"), execution: { ...run, status: "failed", error: "exit code 2" } });
  assert.deepEqual(gaveUp, ["ended", "Its last run failed: exit code 2. The job finished at 07:00 and had no more runs."]);
});

test("a sentence about the present includes the date unless the time is today", () => {
  const yesterday = Date.parse("2026-11-20T23:57:39Z");
  const scenario = { createdAtMs: 0, status: "paused", turns: [{ ...paused, atMs: yesterday }] } as const;
  const text = "It has been paused by alice since 2026-11-20 23:57:39.";
  assert.equal(why("2026-11-20T23:59", scenario).text, text);
  assert.equal(why("08:00", scenario).text, text);
  assert.equal(causeNow(factsOf(scenario, NOW_MS)).text, text);
  const live = { ...run, status: "running", scheduledAtMs: yesterday, startAtMs: yesterday, endAtMs: undefined } as const;
  assert.equal(why("2026-11-20T23:57", { createdAtMs: 0, runs: [live] }).text, "It has been running on node-a since 2026-11-20 23:57:39.");
});

test("the route accepts informal times, and rejects invalid ones with an example", async () => {
  const { api, backend } = await face();
  await ask(api, "POST", "/api/v1/jobs", { job_id: "a", job_type: "noop", schedule: { cron: "0 9 * * *", timezone: "Europe/Berlin" } });
  const view = backend.jobs.get("a") as JobView;
  const past = JSON.stringify({ sinceMs: 0, turns: [{ ...paused, atMs: at("00:00:00") }] } satisfies ChangeHistory);
  backend.jobs.set("a", { ...view, createdAtMs: 0, past, status: "paused" });
  const inquiry = async (query: string): Promise<Record<string, unknown>> => (await ask(api, "GET", `/api/v1/jobs/a/why${query}`)).json();
  const { at: instant, timezone, code, text, due_at, execution } = await inquiry("?at=9:00");
  assert.deepEqual([instant, timezone, code], ["2026-11-21T08:00:00.000Z", "Europe/Berlin", "paused"]);
  assert.deepEqual([text, due_at, execution], ["It has been paused by alice since 01:00.", instant, null]);
  assert.equal((await inquiry("?at=08:00&timezone=UTC"))["at"], instant);
  // The job's earlier schedule refers to a calendar, so the route must look up its days off.
  await ask(api, "PUT", "/api/v1/calendars/de-by", { dates: [{ date: "2026-11-21", name: "Party" }], weekend: [] });
  const workdays = { kind: "any", of: [view.spec.schedule], calendar: { name: "de-by", onHoliday: "skip" } };
  const moved = { atMs: at("08:30:00"), did: "reschedule", schedule: workdays };
  backend.jobs.set("a", { ...view, createdAtMs: 0, past: JSON.stringify({ sinceMs: 0, turns: [moved] }) });
  assert.match(String((await inquiry("?at=09:00"))["text"]), /^That is a day off in the calendar de-by \(Party\), and/);
  const byMany = [
    { ...paused, withOthers: true },
    { atMs: at("08:30:00"), did: "resume", by: "alice", withOthers: true },
  ] as const;
  backend.jobs.set("a", { ...view, createdAtMs: 0, revision: 1, byMany });
  assert.equal((await inquiry("?at=09:00"))["text"], "It was paused by alice from 08:10 until 09:30, along with other jobs.");
  assert.equal((await inquiry("?at=2026-11-21T09:00:00+01:00"))["at"], instant);
  assert.match(String((await inquiry("?at=25:00"))["detail"]), /^at: expected a time today like 09:00, .*"25:00"/);
  assert.match(String((await inquiry("?at=soon"))["detail"]), /^at: expected a time today like 09:00/);
  assert.match(String((await inquiry("?at=09:00&timezone=Berlin"))["detail"]), /^timezone: .*Europe\/Berlin/);
  assert.equal((await ask(api, "GET", "/api/v1/jobs/b/why")).statusCode, 404);
});

test("a one-off job whose only run was cancelled wasn't deleted", () => {
  const schedule = { kind: "at", atMs: run.scheduledAtMs } as const;
  const ended = { spec: { ...spec, schedule }, status: "cancelled", endedAtMs: at("08:00:04") } as const;
  const execution = { ...run, status: "cancelled" } as const;
  assert.equal(causeNow(factsOf({ ...ended, execution }, NOW_MS)).code, "cancelled");
  assert.equal(causeNow(factsOf({ ...ended, execution, turns: [{ atMs: at("08:00:04"), did: "delete" }] }, NOW_MS)).code, "deleted");
});

test("an at-boot job isn't promised a run on a worker that reports no boots", () => {
  const atBoot = { spec: { ...spec, schedule: { kind: "boot" } }, nextDueAtMs: undefined } as const;
  assert.match(causeNow(factsOf(atBoot, NOW_MS)).text, /runs the next time its machine boots/);
  assert.match(causeNow(factsOf({ ...atBoot, bootless: ["web-1"] }, NOW_MS)).text, /won't run at boot on web-1/);
});

test("a one-off job that was set again is explained by what happened to each of its times", () => {
  const [before, dueAtMs] = [{ kind: "at", atMs: at("08:00:00") } as const, at("08:10:20")];
  const turns: Turn[] = [{ atMs: dueAtMs + 5, did: "reschedule", schedule: before }];
  const setAgain: Scenario = { spec: { ...spec, schedule: { kind: "at", atMs: dueAtMs } }, nextDueAtMs: dueAtMs, waitingFor: own, turns };
  const replaced = { ...run, status: "cancelled", reason: "replaced; timeout" } as const;
  const now = (scenario: Scenario): string => causeNow(factsOf({ ...setAgain, ...scenario }, NOW_MS)).text;
  assert.deepEqual(
    [
      why("08:00", setAgain).text,
      why("08:10", setAgain).text,
      why("08:00", { ...setAgain, runs: [replaced] }).text,
      now({ execution: { ...run, status: "running", endAtMs: undefined } }),
    ],
    [
      "It was scheduled for 08:00, but was rescheduled before that run started.",
      "It is due, but is waiting for its previous run.",
      "It was replaced by a newer run after it started, so it may have done part of its work.",
      "It has been running on node-a since 08:00:00. Another run is scheduled for 08:10:20.",
    ],
  );
});
