// Tests which schedule phrases are accepted or rejected, and that every phrase Pawl prints can be parsed. PAWL_SEED replays a run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { presentTimes, scheduleSpecOf } from "../../src/api/job-input/schedule.ts";
import type { ScheduleBody } from "../../src/api/schemas.ts";
import { PawlError } from "../../src/base/errors.ts";
import { scheduleSummary } from "../../src/descriptions/humanize.ts";
import type { ScheduleSpec } from "../../src/definition/spec.ts";
import { readPhrase } from "../../src/schedule/phrase.ts";
import { sameTimes } from "../../src/schedule/fields.ts";
import { compileSchedule, fieldsOf } from "../../src/schedule/schedule.ts";
import { scheduleInWords } from "../../src/schedule/words.ts";
import { sized } from "../support/depth.ts";
import { SEED } from "../support/seeds.ts";
import { expression, pick, seeded } from "./random.ts";

/** A Monday. */
const NOW_MS = Date.parse("2027-01-04T10:00:00Z");
const EPOCH = "1970-01-01T00:00:00.000Z";

const crons: Readonly<Record<string, string>> = {
  "weekdays at 9:30": "30 9 * * 1-5",
  "Every weekday at 5pm": "0 17 * * 1-5",
  "at 9:30 on weekdays": "30 9 * * 1-5",
  "weekends at 10.30": "30 10 * * 0,6",
  "mon-fri 9:30": "30 9 * * 1-5",
  "weekends at 10 a.m.": "0 10 * * 0,6",
  "every monday at noon": "0 12 * * 1",
  "Mondays and Thursdays at 6:15pm": "15 18 * * 1,4",
  "every tue, thurs & sat at 18": "0 18 * * 2,4,6",
  "Friday to Monday at 7:00": "0 7 * * 0-1,5-6",
  "weekly on Sunday at 3am": "0 3 * * 0",
  "every week on Sunday at 3am": "0 3 * * 0",
  "daily at 12am": "0 0 * * *",
  "daily at 12pm": "0 12 * * *",
  "every day at midnight": "0 0 * * *",
  "every night at 2:30": "30 2 * * *",
  "once a day at 4:00": "0 4 * * *",
  "nightly at 2:00 and 4:00": "0 2,4 * * *",
  "daily at 9:00:30": "30 0 9 * * *",
  "daily at 9:30 and 17:00": "30 9 * * * | 0 17 * * *",
  "every hour at 15 past": "15 * * * *",
  "hourly at :45": "45 * * * *",
  "every hour on the hour": "0 * * * *",
  "every 2 hours at minute 5": "5 */2 * * *",
  "every 15 minutes on weekdays": "*/15 * * * 1-5",
  "every half hour on weekends": "*/30 * * * 0,6",
  "every 15 minutes between 9am and 5pm on weekdays": "*/15 9-16 * * 1-5 | 0 17 * * 1-5",
  "every 2 hours from 9:00 to 17:00": "0 9,11,13,15,17 * * *",
  "every hour from 22:00 to 2:00": "0 0-2,22-23 * * *",
  "every 90 minutes on Sundays": "0 */3 * * 0 | 30 1,4,7,10,13,16,19,22 * * 0",
  "every 10 seconds from 9:00 to 9:59": "*/10 * 9 * * *",
  "monthly on the 15th at 6:00": "0 6 15 * *",
  "on the 1st and 15th of every month at 6:00": "0 6 1,15 * *",
  "the first of the month at 0:00": "0 0 1 * *",
  "last day of the month at 23:00": "0 23 L * *",
  "the last weekday of each month at 16:00": "0 16 LW * *",
  "first weekday of the month at 8:00": "0 8 1W * *",
  "the first Monday of the month at 9:00": "0 9 * * 1#1",
  "every 2nd and 4th tuesday of the month at 9:00": "0 9 * * 2#2,2#4",
  "last friday of every month at 5pm": "0 17 * * 5L",
  "every year on March 1 at 9:00": "0 9 1 3 *",
  "yearly on the 24th of December at 18:00": "0 18 24 12 *",
  "daily at 6:00 from November to February": "0 6 * 1-2,11-12 *",
  "Mondays at 9:00; Fridays at 17:00": "0 9 * * 1 | 0 17 * * 5",
  "0 9 * * MON-FRI": "0 9 * * MON-FRI",
};

