// What is accepted at submission, and what is refused with which field and reason.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { limits } from "../../src/limits.ts";
import { compileSchedule, parseCron } from "../../src/schedule/schedule.ts";

function refusal(expression: string, timezone?: string): PawlError {
  try {
    parseCron(expression, timezone, "skip", "first");
  } catch (error) {
    assert.ok(error instanceof PawlError, String(error));
    return error;
  }
  return assert.fail(`accepted ${JSON.stringify(expression)} in ${JSON.stringify(timezone)}`);
}

const INVALID: readonly (readonly [expression: string, reason: RegExp])[] = [
  ["", /is empty/],
  ["  \t ", /is empty/],
  ["*", /has 1 field;/],
  ["* * * *", /has 4 fields; write 5/],
  ["* * * * * * * *", /has 8 fields/],
  ["0 9 * * 1-5 root /bin/true", /has 7 fields; write 5/],
  ["0 15 10 * * ? 2027", /ends with the year 2027; in Pawl, write "0 15 10 \* \* \*" with start_at 2027-01-01/],
  [`${"* ".repeat(200)}*`, /401 characters long; at most 256/],
  ["*/70 * * * *", /minute field "\*\/70" has the step 70, larger than its range 0-59/],
  ["5/56 * * * *", /step 56, larger than its range 5-59/],
  ["1-30/31 * * * *", /step 31, larger than its range 1-30/],
  ["0 */25 * * *", /hour field .* step 25, larger than its range 0-23/],
  ["0 0 * JAN-MAR/4 *", /step 4, larger than its range 1-3/],
  ["0 0 * * */8", /step 8, larger than its range 0-6/],
  ["0 0 * * MON-FRI/6", /step 6, larger than its range 1-5/],
  ["*/0 * * * *", /minute field "\*\/0" is invalid/],
  ["*/x * * * *", /minute field "\*\/x" is invalid/],
  ["60 * * * *", /minute field "60" is invalid/],
  ["-1 * * * *", /minute field "-1" is invalid/],
  ["0 24 * * *", /hour field "24" is invalid/],
  ["0 5- * * *", /hour field "5-" is invalid: "5-" isn't a range like 1-5/],
  ["0 1-2-3 * * *", /hour field "1-2-3" is invalid/],
  ["0 1/2/3 * * *", /hour field "1\/2\/3" is invalid/],
  ["60 0 0 * * *", /second field "60" is invalid/],
  ["0 0 0 * *", /day-of-month field "0" is invalid/],
  ["0 0 32 * *", /day-of-month field "32" is invalid/],
  ["0 0 32W * *", /day-of-month field "32W" is invalid: 32 is not between 1 and 31/],
  ["0 0 L-31 * *", /day-of-month field "L-31" is invalid/],
  ["0 0 * 13 *", /month field "13" is invalid/],
  ["0 0 * JANUAR1 *", /month field "JANUAR1" is invalid/],
  ["0 0 * JANFEB *", /month field "JANFEB" is invalid/],
  ["0 0 * MA *", /month field "MA" is invalid: "MA" isn't a number; write 1 to 12 or names such as FEB, MAR/],
  ["0 0 * * 8", /day-of-week field "8" is invalid/],
  ["0 0 * * L", /day-of-week field "L" is invalid: L must follow a day, like 5L for the last Friday/],
  ["0 0 * * 5#6", /day-of-week field "5#6" is invalid: "6" isn't a week from 1 to 5/],
  ["0 0 * * 5#", /day-of-week field "5#" is invalid/],
  ["0 0 * * FOO", /day-of-week field "FOO" is invalid/],
  ["1,,2 * * * *", /minute field "1,,2" is invalid/],
  ["one * * * *", /minute field "one" is invalid/],
  ["H * * * *", /H depends on the job's ID, so job_id is required/],
  // Written for other schedulers, where they mean something else.
  ["0/15 * * * ? *", /Amazon EventBridge's format, with minutes first and the year last; in Pawl, write "0\/15 \* \* \* \*"$/],
  ["0 18 ? * 2-6 *", /in Pawl, write "0 18 \* \* MON-FRI"$/],
  ["cron(0 10 ? * 6L 2027)", /in Pawl, write "0 10 \* \* FRIL" with start_at 2027-01-01T00:00:00Z end_at 2027-12-31T23:59:59Z;/],
  ["cron(0 10 1 * ? 2027,2029)", /"0 10 1 \* \*" with start_at and end_at, in one job for each year of 2027,2029$/],
  ["cron(0 10 * * ?)", /cron\(\) has 6 fields, but this has 5/],
  ["0 0 9 * * 1 2027", /in Pawl, write "0 0 9 \* \* 1" with start_at/],
  ["at(2027-01-05T09:00:00)", /use schedule_time 2027-01-05T09:00:00Z; if you set timezone, leave out the Z$/],
  ["rate(5 minutes)", /write "@every 5m", which counts from 1970/],
  ["0 0 12 ? * 2-6", /"2-6" with a "\?" means MON-FRI in Quartz but TUE-SAT elsewhere; write the days by name/],
  ["0 15 10 ? * 6L", /"6L" with a "\?" means FRIL in Quartz but SATL elsewhere/],
  ["0 15 10 ? * 6#3", /"6#3" with a "\?" means FRI#3 in Quartz but SAT#3 elsewhere/],
  ["? 9 * * *", /"\?" means any day, and is only allowed by itself in one of the two day fields/],
  ["0 9 ? * ?", /"\?" means any day, and is only allowed by itself in one of the two day fields/],
  ["0 ?/5 * * *", /"\?" means any day, and is only allowed by itself in one of the two day fields/],
  ["@reboot", /"@reboot" isn't an alias; use one of @yearly/],
  ["@daily @hourly", /isn't an alias/],
  ["@every", /@every needs a duration/],
  ["@every fortnight", /@every needs a duration/],
  ["@every 5", /@every needs a duration/],
  ["@every 1h -5m", /@every needs a duration/],
  ["@every P1M", /expected an ISO 8601 duration/],
  ["@every 999ms", /the interval must be between 1 second and/],
  ["@every 0s", /the interval must be between 1 second and/],
  ["@every PT0S", /the interval must be between 1 second and/],
  ["@every P100000W", /the interval must be between 1 second and/],
];

const NEVER: readonly (readonly [expression: string, timezone?: string])[] = [
  ["0 0 31 4 *"],
  ["0 0 30,31 2 *"],
  ["0 0 31 2,4,6,9,11 *"],
  // The second Sunday of March has no such time since 2007.
  ["30 2 * 3 0#2", "America/New_York"],
  ["*/20 2 * 3 SUN#2", "America/New_York"],
];

describe("refused with the field and the reason", () => {
  for (const [expression, reason] of INVALID) {
    test(JSON.stringify(expression.slice(0, 40)), () => {
      const { code, field, message } = refusal(expression);
      assert.deepEqual({ code, field }, { code: "invalid", field: "schedule.cron" });
      assert.match(message, reason);
    });
  }
  for (const [expression, timezone] of NEVER) {
    test(`${expression} never fires`, () => {
      const { code, field, message } = refusal(expression, timezone);
      assert.deepEqual({ code, field }, { code: "unprocessable", field: "schedule.cron" });
      assert.match(message, /never fires/);
    });
  }
  const unknown = ["", "Mars/Phobos", "UTC+3", "GMT+5", "AST", "IST", "SystemV/EST5", "Europe/Berlin ", "a".repeat(9999)];
  const meant = [
    ["UTC+2", "write Etc/GMT-2"], ["+0200", "write Etc/GMT-2"], ["PST", "did you mean America/Los_Angeles?"],
    ["Berlin", "did you mean Europe/Berlin?"], ["New York", "did you mean America/New_York?"], ["Europe/Berln", "mean Europe/Berlin?"],
  ] as const;
  for (const [zone, hint] of meant) {
    test(`the zone ${zone}, with the right one beside it`, () => assert.ok(refusal("0 9 * * *", zone).message.endsWith(hint)));
  }
  for (const zone of [...unknown, "+05:30", "-03:00"]) {
    test(`the zone ${JSON.stringify(zone.slice(0, 20))}`, () => {
      for (const expression of ["0 9 * * *", "@every 1h"]) {
        const { code, field, message } = refusal(expression, zone);
        assert.deepEqual({ code, field }, { code: "invalid", field: "schedule.timezone" });
        assert.ok(message.includes(/^(UTC|GMT)?[+-]/.test(zone) ? "is an offset" : "use an IANA time zone"), message);
        assert.ok(message.length < 200, "a hostile name is cut");
      }
    });
  }
});

/** With the next due time. */
const ACCEPTED: readonly (readonly [expression: string, next: string])[] = [
  ["@yearly", "2027-01-01T00:00:00"],
  ["@annually", "2027-01-01T00:00:00"],
  ["@monthly", "2026-12-01T00:00:00"],
  ["@weekly", "2026-11-22T00:00:00"],
  ["@daily", "2026-11-22T00:00:00"],
  ["@midnight", "2026-11-22T00:00:00"],
  [" @Daily ", "2026-11-22T00:00:00"],
  ["@weekdays", "2026-11-23T00:00:00"],
  ["@weekends", "2026-11-22T00:00:00"],
  ["@hourly", "2026-11-21T13:00:00"],
  ["@minutely", "2026-11-21T12:35:00"],
  ["@secondly", "2026-11-21T12:34:57"],
  ["*/5 * * * * *", "2026-11-21T12:35:00"],
  ["0  9\t* * mon-FRI", "2026-11-23T09:00:00"],
  ["0 0 ? jan 7", "2027-01-03T00:00:00"],
  ["0 0 L * ?", "2026-11-30T00:00:00"],
  ["0 0 L 2 *", "2027-02-28T00:00:00"],
  ["0 0 1,L * *", "2026-11-30T00:00:00"],
  ["0 0 * * 5L", "2026-11-27T00:00:00"],
  ["0 0 * * 7L", "2026-11-29T00:00:00"],
  ["0 0 * * 1,5L", "2026-11-23T00:00:00"],
  ["0 0 * * TUE#2", "2026-12-08T00:00:00"],
  ["0 0 * * 1#5", "2026-11-30T00:00:00"],
  ["0 0 29 2 *", "2028-02-29T00:00:00"],
  ["0 0 25 * 1", "2026-11-23T00:00:00"],
  ["0 0 30 2 1", "2027-02-01T00:00:00"],
  ["0 0 1 * 1-7", "2026-11-22T00:00:00"],
  ["0 0 * * */7", "2026-11-22T00:00:00"],
  ["*/60 * * * *", "2026-11-21T13:00:00"],
  ["0 0 * 2 1#5", "2044-02-29T00:00:00"],
  ["0 9 * * MON-SUN", "2026-11-22T09:00:00"],
  ["0 9 * * FRI-SUN", "2026-11-22T09:00:00"],
  ["0 9 * * fri-mon", "2026-11-22T09:00:00"],
  ["0 9 * * Tuesday", "2026-11-24T09:00:00"],
  ["0 9 * * tues,Thurs", "2026-11-24T09:00:00"],
  ["0 0 * nov-feb 1", "2026-11-23T00:00:00"],
  ["0 0 1 January *", "2027-01-01T00:00:00"],
  ["0 22-2 * * *", "2026-11-21T22:00:00"],
  ["*/15,0 * * * *", "2026-11-21T12:45:00"],
  ["0 8-18,12 * * *", "2026-11-21T13:00:00"],
  ["0 0 * * 0,7", "2026-11-22T00:00:00"],
  ["0 0 15W * *", "2026-12-15T00:00:00"],
  ["0 0 22W * *", "2026-11-23T00:00:00"],
  ["0 0 1W 8 *", "2027-08-02T00:00:00"],
  ["0 0 LW * *", "2026-11-30T00:00:00"],
  ["0 0 L-3 * *", "2026-11-27T00:00:00"],
  ["0 0 * * 1#1,1#3", "2026-12-07T00:00:00"],
  ["0 0 * * MON#2", "2026-12-14T00:00:00"],
  ["0 0 * * FRIL", "2026-11-27T00:00:00"],
  ["0 9 * * 1-5 # the report, 5#2", "2026-11-23T09:00:00"],
  ["0 0 */2 * MON", "2026-11-23T00:00:00"],
  ["0 0 1-31/2 * MON", "2026-11-23T00:00:00"],
  ["0 0 1-7 * */7", "2026-12-06T00:00:00"],
  ["0 15 10 * * ? *", "2026-11-22T10:15:00"],
  ["0 9 ? * 2-6", "2026-11-24T09:00:00"],
  ["0 0 12 ? * 1-7", "2026-11-22T12:00:00"],
  ["0 0 12 ? * 0,6", "2026-11-22T12:00:00"],
  ["TZ=Asia/Kolkata 0 9 * * *", "2026-11-22T03:30:00"],
  ["CRON_TZ=Asia/Kolkata @daily", "2026-11-21T18:30:00"],
];

describe("accepted", () => {
  const AFTER = Date.parse("2026-11-21T12:34:56.789Z"); // a Saturday
  for (const [expression, next] of ACCEPTED) {
    test(expression, () => {
      const due = compileSchedule(parseCron(expression, undefined, "skip", "first")).nextAfter(AFTER);
      assert.equal(due === undefined ? "none" : new Date(due).toISOString().slice(0, 19), next);
    });
  }

  test("an expression is stored with single spaces and its zone as written", () => {
    const spec = parseCron(" 0   9 * *\tMON ", "Asia/Kolkata", "skip", "both");
    assert.deepEqual(spec, { kind: "cron", expression: "0 9 * * MON", timezone: "Asia/Kolkata", gap: "skip", overlap: "both" });
  });

  test("a zone before the expression is its timezone, and cannot be there twice", () => {
    const spec = parseCron("TZ=Europe/Berlin  0 9 * * * # daily", undefined, "skip", "both");
    assert.deepEqual(spec, { kind: "cron", expression: "0 9 * * *", timezone: "Europe/Berlin", gap: "skip", overlap: "both" });
    assert.match(refusal("TZ=Europe/Berlin 0 9 * * *", "UTC").message, /starts with TZ=Europe\/Berlin, but timezone is set too/);
    assert.equal(refusal("TZ=Mars/Phobos 0 9 * * *", undefined).field, "schedule.timezone");
  });

  test("@every is an interval anchored at 1970", () => {
    const durations = { PT90S: 90_000, P1DT1S: 86_401_000, "1h30m": 5_400_000, "1.5h": 5_400_000, "2m500ms": 120_500, "90s": 90_000 };
    for (const [text, everyMs] of Object.entries(durations)) {
      assert.deepEqual(parseCron(`@every ${text}`, "UTC", "skip", "first"), { kind: "every", everyMs, anchorMs: 0 });
    }
  });

  test("zones of three letters that are in the tz database", () => {
    for (const zone of "UTC utc Etc/UTC GMT CET PRC Etc/GMT+5 EST5EDT america/new_york America/Argentina/Salta".split(" ")) {
      assert.equal(parseCron("0 9 * * *", zone, "skip", "first").kind, "cron");
    }
  });

  test("the longest expression that the bound allows", () => {
    const list = Array.from({ length: 60 }, (_, minute) => minute).join(",");
    assert.ok(`${list} * * * *`.length <= limits.cronMaxChars);
    assert.equal(parseCron(`${list} * * * *`, "UTC", "skip", "first").kind, "cron");
  });
});
