// Tests that schedule phrases are parsed as their author intended, using known pitfalls and generated phrases with a known meaning.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ScheduleBody } from "../../src/api/schemas.ts";
import { scheduleSpecOf } from "../../src/api/job-input/schedule.ts";
import { PawlError } from "../../src/base/errors.ts";
import { readPhrase } from "../../src/schedule/phrase.ts";
import { compileSchedule } from "../../src/schedule/schedule.ts";
import { scheduleInWords } from "../../src/schedule/words.ts";
import { sized } from "../support/depth.ts";
import fc from "../support/fc.ts";
import { SEED } from "../support/seeds.ts";

const seed = SEED;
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
  ["daily at 9:00 until 2027-03-01 at 18:00 Europe/Berlin", "01-01T08:00"],
  ["weekdays and Saturdays at 9:00", "01-01T09:00 01-02T09:00 01-04T09:00"],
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
  "at boot; 0 9 * * *": /can't be combined/,
  "5 minutes after each run; 0 9 * * *": /can't be combined/,
  "daily at 9:00 3 times; once": /"once" conflicts/,
  "every night hourly": /hours of the night/,
  "hourly from midnight to midnight": /starts and ends at the same time/,
  "daily at 18,00": /with a colon/,
  "every 2 hours and 3 hours": /each unit only once/,
  "every week monthly on Monday at 9:00": /two different periods/,
  "every weekday Mon-Thu at 9:00": /conflicts/,
  "daily from March to May in April at 9:00": /conflicts/,
  "daily and Sundays at 9:00": /every day and some days/,
  "every Monday and daily at 9:00": /every day and some days/,
  "once a day every hour": /more than once/,
  "once a week on weekdays at 9:00": /more than once/,
  "once an hour at minutes 0 and 30": /more than once/,
  "every minute at :30": /at second 30/,
  "daily at 9:00 if that is": /needs a date/,
  "weekly on the first Monday of the month at 9:00": /weekly on Monday/,
  "every day until 2027-03-01 at 9:00": /time of the runs or of the end/,
  "every 2 hours starting 2027-01-05 at 9:00 on weekdays": /counts from midnight/,
  "weekly on Monday at :30": /add the time of day/,
  "daily at second 5": /add the time of day/,
  "every Sunday to Sunday at 9:00": /one day or all seven/,
  "every Monday and every Friday on the 1st at 9:00": /for either day/,
  "every hour from 08:00 to 5:00": /"5:00" could be morning or evening/,
  "daily at 9:00 wake": /unknown word "wake"/,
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

/** A clause of a phrase, and a predicate for the days that it allows. */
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
const times = some(0, 47).chain((halves) =>
  fc.boolean().map((is24) => {
    const clock = (half: number): string => `${String(half >> 1).padStart(2, "0")}:${half % 2 === 0 ? "00" : "30"}`;
    const spoken = (half: number): string => `${(half >> 1) % 12 || 12}${clock(half).slice(2)}${half < 24 ? "am" : "pm"}`;
    return { words: `at ${halves.map(is24 ? clock : spoken).join(" and ")}`, clocks: halves.map(clock).toSorted() };
  }),
);

function runsOrRefusal(when: string, count: number): string[] | undefined {
  try {
    return runsOf({ when }, count);
  } catch (error) {
    if (error instanceof PawlError) return undefined;
    throw error;
  }
}

test(`every clause of a phrase has its effect in any order, and its words read back the same (seed ${seed})`, async () => {
  await fc.assert(
    fc.property(days, bounds, times, fc.nat(9), (own, limits, { words, clocks }, turn) => {
      const clauses = [own.words, words, ...limits.map((each) => each.words)];
      const when = [...clauses.slice(turn % clauses.length), ...clauses.slice(0, turn % clauses.length)].join(", ");
      const twoYears = Array.from({ length: 731 }, (_, at) => new Date(NOW_MS + 1 + at * DAY_MS));
      const meant = twoYears
        .filter((day) => [own, ...limits].every(({ allows }) => allows(day)))
        .flatMap((day) => clocks.map((clock) => `${day.toISOString().slice(0, 11)}${clock}`));
      if (when.includes("yearly") && when.includes("in March to")) {
        assert.throws(() => runsOf({ when }, 1), /which dates belong to which months/);
        return;
      }
      const runs = runsOf({ when }, meant.length + 1);
      assert.deepEqual(
        runs.filter((run) => run < "2029"),
        meant,
        when,
      );
      assert.deepEqual(runsOf({ when: scheduleInWords(scheduleSpecOf({ when })) }, meant.length + 1), runs, when);
    }),
    { seed, numRuns: sized(60, 600) },
  );
});