for (const [phrase, expected] of Object.entries(crons)) {
  test(`"${phrase}" is ${expected}`, () => {
    const read = readPhrase(phrase);
    assert.deepEqual(
      read.any_of ?? [read],
      expected.split(" | ").map((cron) => ({ cron })),
    );
  });
}

const others: readonly (readonly [phrase: string, expected: ScheduleBody, timezone?: string])[] = [
  ["At boot", { at_boot: true }],
  ["@reboot", { at_boot: true }],
  ["now", { at: "2027-01-04T10:00:00.000Z" }],
  ["in 2 hours", { at: "2027-01-04T12:00:00.000Z" }],
  ["in an hour and 30 minutes", { at: "2027-01-04T11:30:00.000Z" }],
  ["in half an hour", { at: "2027-01-04T10:30:00.000Z" }],
  ["in 1h30m", { at: "2027-01-04T11:30:00.000Z" }],
  ["in two days", { at: "2027-01-06T10:00:00.000Z" }],
  ["today at 17:00", { at: "2027-01-04T16:00:00.000Z" }, "Europe/Berlin"],
  ["tomorrow at 9am", { at: "2027-01-05T19:00:00.000Z" }, "Pacific/Kiritimati"],
  ["at noon tomorrow, New York", { at: "2027-01-05T17:00:00.000Z" }],
  ["2027-07-01 09:00 Europe/Berlin", { at: "2027-07-01T07:00:00.000Z" }],
  ["on 2027-07-01 at 9pm", { at: "2027-07-01T21:00:00.000Z" }],
  ["hourly", { every: "PT1H", anchor: EPOCH }],
  ["every five minutes", { every: "PT5M", anchor: EPOCH }],
  ["every 1h30m", { every: "PT1H30M", anchor: EPOCH }],
  ["every 7 minutes", { every: "PT7M", anchor: EPOCH }, "Europe/Berlin"],
  ["every 6 hours", { cron: "0 */6 * * *", timezone: "Europe/Berlin" }, "Europe/Berlin"],
  ["daily at 9:00 in berlin", { cron: "0 9 * * *", timezone: "Europe/Berlin" }],
  ["0 9 * * 1-5 Europe/Berlin", { cron: "0 9 * * 1-5", timezone: "Europe/Berlin" }],
  ["every other week on Monday at 9:00, beginning with 2027-01-04", { every: "P2W", anchor: "2027-01-04T09:00:00", timezone: "UTC" }],
  [
    "Mondays at 9:00; Fridays at 17:00, Asia/Tokyo",
    {
      any_of: [
        { cron: "0 9 * * 1", timezone: "Asia/Tokyo" },
        { cron: "0 17 * * 5", timezone: "Asia/Tokyo" },
      ],
    },
  ],
  [
    "daily at 9:00 starting 2027-02-01 until 2027-02-28, 10 times",
    {
      cron: "0 9 * * *",
      timezone: "Asia/Tokyo",
      start_at: "2027-01-31T15:00:00.000Z",
      end_at: "2027-02-28T14:59:59.000Z",
      max_executions: 10,
    },
    "Asia/Tokyo",
  ],
];

for (const [phrase, expected, timezone] of others) {
  test(`"${phrase}" is ${JSON.stringify(expected)}`, () => assert.deepEqual(readPhrase(phrase, { timezone, nowMs: NOW_MS }), expected));
}

