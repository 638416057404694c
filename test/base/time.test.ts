// Durations as texts: the short way for the usual ones reads them as Luxon does. Instants as people and other programs write them.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../support/fc.ts";
import { Duration } from "luxon";
import { formatDuration, formatInstant, parseDuration, parseInstant } from "../../src/base/time.ts";
import { PawlError } from "../../src/base/errors.ts";

function read(text: string): number | "refused" {
  try {
    return parseDuration(text, "timeout");
  } catch (error) {
    assert.ok(error instanceof PawlError && error.field === "timeout");
    return "refused";
  }
}

const part = (unit: string) => fc.constantFrom("", `0${unit}`, `7${unit}`, `0059${unit}`, `123456${unit}`, `1.5${unit}`);

test("a duration of days, hours, minutes and seconds is what Luxon says, and so is what is none", async () => {
  const anyText = fc.tuple(part("D"), fc.constantFrom("", "T"), part("H"), part("M"), part("S")).map((parts) => `P${parts.join("")}`);
  await fc.assert(fc.property(anyText, (text) => {
    const duration = Duration.fromISO(text);
    const hasMonths = /^P[^T]*M/.test(text);
    assert.equal(read(text), duration.isValid && !hasMonths ? Math.round(duration.toMillis()) : "refused", text);
  }), { numRuns: 2_000 });
});

test("each duration that is shown can be sent back", async () => {
  const span = fc.oneof(fc.integer({ min: 0, max: 90_000 }), fc.maxSafeNat().map((ms) => ms % (40 * 366 * 86_400_000)));
  await fc.assert(fc.property(span, fc.constantFrom(1, 1_000, 86_400_000), (ms, unit) => {
    const whole = Math.floor(ms / unit) * unit;
    assert.equal(read(formatDuration(whole)), whole, formatDuration(whole));
  }), { numRuns: 2_000 });
  assert.deepEqual([28, 30, 365].map((days) => formatDuration(days * 86_400_000)), ["P4W", "P4W2D", "P52W1D"]);
});

test("an instant is read where it can mean one thing only", () => {
  const same = ["2026-12-24T09:00:00+01:00", "2026-12-24T08:00:00Z", "2026-12-24t08:00:00.000z", "2026-12-24T09:00+0100",
    "2026-12-24T08:00Z", "2026-12-24 09:00:00 +0100", "2026-12-24T09:00:00+01", "2026-12-24 08:00 UTC"];
  for (const text of same) assert.equal(formatInstant(parseInstant(text, "at")), "2026-12-24T08:00:00.000Z", text);
});

test("the usual form is read as any other, and one changed character is refused as there", async () => {
  const read = (text: string): number | undefined => {
    try {
      return parseInstant(text, "at");
    } catch {
      return undefined;
    }
  };
  const instant = fc.integer({ min: Date.UTC(1, 0), max: Date.UTC(9999, 0) }).map((ms) => new Date(ms).toISOString());
  await fc.assert(fc.property(instant, fc.nat(23), fc.constantFrom(..."0123456789:-TZ. "), (text, at, changed) => {
    assert.equal(read(text), Date.parse(text));
    const other = text.slice(0, at) + changed + text.slice(at + 1);
    assert.equal(read(other), read(other.replace("Z", "+00:00")), other);
  }), { numRuns: 3_000 });
});

test("else the refusal shows how to write it", () => {
  const rows = [
    ["2026-12-24T09:00", "needs a time zone: 2026-12-24T09:00:00Z for UTC, or an offset like 2026-12-24T09:00:00+01:00"],
    ["2026-12-24 09:00:30", "needs a time zone: 2026-12-24T09:00:30Z for UTC"],
    ["2026-12-24", "expected a date and a time, like 2026-12-24T09:30:00Z"],
    ["1798102800", "expected a timestamp like 2026-12-24T09:00:00.000Z"],
    ["1798102800000", "expected a timestamp like 2026-12-24T09:00:00.000Z"],
    ["tomorrow", "expected an RFC 3339 timestamp like"],
    ["2026-02-30T09:00Z", "expected an RFC 3339 timestamp like"],
    ["2026-12-24T09:00+99:00", "expected an RFC 3339 timestamp like"],
  ] as const;
  for (const [text, reason] of rows) {
    assert.throws(() => parseInstant(text, "at"), (error) => error instanceof PawlError && error.message.startsWith(`at: ${reason}`), text);
  }
});

test("an instant is written as a Date writes it, whichever was written before", async () => {
  const instant = fc.oneof(fc.integer({ min: -1e12, max: 5e12 }), fc.double({ min: -8.64e15, max: 8.64e15, noNaN: true }));
  await fc.assert(fc.property(instant, (atMs) => assert.equal(formatInstant(atMs), new Date(atMs).toISOString())));
  assert.throws(() => formatInstant(Number.NaN), RangeError);
});

test("a duration is written as Luxon writes it", async () => {
  const unit = fc.constantFrom(1, 1000, 60_000, 3_600_000, 86_400_000, 604_800_000);
  const part = fc.tuple(fc.integer({ min: 0, max: 100 }), unit).map(([count, ms]) => count * ms);
  const duration = fc.tuple(part, part).map(([one, other]) => one + other);
  const luxons = (ms: number): string | null =>
    Duration.fromMillis(ms).shiftTo("weeks", "days", "hours", "minutes", "seconds", "milliseconds").toISO();
  await fc.assert(fc.property(duration, (ms) => assert.equal(formatDuration(ms), luxons(ms))), { numRuns: 2_000 });
});
