// Checks holiday handling against a naive reference implementation. The reference lists every scheduled time and applies the holiday policy
// to each time separately. It converts local times to UTC by searching minute by minute. Set PAWL_SEED to use another seed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { aroundHolidays, calendarDays, holidayPolicies, weekdayNames } from "../../src/schedule/holidays.ts";
import type { CalendarDays, HolidayPolicy, WeekdayName } from "../../src/schedule/holidays.ts";
import { compileSchedule, fieldsOf, type DueTimes, type ScheduleSpec } from "../../src/schedule/schedule.ts";
import type { CronSpec } from "../../src/definition/spec.ts";
import { SEED } from "../support/seeds.ts";
import { changesOf, clockOf } from "./oracle.ts";
import { expression, pick, seeded, type Random } from "./random.ts";

const DAY = 86_400_000;
const MINUTE = 60_000;
/** Skip schedules with more runs than this, because the reference would be too slow. */
const DUE_TIMES_MAX = 600;
const NOW = Date.parse("2026-12-20T12:00:00Z");

type PlainCalendar = { readonly dates: readonly string[]; readonly weekend: readonly WeekdayName[] };

function isOff({ dates, weekend }: PlainCalendar, date: string): boolean {
  return dates.includes(date) || weekend.includes(weekdayNames[new Date(date).getUTCDay()] as WeekdayName);
}

function addDays(date: string, days: number): string {
  return new Date(Date.parse(date) + days * DAY).toISOString().slice(0, 10);
}

/** Returns the time that a run moves to, or undefined if it is skipped. */
function moveRun(dueMs: number, plain: PlainCalendar, onHoliday: HolidayPolicy, clock: (second: number) => number): number | undefined {
  const [date, time] = new Date(clock(dueMs / 1000) * 1000).toISOString().split("T") as [string, string];
  if (!isOff(plain, date)) return dueMs;
  if (onHoliday === "skip") return undefined;
  let day = date;
  while (isOff(plain, day)) day = addDays(day, onHoliday === "next" ? 1 : -1);
  const wanted = Date.parse(`${day}T${time}`);
  let atMs = 2 * wanted - clock(wanted / 1000) * 1000 - 130 * MINUTE;
  while (clock(atMs / 1000) * 1000 < wanted) atMs += MINUTE;
  return atMs;
}

/** Resolves a local time to zero, one or two instants, following the schedule's DST policy. */
function instantsOf(localMs: number, spec: CronSpec, clock: (second: number) => number): readonly number[] {
  const nearMs = 2 * localMs - clock(localMs / 1000) * 1000;
  const around = Array.from({ length: 9 }, (_, step) => nearMs + (step - 4) * 30 * MINUTE);
  const passes = around.filter((atMs) => clock(atMs / 1000) * 1000 === localMs);
  if (fieldsOf(spec).elapsed) return passes;
  if (passes.length > 0) return spec.overlap === "both" ? passes : spec.overlap === "first" ? passes.slice(0, 1) : passes.slice(-1);
  if (spec.gap === "skip") return [];
  let atMs = Math.floor(nearMs / MINUTE) * MINUTE - 130 * MINUTE;
  while (clock(atMs / 1000) * 1000 < localMs) atMs += MINUTE;
  return [atMs];
}

function listRuns(schedule: DueTimes, fromMs: number, untilMs: number): number[] {
  const due: number[] = [];
  let next = schedule.nextAfter(fromMs - 1);
  while (next !== undefined && next < untilMs) {
    due.push(next);
    next = schedule.nextAfter(next);
  }
  return due;
}

/** Generates random holidays near `nearMs`, both single and consecutive. */
function randomDays(random: Random, nearMs: number): PlainCalendar {
  const dates = new Set<string>();
  for (let rows = random(4); rows > 0; rows--) {
    const first = new Date(nearMs + (random(24) - 12) * DAY).toISOString().slice(0, 10);
    for (let day = random(5); day >= 0; day--) dates.add(addDays(first, day));
  }
  const weekends: readonly (readonly WeekdayName[])[] = [["SAT", "SUN"], ["SAT", "SUN"], ["FRI", "SAT"], ["SUN"], []];
  return { dates: [...dates], weekend: pick(random, weekends) };
}

