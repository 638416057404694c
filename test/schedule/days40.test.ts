// Checks each form of the cron day fields over forty years, against a naive matcher based only on the manual. oracle.test.ts covers times
// of day and DST.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { aroundHolidays, calendarDays } from "../../src/schedule/holidays.ts";
import { compileSchedule, parseCron, type DueTimes } from "../../src/schedule/schedule.ts";

const DAY = 86_400_000;
const FROM = Date.UTC(2026, 0, 1);
const UNTIL = Date.UTC(2066, 0, 1);

/** A calendar day. `last` is the number of days in its month. */
type Day = { readonly date: number; readonly month: number; readonly weekday: number; readonly last: number; readonly atMs: number };

function dayOf(atMs: number): Day {
  const day = new Date(atMs);
  const last = new Date(Date.UTC(day.getUTCFullYear(), day.getUTCMonth() + 1, 0)).getUTCDate();
  return { date: day.getUTCDate(), month: day.getUTCMonth() + 1, weekday: day.getUTCDay(), last, atMs };
}

const isWorkday = ({ weekday }: Day): boolean => weekday !== 0 && weekday !== 6;

/** Whether `day` is the weekday nearest to `date` in its month, by brute force. Ties go to the earlier day. */
function isNearest(day: Day, date: number): boolean {
  if (date > day.last || Math.abs(day.date - date) > 2) return false;
  const workdays = Array.from({ length: day.last }, (_, at) => dayOf(day.atMs + (at + 1 - day.date) * DAY)).filter(isWorkday);
  const far = (each: Day): number => Math.abs(each.date - date);
  return workdays.reduce((best, each) => (far(each) < far(best) ? each : best)).date === day.date;
}

const FORMS: readonly (readonly [days: string, is: (day: Day) => boolean])[] = [
  ["L * *", ({ date, last }) => date === last],
  ["L-3 * *", ({ date, last }) => date === last - 3],
  ["LW * *", (day) => isNearest(day, day.last)],
  ["15W * *", (day) => isNearest(day, 15)],
  ["1W * *", (day) => isNearest(day, 1)],
  ["31W * *", (day) => isNearest(day, 31)],
  ["* * FRIL", ({ date, weekday, last }) => weekday === 5 && date + 7 > last],
  ["* * 1#1,1#3", ({ date, weekday }) => weekday === 1 && [1, 3].includes(Math.ceil(date / 7))],
  ["* * SAT#5", ({ date, weekday }) => weekday === 6 && date > 28],
  ["* * FRI-MON", ({ weekday }) => [5, 6, 0, 1].includes(weekday)],
  ["13 * FRI", ({ date, weekday }) => date === 13 || weekday === 5],
  ["*/2 * MON", ({ date, weekday }) => date % 2 === 1 && weekday === 1],
  ["1-7 * */7", ({ date, weekday }) => date <= 7 && weekday === 0],
  ["29 2 *", ({ date, month }) => date === 29 && month === 2],
  ["31 NOV-FEB *", ({ date, month }) => date === 31 && [11, 12, 1, 2].includes(month)],
];

function compare(schedule: DueTimes, is: (day: Day) => boolean): void {
  let days = 0;
  let nextMs = schedule.nextAfter(FROM - 1);
  for (let atMs = FROM; atMs < UNTIL; atMs += DAY) {
    const isDue = nextMs !== undefined && nextMs < atMs + DAY;
    if (is(dayOf(atMs)) !== isDue) assert.fail(`${new Date(atMs).toISOString().slice(0, 10)} is ${isDue ? "" : "not "}due`);
    if (!isDue) continue;
    days++;
    nextMs = schedule.nextAfter(atMs + DAY - 1);
  }
  assert.ok(days > 0);
}

describe("each day of forty years", () => {
  for (const [days, is] of FORMS) {
    test(days, () => compare(compileSchedule(parseCron(`0 9 ${days}`, "UTC", "skip", "first")), is));
  }

  test("every second Monday", () => {
    const first = Date.UTC(2026, 0, 5, 9);
    const zoned = { timezone: "UTC", gap: "skip", overlap: "first" } as const;
    const schedule = compileSchedule({ kind: "days", everyDays: 14, anchorMs: first, ...zoned });
    compare(schedule, ({ atMs }) => atMs >= first - 9 * 3_600_000 && (atMs + 9 * 3_600_000 - first) % (14 * DAY) === 0);
  });

  test("the last working day before the 15th", () => {
    const days = calendarDays([], ["SAT", "SUN"]);
    const schedule = aroundHolidays(compileSchedule(parseCron("0 9 14 * *", "UTC", "skip", "first")), "UTC", days, "previous");
    const isLastBefore = (day: Day): boolean =>
      isWorkday(day) && day.date < 15 && [1, 2, 3].every((on) => day.date + on > 14 || !isWorkday(dayOf(day.atMs + on * DAY)));
    compare(schedule, isLastBefore);
  });
});