const refusals: Readonly<Record<string, RegExp>> = {
  "": /say when it runs/,
  "wekdays at 9:30": /unknown word "wekdays". Did you mean "weekdays"\?/,
  "every blue moon": /unknown word "blue"/,
  "daily at 5": /"5" could be morning or evening/,
  "daily at 25:00": /"25:00" isn't a time of day/,
  "daily at 13pm": /"13pm" isn't a time of day/,
  daily: /add the time of day/,
  "every monday": /add the time of day/,
  "weekly at 9:00": /add the day/,
  "monthly at 9:00": /add the day/,
  "at 9:00": /once, or repeatedly/,
  "monday at 9:00": /once, or repeatedly.*every Monday/,
  "on 1 March at 9:00": /once, or repeatedly.*yearly/,
  "next monday at 9:00": /"next" can mean different things/,
  biweekly: /"biweekly" can mean different things/,
  "twice a day": /"twice" can mean different things/,
  "3 times a day": /"times" can mean different things/,
  "every 3 months": /"months" can mean different things/,
  "every second monday at 9:00": /can't read "every second monday/,
  "every other week on monday at 9:00": /add the first day/,
  "every 2 weeks on Friday at 9:00, beginning with 2027-01-04": /weekday of its first day/,
  "mondays at 9:00 and fridays at 17:00": /"at 17:00" conflicts.*semicolon/,
  "every friday the 13th at 9:00": /for either day/,
  "every 7 minutes on weekdays": /doesn't divide a day/,
  "every hour from 22:00 to 2:00 on weekdays": /pass midnight/,
  "5 minutes after each run ends on weekdays": /can't be combined/,
  ["every minute on mondays;".repeat(300)]: /up to 8 schedules/,
  "every 0 minutes": /can't be 0/,
  "the 32nd of every month at 9:00": /"32nd" isn't a day of the month/,
  "2027-02-30 at 9:00": /isn't a date/,
  "Tue 2027-01-04 09:00": /is a Monday/,
  "today at 9:00": /has already passed/,
  tomorrow: /add the time of day/,
  "in 2 hours on weekdays": /runs once takes one moment/,
  "daily at 9:00 PST": /"pst" can mean different things. Name the place/,
  "daily at 9am EST": /"est" can mean different things/,
  "every other week": /add the first day/,
  "03/04 at 9:00": /Write a date like/,
  "daily except sunday at 6:00": /Name the days on which it runs/,
  "daily at 9:00 Europe/Nowhere": /isn't a time zone/,
  [`daily at ${"9:00, ".repeat(2000)}`]: /the limit is 8192/,
};

for (const [phrase, why] of Object.entries(refusals)) {
  test(`"${phrase.slice(0, 60)}" is refused`, () => {
    assert.throws(() => readPhrase(phrase, { nowMs: NOW_MS }), { code: "invalid", field: "schedule.when", message: why });
  });
}

test("a phrase can't contradict the zone beside it, and needs a clock to be relative", () => {
  assert.throws(() => readPhrase("daily at 9:00 UTC", { timezone: "Asia/Tokyo" }), /Leave one out/);
  assert.equal(readPhrase("daily at 9:00 UTC", { usualZone: "Asia/Tokyo" }).timezone, "UTC");
  assert.throws(() => readPhrase("in 2 hours"), /relative time/);
});

function timesOf(spec: ScheduleSpec): number[] {
  const schedule = compileSchedule(spec);
  const times: number[] = [];
  for (let atMs = schedule.nextAfter(NOW_MS); atMs !== undefined && times.length < 30; atMs = schedule.nextAfter(atMs)) times.push(atMs);
  return times;
}

// oxfmt-ignore
const shown: readonly ScheduleBody[] = [
  { at: "2027-03-01T09:00:05Z" },
  ...["PT1S", "PT1.5S", "PT90S", "PT2H", "P1D", "P3D", "P1W"].map((every) => ({ every })),
  { every: "PT5M", after_end: true },
  { every: "PT1H", after_end: true, max_executions: 3 },
  { every: "PT7M", anchor: "2026-05-01T09:03:00Z" },
  ...["P1D", "P3D", "P1W", "P2W"].map((every) => ({ every, anchor: "2027-01-06T09:30", timezone: "America/New_York" })),
  ...["EST", "CET", "Japan", "Asia/Kolkata", "Etc/GMT+5", "America/Argentina/Buenos_Aires", "America/Port-au-Prince"].map((timezone) => {
    return { cron: "0 9 * * *", timezone, start_at: "2027-02-01T00:00", end_at: "2027-02-10T09:00" };
  }),
  ...[
    "59 9-17 * * *", "0 0 1-31 * MON", "0 0 L-3 * *", "0 0 15W,LW,L-2W * *", "0 0 1,L * 1#1,1#3,2#1,2#3,5L,6L", "0 0 1-7 * */7",
    "*/10 0 * * * *", "0 0 */2 * MON", "5,20,40 1,5,7 * * *", "5 */10 3,4 * 2 *", "0 0 13 * FRI", "0 0 1 1 *", "0 0 3/4 * *",
  ].map((cron) => ({ cron })),
  { any_of: [{ every: "PT2H" }, { cron: "0 9 * * 1", timezone: "Asia/Kathmandu" }], jitter: "PT5M", max_executions: 3 },
  { any_of: [{ cron: "0 9 * * 1" }, { cron: "0 9 * * 1", timezone: "Europe/Berlin" }], max_executions: 1 },
  ...(["skip", "next", "previous"] as const).map((policy) => ({ cron: "0 9 * * *", calendar: { name: "de-BY.2", on_holiday: policy } })),
];