function randomSpec(random: Random, timezone: string): ScheduleSpec {
  if (random(6) === 0) return { kind: "every", everyMs: (20 + random(3000)) * MINUTE, anchorMs: random(2000) * MINUTE };
  const [gap, overlap] = [pick(random, ["run_at_gap_end", "skip"] as const), pick(random, ["first", "second", "both"] as const)];
  return { kind: "cron", expression: expression(random, false), timezone, gap, overlap };
}

function compare(random: Random, timezone: string, clock: (second: number) => number, centreMs: number): number {
  const spec = randomSpec(random, timezone);
  const plain = randomDays(random, centreMs);
  const onHoliday = pick(random, holidayPolicies);
  let schedule: DueTimes;
  try {
    schedule = compileSchedule(spec);
  } catch (error) {
    assert.ok(error instanceof PawlError && error.code === "unprocessable", String(error));
    return 0;
  }
  const [fromMs, untilMs] = [centreMs - 10 * DAY, centreMs + 10 * DAY];
  const written = spec.kind === "cron" ? compileSchedule({ ...spec, timezone: "UTC" }) : schedule;
  const all = listRuns(written, fromMs - 20 * DAY, untilMs + 20 * DAY);
  if (all.length > DUE_TIMES_MAX) return 0;
  const kept = new Set(
    all.flatMap((dueMs) => {
      if (spec.kind !== "cron") return moveRun(dueMs, plain, onHoliday, clock) ?? [];
      const localMs = moveRun(dueMs, plain, onHoliday, (second) => second);
      return localMs === undefined ? [] : instantsOf(localMs, spec, clock);
    }),
  );
  const expected = [...kept].filter((dueMs) => dueMs >= fromMs && dueMs < untilMs).sort((a, b) => a - b);
  const around = aroundHolidays(schedule, timezone, calendarDays(plain.dates, plain.weekend), onHoliday);
  const format = (list: readonly number[]): string[] => list.map((dueMs) => new Date(dueMs).toISOString());
  const what = `${JSON.stringify(spec)} ${onHoliday} ${JSON.stringify(plain)}, seed ${SEED}`;
  assert.deepEqual(format(listRuns(around, fromMs, untilMs)), format(expected), what);
  return expected.length;
}

test("runs around holidays match a naive reference, even near DST changes", (t) => {
  t.diagnostic(`PAWL_SEED=${SEED}`);
  const random = seeded(SEED);
  let found = 0;
  for (const timezone of ["Europe/Berlin", "America/New_York", "America/Havana", "Australia/Lord_Howe", "UTC"]) {
    const clock = clockOf(timezone);
    const changes = changesOf(clock, Date.UTC(2026, 0, 1) / 1000, Date.UTC(2028, 0, 1) / 1000);
    for (let round = 0; round < 40; round++) {
      const centreMs = changes.length > 0 && random(4) > 0 ? pick(random, changes) * 1000 : Date.UTC(2026, random(24), 1);
      found += compare(random, timezone, clock, centreMs);
    }
  }
  assert.ok(found > 1000, `only ${found} due times`);
});

function daily(expression: string, timezone = "UTC"): DueTimes {
  return compileSchedule({ kind: "cron", expression, timezone, gap: "run_at_gap_end", overlap: "first" });
}

const christmas = calendarDays(["2026-12-25", "2026-12-26"], ["SAT", "SUN"]);

test("a holiday is left out, or its run comes on the nearest working day", () => {
  const days = (onHoliday: HolidayPolicy, expression: string): string[] => {
    const due = listRuns(aroundHolidays(daily(expression), "UTC", christmas, onHoliday), NOW, NOW + 10 * DAY);
    return due.map((atMs) => new Date(atMs).toISOString().slice(5, 16));
  };
  assert.deepEqual(days("skip", "0 9 25 * *"), []);
  assert.deepEqual(days("next", "0 9 25 * *"), ["12-28T09:00"]);
  assert.deepEqual(days("previous", "0 9 25 * *"), ["12-24T09:00"]);
  assert.deepEqual(days("next", "0 9 * * THU-MON"), ["12-21T09:00", "12-24T09:00", "12-28T09:00"]);
});

