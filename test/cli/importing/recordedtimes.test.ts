// Tests that an imported schedule runs at the same times as it did in the original scheduler, or else is rejected with a reason. The
// original times are in recorded/.

import assert from "node:assert/strict";
import { test } from "node:test";
import { scheduleSpecOf } from "../../../src/api/job-input/schedule.ts";
import { readAnacrontab } from "../../../src/cli/import/crontab/anacrontab.ts";
import { reasonIn } from "../../../src/cli/import/cron-fields.ts";
import { readCrontab } from "../../../src/cli/import/crontab/crontab.ts";
import { parseCalendarEvent } from "../../../src/cli/import/systemd/on-calendar.ts";
import type { NewJob } from "../../../src/client/index.ts";
import { compileSchedule } from "../../../src/schedule/schedule.ts";
import { keepingBackground } from "../../../src/definition/background.ts";
import { TIMES_RECORDED, recordedRows, recordedTime } from "./recorded/tables.ts";

function timesOf(schedule: NewJob["schedule"], from: string): string[] {
  const compiled = compileSchedule(scheduleSpecOf(schedule ?? assert.fail("no schedule")));
  const times: string[] = [];
  let atMs = compiled.nextAfter(Date.parse(`${from}Z`));
  for (; atMs !== undefined && times.length < TIMES_RECORDED; atMs = compiled.nextAfter(atMs)) times.push(recordedTime(atMs));
  return times;
}

const options = { timezone: "UTC", userColumn: false, prefix: "" };

test("a crontab line runs when cron ran it, even across DST changes", () => {
  const backward: string[] = [];
  for (const { text, zone, from, times } of recordedRows("cron")) {
    const { jobs, refused } = readCrontab(`${text} true`, { ...options, timezone: zone });
    if (refused.length > 0) backward.push(text);
    else assert.deepEqual(timesOf(jobs[0]?.job.schedule, from), times, `${text} in ${zone} from ${from}`);
  }
  assert.deepEqual(backward, ["0 22-2 * * *", "0 9 * * fri-mon", "0 9 * * sat-sun"]);
});

test("a line of an anacrontab runs when anacron ran it on a machine that was always on", () => {
  const rows = recordedRows("anacron");
  assert.ok(rows.length > 0);
  for (const { text, from, times } of rows) {
    const [first] = readAnacrontab(text, options).jobs;
    const found = timesOf(first?.job.schedule, `${from.slice(0, 10)}T00:00`);
    // For @monthly, compare only the first three runs: anacron drifts to earlier days, while the imported job stays on the 1st.
    const count = text.startsWith("@monthly") ? 3 : TIMES_RECORDED;
    assert.deepEqual(found.slice(0, count), times.slice(0, count), text);
  }
});

test("a calendar event runs when systemd says, even across DST changes", () => {
  const refused: Record<string, string> = {};
  const kept = recordedRows("systemd").flatMap((row) => {
    try {
      const { rule, window } = parseCalendarEvent(row.text, row.zone);
      return [{ ...row, found: timesOf({ ...rule, ...window }, row.from) }];
    } catch (error) {
      const reason = reasonIn(error);
      if (row.times.length > 0) refused[row.text] = reason.split(";")[0] ?? "";
      return [];
    }
  });
  for (const { text, zone, from, times, found } of kept) assert.deepEqual(found, times, `${text} in ${zone} from ${from}`);
  assert.deepEqual(
    refused,
    {
      "05:40:23.4200004/3.1700005": "a schedule can't have fractions of a second",
      "2027,2029-01-01": "a job can have only one range of years",
      "Tue *-*-2..8 4:00": "a cron expression can't require these weekdays and these dates together",
    },
    "only these are refused although systemd runs them",
  );
});

test("a line with seconds runs when robfig/cron says, even across DST changes", () => {
  const rows = recordedRows("robfig");
  assert.ok(rows.length > 0);
  for (const { text, zone, from, times } of rows) {
    const [first] = readCrontab(`${text} /bin/poll`, { ...options, timezone: zone, sixth: "seconds" }).jobs;
    assert.deepEqual(first?.job.payload, { command: "/bin/poll", env: keepingBackground, cwd: "~" }, text);
    assert.deepEqual(timesOf(first?.job.schedule, from), times, `${text} from ${from}`);
  }
});

test("a line with a year runs when cronexpr says, or gets a note about DST", () => {
  const rows = recordedRows("cronexpr");
  assert.ok(rows.length > 0);
  for (const { text, zone, from, times } of rows) {
    const { jobs, notes } = readCrontab(`${text} /bin/poll`, { ...options, timezone: zone, sixth: "years" });
    assert.deepEqual(jobs[0]?.job.payload, { command: "/bin/poll", env: keepingBackground, cwd: "~" }, text);
    const isAtChange = /^2027-(?:03|10)/.test(from);
    if (isAtChange) assert.match(notes.join(), /daylight saving time/, text);
    else assert.deepEqual(timesOf(jobs[0]?.job.schedule, from), times, text);
  }
});
