// Compares the legacy cron parser with the current parser. A stored schedule has a `days` field if it needs the current parser. Without
// that field, both parsers must give the same run times. Pawl may therefore omit the field only if older members would parse the expression
// the same way (H14). Set PAWL_SEED to use another seed.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { checksum } from "../../src/base/checksum.ts";
import { PawlError } from "../../src/base/errors.ts";
import { parseFields } from "../../src/schedule/expression.ts";
import { sameTimes, type CronFields } from "../../src/schedule/fields.ts";
import { firstReading } from "../../src/migrations/first-reading.ts";
import { changedWhenSaved, withoutStars } from "../../src/migrations/resaved.ts";
import { parseCron } from "../../src/schedule/schedule.ts";
import { SEED } from "../support/seeds.ts";
import { pick, seeded, type Random } from "./random.ts";

const TEXTS = 6_000;

const MONTHS = ["jan", "FEB", "mar", "dec", "JANUARY", "sept"];
const WEEKDAYS = ["sun", "MON", "fri", "SAT", "Monday", "thurs"];
const HIGHEST = [59, 59, 23, 31, 12, 7];

/** Generates a random cron field from common and unusual terms, many of them invalid. */
function field(random: Random, index: number): string {
  const number = (): string => String(random(20) === 0 ? `0${random(9)}` : random((HIGHEST[index] as number) + (random(15) === 0 ? 3 : 1)));
  const names = index === 4 ? MONTHS : index === 5 ? WEEKDAYS : [];
  const value = (): string => (names.length > 0 && random(3) === 0 ? pick(random, names) : number());
  const item = (): string => {
    const kind = random(16);
    if (kind < 3) return "*";
    if (kind === 3) return random(3) === 0 ? "?" : `*/${1 + random(7)}`;
    if (kind === 4) return `*/${1 + random(70)}`;
    if (kind < 7) return `${value()}-${value()}`;
    if (kind === 7) return `${value()}-${value()}/${random(6)}`;
    if (kind === 8) return `${value()}/${1 + random(9)}`;
    if (kind === 9 && index === 3) return pick(random, ["L", "L-3", "LW", "15W", "l", "L,1"]);
    if (kind === 9 && index === 5) return `${value()}${pick(random, ["L", "#1", "#5", "#2.5", "#6", "l", "#+2"])}`;
    if (kind === 10 && random(8) === 0) return pick(random, ["", `${value()}${value()}`, "-1", "1-2-3", "1/2/3", "*#2", "L", "5L/2", "x"]);
    return value();
  };
  return Array.from({ length: random(4) === 0 ? 2 + random(2) : 1 }, item).join(",");
}

function texts(seed: number): string[] {
  const random = seeded(seed);
  return Array.from({ length: TEXTS }, () => {
    const hasSeconds = random(3) === 0;
    const fields = Array.from({ length: 6 }, (_, index) => (random(3) === 0 ? "*" : field(random, index)));
    return fields
      .slice(hasSeconds ? 0 : 1)
      .join(" ")
      .replace(/ +/g, " ")
      .trim();
  });
}

function parseCurrent(text: string): CronFields | undefined {
  try {
    return parseFields(text);
  } catch (error) {
    assert.ok(error instanceof PawlError && error.field === "schedule.cron", String(error));
    return undefined;
  }
}

/** No version has stored such an expression, although cron-parser reads it. */
function hasWideStep(text: string): boolean {
  try {
    parseFields(text);
    return false;
  } catch (error) {
    return String(error).includes("larger than its range");
  }
}

function digestOf(fields: CronFields | undefined): string {
  if (fields === undefined) return "rejected";
  const times = [fields.seconds, fields.minutes, fields.hours, fields.months].map((values) => values.toSorted((a, b) => a - b));
  return checksum(JSON.stringify([times, [...fields.days], fields.elapsed]))
    .toString(16)
    .padStart(8, "0");
}

// Never record these again. If an update of cron-parser changes one, stored schedules would run at other times.
test("stored expressions are read as 0.4.0 read them", () => {
  const recorded = readFileSync(new URL("readings.txt", import.meta.url), "utf8")
    .trimEnd()
    .split("\n");
  const expressions = recorded.map((line) => line.slice(line.indexOf(" ") + 1));
  assert.deepEqual(
    expressions.map((text) => `${digestOf(firstReading(text))} ${text}`),
    recorded,
  );
});

test("a stored expression has a warning if saving it again would change its times", (t) => {
  t.diagnostic(`PAWL_SEED=${SEED}`);
  let read = 0;
  // cron-parser puts a number in a name's place, so it reads `0mar` as 03.
  for (const text of ["* * * 22 0mar,10 *", "0 0 1 jan0 *", "0 0 * * 0fri", ...texts(SEED)]) {
    const before = firstReading(text);
    if (before === undefined || hasWideStep(text)) continue;
    read += 1;
    const now = parseCurrent(text);
    const warning = changedWhenSaved({ kind: "cron", expression: text, timezone: "UTC", gap: "skip", overlap: "first" });
    assert.equal(warning === undefined, now !== undefined && sameTimes(now, before), `${text}: ${warning}`);
    if (now === undefined || sameTimes(now, before)) continue;
    assert.ok(sameTimes(parseFields(withoutStars(text)), before), `${text} keeps its times as ${withoutStars(text)}`);
    const [date = "", , weekday = ""] = text.split(" ").slice(-3);
    assert.ok(/^[*?]/.test(date) || /^[*?]/.test(weekday), `${text} differs by more than the day rule`);
    assert.ok(sameTimes({ ...now, days: before.days }, before), `${text} differs by more than its days`);
  }
  assert.ok(read > TEXTS / 5, `only ${read} were read before`);
});

test("the marker is omitted only if the legacy parser gives the same times", () => {
  let [marked, plain] = [0, 0];
  for (const text of texts(SEED + 1)) {
    const now = parseCurrent(text);
    if (now === undefined) continue;
    const before = firstReading(text);
    const isSame = before !== undefined && sameTimes(before, now);
    let spec: ReturnType<typeof parseCron>;
    try {
      spec = parseCron(text, "UTC", "skip", "first");
    } catch (error) {
      assert.ok(error instanceof PawlError && error.code === "unprocessable", `${text}: ${String(error)}`);
      continue;
    }
    assert.ok(spec.kind === "cron");
    assert.equal(spec.days, isSame ? undefined : 2, text);
    if (isSame) plain += 1;
    else marked += 1;
  }
  assert.ok(marked > TEXTS / 50 && plain > TEXTS / 10, `${marked} marked, ${plain} not`);
});