test("a moved run keeps the time that was written, and follows the DST rules of the day on which it lands", () => {
  const [weekend, fridays] = [
    ["SAT", "SUN"],
    ["FRI", "SAT"],
  ];
  const berlin = { kind: "cron", timezone: "Europe/Berlin", gap: "run_at_gap_end", overlap: "first" } as const;
  const weekly = { ...berlin, kind: "days", everyDays: 7, anchorMs: Date.parse("2027-03-21T02:30:00Z") } as const;
  const rows: readonly (readonly [ScheduleSpec, readonly string[], HolidayPolicy, string, readonly string[]])[] = [
    [{ ...berlin, expression: "30 2 * * SUN" }, weekend, "next", "2027-03-26", ["03-29T00:30"]],
    [{ ...berlin, expression: "30 2 * * SUN" }, weekend, "previous", "2027-03-26", ["03-26T01:30"]],
    [{ ...berlin, expression: "30 2 * * SUN", gap: "skip" }, weekend, "next", "2027-03-26", ["03-29T00:30"]],
    [{ ...berlin, expression: "0,30 2 * * SUN" }, weekend, "next", "2027-03-26", ["03-29T00:00", "03-29T00:30"]],
    [{ ...berlin, expression: "30 2 * * *" }, weekend, "next", "2027-03-26", ["03-26T01:30", "03-29T00:30"]],
    [weekly, weekend, "next", "2027-03-26", ["03-29T00:30"]],
    [{ ...berlin, expression: "30 2 * * SAT" }, fridays, "next", "2027-03-26", ["03-28T01:00"]],
    [{ ...berlin, expression: "30 2 * * SAT", gap: "skip" }, fridays, "next", "2027-03-26", []],
    [{ ...berlin, expression: "30 2 * * SAT,SUN", overlap: "second" }, fridays, "next", "2027-10-29", ["10-31T01:30"]],
  ];
  for (const [spec, off, onHoliday, from, expected] of rows) {
    const schedule = aroundHolidays(compileSchedule(spec), berlin.timezone, calendarDays([], off), onHoliday);
    const due = listRuns(schedule, Date.parse(from), Date.parse(from) + 3.5 * DAY);
    assert.deepEqual(
      due.map((atMs) => new Date(atMs).toISOString().slice(5, 16)),
      expected,
      `${JSON.stringify(spec)} ${onHoliday}`,
    );
  }
});

/** Counts the calls to `nextAfter`. */
class CountingSchedule implements DueTimes {
  asked = 0;
  private readonly schedule: DueTimes;

  constructor(schedule: DueTimes) {
    this.schedule = schedule;
  }

  nextAfter(afterMs: number): number | undefined {
    this.asked++;
    return this.schedule.nextAfter(afterMs);
  }
}

test("the search is bounded when a calendar excludes every run", () => {
  const calendars: readonly CalendarDays[] = [calendarDays([], weekdayNames), calendarDays([], ["SAT", "SUN"])];
  for (const [at, days] of calendars.entries()) {
    for (const onHoliday of at === 0 ? holidayPolicies : (["skip"] as const)) {
      const counted = new CountingSchedule(daily("* * * * * SAT,SUN", "Europe/Berlin"));
      const schedule = aroundHolidays(counted, "Europe/Berlin", days, onHoliday);
      assert.equal(schedule.nextAfter(NOW), undefined);
      assert.ok(counted.asked < 40 * 54, `asked ${counted.asked} times`);
      const { asked } = counted;
      assert.equal(schedule.nextAfter(NOW + 1), undefined);
      assert.equal(counted.asked, asked, "the answer is kept for all who ask on that day");
    }
  }
  assert.notEqual(aroundHolidays(daily("0 9 * * SAT"), "UTC", christmas, "next").nextAfter(NOW), undefined);
});

test("the search is bounded for the longest possible stretch of holidays", () => {
  const dates = Array.from({ length: 4096 }, (_, day) => addDays("2026-12-21", day));
  for (const onHoliday of holidayPolicies) {
    const counted = new CountingSchedule(daily("*/7 * * * * *"));
    const schedule = aroundHolidays(counted, "Europe/Berlin", calendarDays(dates, []), onHoliday);
    assert.ok((schedule.nextAfter(NOW + 2 * DAY) as number) > NOW + 4000 * DAY);
    assert.ok(counted.asked < 4 * 4096, `${onHoliday}: asked ${counted.asked} times`);
  }
});
