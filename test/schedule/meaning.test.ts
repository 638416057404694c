// An accepted phrase means what its author meant: known traps, and properties over phrases whose meaning is known beforehand.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ScheduleBody } from "../../src/api/schemas.ts";
import { scheduleSpecOf } from "../../src/api/times.ts";
import { PawlError } from "../../src/base/errors.ts";
import { compileSchedule } from "../../src/schedule/schedule.ts";
import { scheduleInWords } from "../../src/schedule/words.ts";
import { sized } from "../support/depth.ts";
import fc from "../support/fc.ts";

const seed = Number(process.env["PAWL_SEED"] ?? 20_270_105);
const NOW_MS = Date.parse("2027-01-01T00:00:00Z") - 1;
const DAY_MS = 86_400_000;

function runsOf(body: ScheduleBody, count: number): string[] {
  const schedule = compileSchedule(scheduleSpecOf(body, undefined, NOW_MS));
  const runs: string[] = [];
  for (let atMs = schedule.nextAfter(NOW_MS); atMs !== undefined && runs.length < count; atMs = schedule.nextAfter(atMs)) {
    runs.push(new Date(atMs).toISOString().slice(0, 16));
  }
  return runs;
}

const meanings: readonly (readonly [string | ScheduleBody, string])[] = [
  ["every 2 weeks starting 2027-01-04 at 9:00", "01-04T09:00 01-18T09:00"],
  ["every 2 weeks at 9:00 starting 2027-01-04, Europe/Berlin", "01-04T08:00 01-18T08:00"],
  ["every week from 2027-01-04 at 9:00", "01-04T09:00 01-11T09:00"],
  ["every day starting 2027-01-05 at 9:00", "01-05T09:00 01-06T09:00"],
  ["every 6 hours starting 2027-01-05 at 9:00", "01-05T09:00 01-05T15:00"],
  ["every 6 hours; starting 2027-01-05 at 9:00", "01-05T09:00 01-05T15:00"],
  [{ when: "every 6 hours starting 2027-01-05 at 9:00", timezone: "Europe/Berlin" }, "01-05T08:00 01-05T14:00"],
  [{ every: "P1D", start_at: "2027-01-05T09:00:00Z" }, "01-05T09:00 01-06T09:00"],
  [{ every: "P2W", start_at: "2027-01-05T09:00", timezone: "Europe/Berlin" }, "01-05T08:00 01-19T08:00"],
  ["yearly on 1 March and 15 September at 9:00", "03-01T09:00 09-15T09:00 03-01T09:00"],
  ["every 4 hours from 9:00 to 5:00 pm", "01-01T09:00 01-01T13:00 01-01T17:00"],
  ["every 4 hours from 10pm to 2:00", "01-01T02:00 01-01T22:00"],
  ["every night at 10:30", "01-01T22:30"],
  ["at 12:30 nightly", "01-01T00:30"],
  ["the 2nd last day of the month at 9:00", "01-30T09:00 02-27T09:00"],
  ["the second to last day of the month at 9:00", "01-30T09:00 02-27T09:00"],
];

for (const [given, expected] of meanings) {
  test(`${JSON.stringify(given)} runs at ${expected}`, () => {
    const runs = runsOf(typeof given === "string" ? { when: given } : given, expected.split(" ").length);
    assert.equal(runs.map((run) => run.slice(5)).join(" "), expected);
  });
}

const refusals: Readonly<Record<string, RegExp>> = {
  "every 15 minutes from 1:00 to 5:00 pm": /"1:00" could be morning or evening/,
  "daily at 6:30 and 8:30pm": /"6:30" could be morning or evening/,
  "daily at 6:30pm and 8:30": /"8:30" could be morning or evening/,
  "every hour from 9:00 to 5:00": /"5:00" could be morning or evening/,
  "daily at noon and 3:00": /"3:00" could be morning or evening/,
  "every night at 7:00": /"7:00" could be morning or evening/,
  "daily at 9:00 from Monday": /Give the first day/,
  "daily at 9:00 from June": /Give the first day/,
  "every 8 hours 3 times daily": /"times" can mean different things/,
  "yearly on 31 April and 1 May at 9:00": /April has no day 31/,
  "every 6M": /minutes or months/,
  "in 6M": /minutes or months/,
  "daily at 9:00 and Christmas": /use a calendar for holidays/,
  "daily at 9:00 Easter": /use a calendar for holidays/,
  "Mondays in May and Fridays in June at 9:00": /conflicts/,
  "the 2nd last weekday of the month at 9:00": /conflicts/,
  "on 1 March and the 15th of every month at 9:00": /both a day of the year and every month/,
  "every other Tuesday at 9:00": /every 2 weeks on Monday/,
  "every 2nd day at 9:00": /^schedule.when: can't read/,
  "daily at 9:00 starting Monday": /^schedule.when: can't read/,
};

for (const [when, message] of Object.entries(refusals)) {
  test(`"${when}" is refused`, () => assert.throws(() => runsOf({ when }, 1), { code: "invalid", message }));
}

