// Tests the one-line English description of a schedule, and the warning for expressions stored by the legacy cron parser.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { changedWhenSaved } from "../../src/migrations/resaved.ts";
import { parseCron } from "../../src/schedule/schedule.ts";
import { scheduleInWords } from "../../src/schedule/words.ts";

const CRON: readonly (readonly [expression: string, words: string])[] = [
  ["0 9 * * 1-5", "At 09:00, Monday to Friday"],
  ["0 9,17 * * *", "At 09:00 and 17:00"],
  ["30 5 9 * * *", "At 09:05:30"],
  ["* * * * *", "Every minute"],
  ["*/15 * * * *", "Every 15 minutes"],
  ["*/10 * * * * *", "Every 10 seconds"],
  ["*/15 8-18 * * mon-fri", "Every 15 minutes from 08:00 to 18:59, Monday to Friday"],
  ["5,20,40 * * * *", "At minutes 5, 20 and 40"],
  ["@hourly", "Every hour"],
  ["30 * * * *", "Every hour at minute 30"],
  ["0 8-18 * * *", "Every hour from 08:00 to 18:00"],
  ["15 */2 * * *", "Every 2 hours at minute 15"],
  ["5 8,12,16,20-23 * * *", "At minute 5 of hours 8, 12, 16 and 20 to 23"],
  ["30 */5 9 * * *", "At second 30 of every 5th minute from 09:00 to 09:59"],
  ["0 0 1,15 * *", "At 00:00, the 1st and 15th"],
  ["0 0 L * *", "At 00:00, the last day of the month"],
  ["0 0 L-3,15W * *", "At 00:00, the 3rd day before the last of the month and the weekday nearest to the 15th"],
  ["0 0 LW 2 *", "At 00:00, the last weekday of the month, in February"],
  ["0 0 * * 1#1,1#3", "At 00:00, the first and third Monday of the month"],
  ["0 0 * * FRIL", "At 00:00, the last Friday of the month"],
  ["0 0 13 * FRI", "At 00:00, the 13th, and every Friday"],
  ["0 0 1-7 * */7", "At 00:00, the 1st to 7th if that is Sunday"],
  ["0 0 */2 * MON", "At 00:00, every 2nd day of the month from the 1st if that is Monday"],
  ["0 0 * NOV-FEB FRI-MON", "At 00:00, Monday and Friday to Sunday, in January, February, November and December"],
];

describe("schedules in words", () => {
  for (const [expression, words] of CRON) {
    test(expression, () => {
      assert.equal(scheduleInWords(parseCron(expression, "Europe/Berlin", "skip", "first")), `${words}, Europe/Berlin`);
    });
  }

  test("a fixed-offset zone shows its offset", () => {
    assert.equal(scheduleInWords(parseCron("0 9 * * *", "EST", "skip", "first")), "At 09:00, EST (UTC-5 all year)");
  });

  test("intervals and single instants", () => {
    const every = (everyMs: number, anchorMs = 0): string => scheduleInWords({ kind: "every", everyMs, anchorMs });
    assert.deepEqual(
      [1000, 90_000, 3_600_000, 1500, 14 * 86_400_000].map((ms) => every(ms)),
      ["Every second", "Every 90 seconds", "Every hour", "Every 1.5 seconds", "Every 2 weeks"],
    );
    assert.equal(every(86_400_000, Date.parse("2026-01-05T09:00:00Z")), "Every day, counted from Mon 2026-01-05 09:00 UTC");
    assert.equal(scheduleInWords({ kind: "at", atMs: Date.parse("2026-12-24T18:00:00Z") }), "Once, Thu 2026-12-24 18:00 UTC");
  });

  test("the day rule of a stored schedule is in its words", () => {
    const stored = { kind: "cron", expression: "0 0 */2 * MON", timezone: "UTC", gap: "skip", overlap: "first" } as const;
    assert.equal(scheduleInWords(stored), "At 00:00, every 2nd day of the month from the 1st, and every Monday, UTC");
  });
});

test("a warning explains how saving a legacy schedule would change it, and how to avoid that", () => {
  const warningFor = (expression: string): string | undefined =>
    changedWhenSaved({ kind: "cron", expression, timezone: "UTC", gap: "skip", overlap: "first" });
  assert.match(warningFor("0 0 */2 * MON") ?? "", /only when both day fields match; to keep its times, save it as "0 0 1-31\/2 \* MON"$/);
  assert.match(warningFor("0/15 * * * ? *") ?? "", /^if saved again, it would be rejected: schedule\.cron: /);
  for (const same of ["0 9 * * 1-5", "0 0 */2 * *", "0 0 ? * MON", "@daily", "0 0 1 * MON"])
    assert.equal(warningFor(same), undefined, same);
  assert.equal(changedWhenSaved(parseCron("0 0 */2 * MON", "UTC", "skip", "first")), undefined, "it was saved again");
});