// oxfmt-ignore
/** Clause templates. Braces hold alternatives with different meanings, and an empty alternative drops the word. */
const CLAUSES = [
  "at {9|10}:{15|45}{am|pm}", "at {noon|midnight}{ and 17:00|}", "every {2|3} {seconds|minutes|hours|days|weeks}",
  "every {other |}{hour|day|week}", "from {06|01}:00 to {17|23}:00", "at {minute|second} {5|20}", "{weekdays|weekends}",
  "every {Monday|Tuesday} {and|to} {Thursday|Friday}", "the {first|second|last} {Monday|Sunday} of the month",
  "the {10th|12th} {and|to} {15th|16th} of every month", "the {2nd |3rd |}last day of the month", "the {first|last} weekday of the month",
  "yearly on {3|4} {March|May}", "in {March|May} {and|to} {July|August}", "daily", "{starting|until} 2027-{02|03}-01",
  "beginning with 2027-02-{01|02}", "counted from 2027-02-01 at 09:00:{00|01}", "{2|3} times", "in {5|6} {hours|days}", "{tomorrow|today}",
  "{5|6} {minutes|hours} after each run ends", "on the working day {after|before} days off of {bank|shop}", "{7|8} 4 * * *",
];
const PARTNERS = ["", "daily", "at 23:59:59", "every 10 minutes", "every 2 weeks at 9:00"];
const CHOICE = /\{(.*?)\}/g;

function wordsOrRefusal(when: string): string | undefined {
  return runsOrRefusal(when, 0) && scheduleInWords(scheduleSpecOf({ when }, undefined, NOW_MS));
}

test(`changing a word of an accepted phrase changes the schedule or is refused, and its words read back (seed ${seed})`, async () => {
  const phrases = fc.tuple(
    fc.shuffledSubarray(CLAUSES, { minLength: 1, maxLength: 4 }),
    fc.constantFrom(" ", ", ", "; "),
    fc.array(fc.nat(59), { minLength: 12, maxLength: 12 }),
  );
  // Some clauses are invalid on their own. To test those too, pair every clause with each of `PARTNERS`.
  const pairs = CLAUSES.flatMap((clause) => PARTNERS.map((partner): [string[], string, number[]] => [[partner, clause], ", ", []]));
  const unused = new Set(CLAUSES);
  for (const [clauses, separator, picks] of [...pairs, ...(await fc.sample(phrases, { seed, numRuns: sized(400, 5_000) }))]) {
    const template = clauses.filter(Boolean).join(separator);
    const filled = (changedAt: number): string => {
      let at = -1;
      return template.replace(CHOICE, (_, list: string) => {
        const choices = list.split("|");
        at++;
        return choices[((picks[at] ?? 0) + Number(at === changedAt)) % choices.length] ?? "";
      });
    };
    const when = filled(-1);
    const words = wordsOrRefusal(when);
    if (words === undefined) continue;
    for (const clause of clauses) unused.delete(clause);
    assert.deepEqual(runsOf({ when: words }, 3), runsOf({ when }, 3), `${when}: ${words}`);
    const schedule = readPhrase(when, { nowMs: NOW_MS });
    const implied = when.includes("at minute") ? /every (?:hour|day|week)/ : /every (?:day|week)/;
    for (const changed of [...template.matchAll(CHOICE)].map((_, at) => filled(at))) {
      // Skip changes that don't affect the meaning. One case is a day that is listed twice. The other is a period that is already implied:
      // naming a weekday implies "every week", and naming a minute implies "every hour".
      const isRedundant =
        (/weekdays|weekends/.test(when) && /every (?:Mon|Tues)day/.test(when)) ||
        changed.replace(implied, "") === when.replace(implied, "");
      if (isRedundant || runsOrRefusal(changed, 0) === undefined) continue;
      assert.notDeepEqual(readPhrase(changed, { nowMs: NOW_MS }), schedule, `"${when}" and "${changed}"`);
    }
  }
  assert.deepEqual([...unused], [], "never accepted");
});