const WEEKDAYS = "Sundays Mondays Tuesdays Wednesdays Thursdays Fridays Saturdays".split(" ");
const MONTHS = "January February March April May June July August September October November December".split(" ");
const ordinal = (n: number): string => `${n}${n > 3 && n < 21 ? "th" : (["th", "st", "nd", "rd"][n % 10] ?? "th")}`;
const some = (min: number, max: number) => fc.uniqueArray(fc.integer({ min, max }), { minLength: 1, maxLength: 3 });

/** Words, and the days that they allow. */
type Part = { readonly words: string; readonly allows: (day: Date) => boolean };
const part = (words: string, allows: Part["allows"]): Part => ({ words, allows });

const days = fc.oneof(
  fc.constant(part("daily", () => true)),
  some(0, 6).map((own) => part(own.map((day) => WEEKDAYS[day]).join(" and "), (day) => own.includes(day.getUTCDay()))),
  some(1, 28).map((own) => part(`the ${own.map(ordinal).join(" and ")} of every month`, (day) => own.includes(day.getUTCDate()))),
  fc.integer({ min: 2, max: 5 }).map((nth) => {
    return part(`the ${ordinal(nth)} last day of the month`, (day) => new Date(day.getTime() + nth * DAY_MS).getUTCDate() === 1);
  }),
  fc.array(fc.tuple(fc.integer({ min: 1, max: 28 }), fc.nat(11)), { minLength: 1, maxLength: 2 }).map((own) => {
    const words = `yearly on ${own.map(([date, month]) => `${date} ${MONTHS[month]}`).join(" and ")}`;
    return part(words, (day) => own.some(([date, month]) => day.getUTCDate() === date && day.getUTCMonth() === month));
  }),
);
const bounds = fc.subarray([
  part("in March to October", (day) => day.getUTCMonth() >= 2 && day.getUTCMonth() <= 9),
  part("starting 2027-04-10", (day) => day >= new Date("2027-04-10")),
  part("until 2028-06-20", (day) => day <= new Date("2028-06-20")),
]);
const times = some(0, 47).chain((halves) => fc.boolean().map((is24) => {
  const clock = (half: number): string => `${String(half >> 1).padStart(2, "0")}:${half % 2 === 0 ? "00" : "30"}`;
  const spoken = (half: number): string => `${(half >> 1) % 12 || 12}${clock(half).slice(2)}${half < 24 ? "am" : "pm"}`;
  return { words: `at ${halves.map(is24 ? clock : spoken).join(" and ")}`, clocks: halves.map(clock).toSorted() };
}));

function runsOrRefusal(when: string, count: number): string[] | undefined {
  try {
    return runsOf({ when }, count);
  } catch (error) {
    if (error instanceof PawlError) return undefined;
    throw error;
  }
}

test(`every clause of a phrase has its effect in any order, and its words read back the same (seed ${seed})`, () => {
  let accepted = 0;
  fc.assert(fc.property(days, bounds, times, fc.nat(9), (own, limits, { words, clocks }, turn) => {
    const clauses = [own.words, words, ...limits.map((each) => each.words)];
    const when = [...clauses.slice(turn % clauses.length), ...clauses.slice(0, turn % clauses.length)].join(", ");
    const twoYears = Array.from({ length: 731 }, (_, at) => new Date(NOW_MS + 1 + at * DAY_MS));
    const meant = twoYears.filter((day) => [own, ...limits].every(({ allows }) => allows(day)))
      .flatMap((day) => clocks.map((clock) => `${day.toISOString().slice(0, 11)}${clock}`));
    const runs = runsOrRefusal(when, meant.length + 1);
    if (runs === undefined) return;
    accepted++;
    assert.deepEqual(runs.filter((run) => run < "2029"), meant, when);
    assert.deepEqual(runsOf({ when: scheduleInWords(scheduleSpecOf({ when })) }, meant.length + 1), runs, when);
  }), { seed, numRuns: sized(60, 600) });
  assert.ok(accepted > sized(30, 300), `only ${accepted} were accepted`);
});

test(`no value in an accepted phrase is ignored: another one changes the schedule, or is refused (seed ${seed})`, () => {
  const swaps = [
    ["9:00", "9:30"], ["Mondays", "Tuesdays"], ["March", "May"], ["15th", "16th"], ["2 hours", "3 hours"], ["2 weeks", "3 weeks"],
    ["2027-02-01", "2027-06-09"], ["3 times", "2 times"],
  ] as const;
  const clauses = [
    "at 9:00", "Mondays", "in March", "on the 15th of every month", "every 2 hours", "every 2 weeks", "daily", "starting 2027-02-01",
    "3 times", "beginning with 2027-02-01",
  ];
  fc.assert(fc.property(fc.shuffledSubarray(clauses, { minLength: 1, maxLength: 4 }), (chosen) => {
    const when = chosen.join(" ");
    if (runsOrRefusal(when, 1) === undefined) return;
    for (const [word, other] of swaps.filter(([each]) => when.includes(each))) {
      const changed = when.replace(word, other);
      const words = (text: string): string => scheduleInWords(scheduleSpecOf({ when: text }));
      if (runsOrRefusal(changed, 1) !== undefined) assert.notEqual(words(changed), words(when), `"${word}" is ignored in "${when}"`);
    }
  }), { seed, numRuns: sized(300, 5_000) });
});
