import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scheduleSpecOf, presentTimes } from "../../src/api/job-input/schedule.ts";
import type { ScheduleBody } from "../../src/api/schemas.ts";
import type { AnySpec } from "../../src/definition/spec.ts";
import { compileSchedule } from "../../src/schedule/schedule.ts";

const START = "DTSTART:20270301T090000";

/** The first times, as the clocks of `timezone` show them, with their offsets. */
function times(rrule: string | string[], timezone: string | undefined, count: number, more: ScheduleBody = {}): string[] {
  const spec = scheduleSpecOf({ rrule, ...(timezone && { timezone }), ...more }) as AnySpec;
  const shown = presentTimes(spec);
  assert.deepEqual(scheduleSpecOf(shown), spec, "what Pawl returns reads the same");
  const schedule = compileSchedule(spec);
  const found: string[] = [];
  for (let atMs = schedule.nextAfter(Date.UTC(2000, 0)); atMs !== undefined && found.length < count; atMs = schedule.nextAfter(atMs)) {
    const time = Temporal.Instant.fromEpochMilliseconds(atMs).toZonedDateTimeISO(shown.timezone as string);
    found.push(time.toString({ smallestUnit: "minute", timeZoneName: "never" }));
  }
  return found;
}

test("a rule is read as calendar services write it", () => {
  const expected = ["2027-03-01T09:00+01:00", "2027-03-15T09:00+01:00", "2027-03-29T09:00+02:00"];
  for (const rrule of [
    ["DTSTART;TZID=Europe/Berlin:20270301T090000", "RRULE:FREQ=WEEKLY;UNTIL=20270329T070000Z", "EXDATE:20270308T080000Z,20270322T080000Z"],
    'dtstart;tzid="Europe/Berlin":20270301t090000\r\nrrule:freq=weekly;inter\r\n val=2;count=3;\r\n',
    `
      DTSTART;VALUE=DATE-TIME;TZID=Europe/Berlin:20270301T090000
      RRULE:FREQ=WEEKLY;UNTIL=20270329
      EXDATE;VALUE=DATE:20270308
      EXDATE;TZID=America/New_York:20270322T040000`,
    ["DTSTART;TZID=Europe/Berlin:20270301T090000", "RDATE;VALUE=DATE:20270315", "RDATE:20270329T070000Z"],
  ]) {
    assert.deepEqual(times(rrule, undefined, 9), expected);
    assert.deepEqual(times(rrule, "Europe/Berlin", 9), expected);
  }
  assert.equal(times("DTSTART;TZID=Asia/Calcutta:20270301T090000", "Asia/Kolkata", 9).join(), "2027-03-01T09:00+05:30");
});

test("DTSTART is the first occurrence, and COUNT counts occurrences before exclusions", () => {
  const rrule = [START, "RRULE:FREQ=WEEKLY;BYDAY=FR;COUNT=3", "EXDATE:20270305T090000"];
  assert.deepEqual(times(rrule, "UTC", 9), ["2027-03-01T09:00+00:00", "2027-03-12T09:00+00:00"]);
  assert.equal(times([START, "RRULE:FREQ=DAILY;COUNT=1"], "UTC", 9).length, 1);
  assert.deepEqual(times([START, "RRULE:FREQ=DAILY;UNTIL=20270228T000000Z"], "UTC", 9), []);
});

test("DST drops no occurrence, unless the job's policy says so", () => {
  const spring = ["DTSTART:20270327T023000", "RRULE:FREQ=DAILY;COUNT=3"];
  assert.deepEqual(times(spring, "Europe/Berlin", 9), ["2027-03-27T02:30+01:00", "2027-03-28T03:00+02:00", "2027-03-29T02:30+02:00"]);
  assert.equal(times(spring, "Europe/Berlin", 9, { dst: { gap: "skip" } }).length, 2);
  assert.equal(times([...spring, "EXDATE:20270328T013000Z"], "Europe/Berlin", 9).length, 2);
  const autumn = "DTSTART:20271031T023000";
  assert.deepEqual(times(autumn, "Europe/Berlin", 9, { dst: { overlap: "both" } }), ["2027-10-31T02:30+02:00", "2027-10-31T02:30+01:00"]);
  assert.equal(times([START, "RDATE:20271031T013000Z"], "Europe/Berlin", 9)[1], "2027-10-31T02:30+01:00");
  const allDay = ["DTSTART;VALUE=DATE:20270904", "RRULE:FREQ=DAILY;UNTIL=20270907", "EXDATE:20270906T000000Z"];
  assert.deepEqual(times(allDay, "America/Santiago", 9), ["2027-09-04T00:00-04:00", "2027-09-05T01:00-03:00", "2027-09-07T00:00-03:00"]);
});

