// Checks random cron day fields against a slow reference implementation. The reference goes through forty years one day at a time, and
// tests each term of a field separately. Set PAWL_SEED to use another seed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { compileSchedule, parseCron } from "../../src/schedule/schedule.ts";
import { SEED } from "../support/seeds.ts";
import { pick, seeded, type Random } from "./random.ts";

const DAY_MS = 86_400_000;
const FROM = Date.UTC(2024, 0, 1);
const UNTIL = Date.UTC(2064, 0, 1);
const NAMES = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];
const MONTHS = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ");

type Day = { readonly date: number; readonly last: number; readonly weekday: number; readonly month: number };
type Piece = { readonly text: string; readonly fits: (day: Day) => boolean };

const days: Day[] = [];
for (let atMs = FROM; atMs < UNTIL; atMs += DAY_MS) {
  const at = new Date(atMs);
  const last = new Date(Date.UTC(at.getUTCFullYear(), at.getUTCMonth() + 1, 0)).getUTCDate();
  days.push({ date: at.getUTCDate(), last, weekday: at.getUTCDay(), month: at.getUTCMonth() + 1 });
}

/** Returns the weekday (Monday to Friday) nearest to `date` in this month, or 0 if the month has no such date. */
function nearest(day: Day, date: number): number {
  if (date < 1 || date > day.last || Math.abs(day.date - date) > 2) return 0;
  const isWork = (other: number): boolean => ![0, 6].includes((((day.weekday + other - day.date) % 7) + 7) % 7);
  const work = Array.from({ length: day.last }, (_, at) => at + 1).filter(isWork);
  return work.reduce((best, other) => (Math.abs(other - date) < Math.abs(best - date) ? other : best));
}

/** Whether `value` is in the inclusive range, which may wrap around. */
function isWithin(value: number, from: number, to: number): boolean {
  return from <= to ? value >= from && value <= to : value >= from || value <= to;
}

function datePiece(random: Random): Piece {
  const [date, other, before] = [1 + random(31), 1 + random(31), 1 + random(9)];
  return pick<Piece>(random, [
    { text: `${date}`, fits: (day) => day.date === date },
    { text: `${date}-${other}`, fits: (day) => isWithin(day.date, date, other) },
    { text: `*/${before}`, fits: (day) => (day.date - 1) % before === 0 },
    { text: "L", fits: (day) => day.date === day.last },
    { text: `L-${before}`, fits: (day) => day.date === day.last - before },
    { text: `${date}W`, fits: (day) => day.date === nearest(day, date) },
    { text: "LW", fits: (day) => day.date === nearest(day, day.last) },
    { text: `L-${before}W`, fits: (day) => day.date === nearest(day, day.last - before) },
  ]);
}

function weekdayPiece(random: Random): Piece {
  const [one, other, week] = [random(8), random(7), 1 + random(5)];
  const text = pick(random, [String(one), (NAMES[one % 7] as string).slice(0, 3).toUpperCase(), NAMES[one % 7] as string]);
  const isOne = (day: Day): boolean => day.weekday === one % 7;
  return pick<Piece>(random, [
    { text, fits: isOne },
    { text: `${NAMES[one % 7]}-${(NAMES[other] as string).slice(0, 3)}`, fits: (day) => isWithin(day.weekday, one % 7, other) },
    { text: `${text}L`, fits: (day) => isOne(day) && day.date + 7 > day.last },
    { text: `${text}#${week}`, fits: (day) => isOne(day) && Math.ceil(day.date / 7) === week },
    { text: `*/${1 + other}`, fits: (day) => day.weekday % (1 + other) === 0 },
  ]);
}

/** Generates a random field: either "*" or a list of alternatives. */
function field(random: Random, piece: (random: Random) => Piece): Piece {
  if (random(4) === 0) return { text: "*", fits: () => true };
  const pieces = Array.from({ length: 1 + random(3) }, () => piece(random));
  return { text: pieces.map(({ text }) => text).join(","), fits: (day) => pieces.some(({ fits }) => fits(day)) };
}

test("every form of the day fields matches the right days, over forty years", (t) => {
  t.diagnostic(`PAWL_SEED=${SEED}`);
  const random = seeded(SEED);
  for (let round = 0; round < 200; round++) {
    const [date, weekday] = [field(random, datePiece), field(random, weekdayPiece)];
    const [first, last] = [1 + random(12), 1 + random(12)];
    const month = random(2) === 0 ? "*" : `${MONTHS[first - 1]}-${last}`;
    const isBoth = date.text.startsWith("*") || weekday.text.startsWith("*");
    const expected = days.flatMap((day, at) => {
      const isDay = isBoth ? date.fits(day) && weekday.fits(day) : date.fits(day) || weekday.fits(day);
      return isDay && (month === "*" || isWithin(day.month, first, last)) ? [FROM + at * DAY_MS] : [];
    });
    const text = `0 0 ${date.text} ${month} ${weekday.text}`;
    const due: number[] = [];
    try {
      const schedule = compileSchedule(parseCron(text, "UTC", "skip", "first"));
      for (let next = schedule.nextAfter(FROM - 1); next !== undefined && next < UNTIL; next = schedule.nextAfter(next)) due.push(next);
    } catch (error) {
      assert.ok(error instanceof PawlError && error.code === "unprocessable", `${text}: ${String(error)}`);
    }
    const at = due.findIndex((dueMs, place) => dueMs !== expected[place]);
    const shown = [due, expected].map((list) => new Date(list[at < 0 ? due.length : at] ?? UNTIL).toISOString().slice(0, 10));
    assert.equal(shown[0], shown[1], text);
  }
});