for (const body of shown) {
  const spec = scheduleSpecOf(body);
  const text = scheduleInWords(spec);
  test(`"${text}" can be typed`, () => {
    const typed = scheduleSpecOf({ when: text });
    assert.deepEqual(timesOf(typed), timesOf(spec));
    assert.equal(scheduleInWords(typed), text);
  });
}

test("the dashboard's short words can be typed", () => {
  const expressions = [
    "* * * * * *",
    "*/5 * * * * *",
    "*/10 * * * *",
    "@hourly",
    "15 * * * *",
    "5 */6 * * *",
    "0 9,17 * * *",
    "0 9 * * 1-5",
    "0 9 * * 0,6",
    "30 9 * * 3",
    "0 6 15 * *",
    "@yearly",
    "0 9 1 1 *",
  ];
  const zoned = ["UTC", "America/New_York"].flatMap((timezone) => expressions.map((cron) => ({ cron, timezone })));
  for (const body of [...zoned, { every: "PT1H30M" }, { every: "PT45S" }]) {
    const spec = scheduleSpecOf(body);
    assert.ok(spec.kind !== "at");
    const text = scheduleSummary({ schedule: presentTimes(spec) });
    assert.deepEqual(timesOf(scheduleSpecOf({ when: text })), timesOf(spec), text);
  }
});

test(`the words for any cron expression read back as the same times (seed ${SEED})`, () => {
  const random = seeded(SEED);
  for (let round = 0; round < sized(1_000, 10_000); round++) {
    const cron = expression(random, random(3) === 0);
    const timezone = pick(random, ["UTC", "Europe/Berlin"]);
    const spec = specOrNone({ cron, timezone });
    if (spec?.kind !== "cron") continue;
    const text = scheduleInWords(spec);
    const typed = scheduleSpecOf({ when: text });
    assert.ok(typed.kind === "cron" && typed.timezone === timezone, `${cron}: ${text}`);
    // Ignore the `elapsed` field, which matters only when DST changes. Its value depends on whether the cron expression used a list or a
    // step, and a phrase doesn't preserve that difference.
    const isSame = sameTimes({ ...fieldsOf(typed), elapsed: true }, { ...fieldsOf(spec), elapsed: true });
    assert.ok(isSame, `${cron}: ${text}: ${typed.expression}`);
  }
});

test(`any jumble of the grammar's words is read or refused, never a crash (seed ${SEED})`, () => {
  const random = seeded(SEED);
  const words = [...Object.keys(crons), ...others.map(([phrase]) => phrase)].flatMap((phrase) => phrase.split(" "));
  const read = Array.from({ length: sized(1_000, 20_000) }, () => {
    return specOrNone({ when: Array.from({ length: 1 + random(5) }, () => pick(random, words)).join(" ") });
  });
  assert.ok(read.some((spec) => spec !== undefined) && read.includes(undefined));
});

function specOrNone(body: ScheduleBody): ScheduleSpec | undefined {
  try {
    return scheduleSpecOf(body, undefined, NOW_MS);
  } catch (error) {
    if (error instanceof PawlError) return undefined;
    throw error;
  }
}