test("a rare rule goes on, and so does one behind a thousand exclusions", () => {
  const leapMondays = times(["DTSTART:20160229T090000", "RRULE:FREQ=DAILY;BYMONTH=2;BYMONTHDAY=29;BYDAY=MO"], "UTC", 4);
  assert.deepEqual(
    leapMondays.map((time) => time.slice(0, 4)),
    ["2016", "2044", "2072", "2112"],
  );
  const days = Array.from({ length: 1_000 }, (_, at) => Temporal.PlainDate.from("2027-03-01").add({ days: at }));
  const exclusions = `EXDATE:${days.map((day) => `${day.toString().replaceAll("-", "")}T090000`).join()}`;
  assert.deepEqual(times([START, "RRULE:FREQ=DAILY", exclusions], "UTC", 1), ["2029-11-25T09:00+00:00"]);
  assert.throws(() => times([START, exclusions, "EXDATE:20400101"], "UTC", 1), /EXDATE has over 1000 entries/);
});

test("whatever Pawl can't honor is refused by name", () => {
  const rules = {
    "FREQ=WEEKLY;BYDAYS=MO": /"BYDAYS", which isn't supported; did you mean BYDAY\?/,
    "FREQ=FORTNIGHTLY": /FREQ is "FORTNIGHTLY"/,
    "FREQ=MINUTELY": /FREQ=MINUTELY isn't supported; use every/,
    "BYDAY=MO": /RRULE needs FREQ/,
    "": /RRULE needs FREQ/,
    "FREQ=DAILY;FREQ=WEEKLY": /FREQ twice/,
    "FREQ=DAILY;BYHOUR=24": /BYHOUR is "24"; expected 0 to 23/,
    "FREQ=DAILY;INTERVAL=0": /INTERVAL is "0"/,
    "FREQ=DAILY;INTERVAL=1,2": /INTERVAL is "1,2"/,
    "FREQ=DAILY;COUNT=10001": /COUNT is "10001"; expected 1 to 10000/,
    "FREQ=MONTHLY;BYMONTHDAY=0": /BYMONTHDAY is "0"; expected 1 to 31, or -31 to -1/,
    "FREQ=WEEKLY;BYDAY=MON": /BYDAY is "MON"/,
    "FREQ=WEEKLY;WKST=1MO": /WKST is "1MO"/,
    "FREQ=WEEKLY;BYDAY=2MO": /doesn't allow a number in BYDAY with FREQ=WEEKLY/,
    "FREQ=MONTHLY;BYWEEKNO=3": /doesn't allow BYWEEKNO with FREQ=MONTHLY/,
    "FREQ=DAILY;COUNT=2;UNTIL=20280101": /COUNT or UNTIL, but not both/,
    "FREQ=DAILY;UNTIL=2028-01-01": /UNTIL has "2028-01-01"/,
    "RSCALE=HEBREW;FREQ=YEARLY": /"RSCALE", which isn't supported/,
    "FREQ=MONTHLY;BYDAY=MO;BYSETPOS=6": /RRULE:FREQ=MONTHLY;BYDAY=MO;BYSETPOS=6 matches no time/,
    "FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=30;COUNT=3": /BYMONTHDAY=30 matches no time/,
    "FREQ=HOURLY;BYMINUTE=0,1,2,3,4": /over 96 times a day/,
  };
  const cases: (readonly [string[], RegExp, string?])[] = [
    ...Object.entries(rules).map(([rule, message]): [string[], RegExp] => [[START, `RRULE:${rule}`], message]),
    [["RRULE:FREQ=DAILY"], /DTSTART is missing/],
    [[START, "FREQ=DAILY"], /"FREQ=DAILY" isn't a line like RRULE:/],
    [[START, START], /DTSTART can have only one time/],
    [[START, "RRULE:FREQ=DAILY", "RRULE:FREQ=WEEKLY"], /a second RRULE/],
    [[START, "EXRULE:FREQ=DAILY"], /"EXRULE" isn't supported/],
    [[START, "RDATE;VALUE=PERIOD:20270302T090000Z/PT1H"], /RDATE has "VALUE=PERIOD"/],
    [[START, "EXDATE:20270230T090000"], /EXDATE has "20270230T090000"/],
    [["DTSTART;TZID=Europe/London:20270301T090000"], /DTSTART is in Europe\/London, but timezone is Europe\/Berlin/],
    [["DTSTART:20270301T090000Z"], /without the Z/],
    [["DTSTART;TZID=W. Europe Standard Time:20270301T090000"], /TZID of DTSTART: use an IANA time zone/],
    [["DTSTART:20270301", "RRULE:FREQ=DAILY;BYHOUR=9"], /BYHOUR needs a DTSTART with a time/],
    [[START], /DTSTART has no time zone/, ""],
  ];
  for (const [rrule, message, timezone = "Europe/Berlin"] of cases) {
    assert.throws(() => times(rrule, timezone, 1), { name: "PawlError", field: "schedule.rrule", message }, rrule.join(" "));
  }
});

test("week 53 exists only in the years that have one", () => {
  const rule = ["DTSTART:20210401T090000", "RRULE:FREQ=YEARLY;BYWEEKNO=53;BYDAY=SA"];
  assert.deepEqual(times(rule, "UTC", 2), ["2021-04-01T09:00+00:00", "2027-01-02T09:00+00:00"]);
});

test("a year out of range works, or its refusal names the range", () => {
  for (const until of ["23000101", "29991231", "99991231T235959Z"])
    assert.equal(times([START, `RRULE:FREQ=DAILY;UNTIL=${until}`], "UTC", 3).length, 3);
  assert.deepEqual(times([START, "RRULE:FREQ=DAILY;UNTIL=00010101T000000Z"], "Europe/Berlin", 3), []);
  const birthday = ["DTSTART;VALUE=DATE:16040229", "RRULE:FREQ=YEARLY", "EXDATE:16080229T000000Z,20000229,99991231T235959Z"];
  assert.deepEqual(times(birthday, "Europe/Berlin", 2), ["2004-02-29T00:00+01:00", "2008-02-29T00:00+01:00"]);
  for (const rrule of [["DTSTART:00010101"], ["DTSTART:23000101"], [START, "RDATE:99991231T230000Z"]]) {
    assert.throws(() => times(rrule, "Europe/Berlin", 1), /is in the year \d+, but a rule's occurrences must be in the years 1600 to 2299/);
  }
});

test("two names of one zone agree, also those that only Intl knows", () => {
  for (const [one, other] of [
    ["US/Pacific-New", "America/Los_Angeles"],
    ["EST5EDT", "America/New_York"],
    ["Etc/UTC", "utc"],
  ]) {
    assert.equal(times(`DTSTART;TZID=${one}:20270301T090000`, other, 1).length, 1);
  }
  assert.throws(() => times("DTSTART;TZID=Canada/East-Saskatchewan:20270301T090000", "UTC", 1), /remove one of the two/);
});

test("blank lines are passed over, and lists are refused before their dates or zones are read", () => {
  // In quadratic time, this would take ten minutes.
  assert.equal(times([`${START}\nRRULE:FREQ=DAILY\n${" \n".repeat(500_000)}`], "UTC", 2).length, 2);
  assert.throws(() => times([START, `EXDATE:${"wrong,".repeat(100_000)}`], "UTC", 1), /EXDATE has over 1000 entries/);
  const lines = Array.from({ length: 51 }, (_, at) => `EXDATE;TZID=Unknown/${at}:20270302T090000`);
  assert.throws(() => times([START, ...lines], "UTC", 1), /in other zones from over 50 years/);
});

test("stored rules keep the times and the words that 0.8.0 gave them, also on a Node.js without Temporal", () => {
  const printed = execFileSync(process.execPath, ["--no-harmony-temporal", join(import.meta.dirname, "rule-readings.ts")], {
    encoding: "utf8",
  });
  assert.equal(printed, readFileSync(join(import.meta.dirname, "rule-readings.txt"), "utf8"));
});
