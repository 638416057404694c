// Checks time zone offsets and local times against Intl.

import assert from "node:assert/strict";
import { test } from "node:test";
import { instantOfLocal, zoneOf } from "../../src/schedule/zone.ts";
import { SEED } from "../support/seeds.ts";
import { clockOf } from "./oracle.ts";
import { seeded } from "./random.ts";

test("in far years every zone has the offsets that Intl has (Z5)", (t) => {
  t.diagnostic(`PAWL_SEED=${SEED}`);
  const random = seeded(SEED);
  for (const name of Intl.supportedValuesOf("timeZone")) {
    const clock = clockOf(name);
    const offsetAt = (second: number): number => clock(second) - second;
    for (let round = 0; round < 4; round++) {
      const year = 2101 + random(7000);
      const { start, until, offset, shiftAtStart, shiftAtEnd } = zoneOf(name).periodAt(Date.UTC(year, random(12), 15) / 1000);
      const seen = [offsetAt(start), offsetAt(until - 1), offsetAt(start) - offsetAt(start - 1), offsetAt(until) - offset];
      assert.deepEqual(seen, [offset, offset, shiftAtStart, shiftAtEnd], `${name} in ${year}`);
    }
  }
});

test("a local time is the first instant at which the clocks show it, or the end of the gap", () => {
  const at = (local: string, zone: string): string => new Date(instantOfLocal(Date.parse(`${local}Z`), zone)).toISOString().slice(0, 16);
  assert.equal(at("2026-07-01T09:00", "Europe/Berlin"), "2026-07-01T07:00");
  assert.equal(at("2026-03-29T02:30", "Europe/Berlin"), "2026-03-29T01:00");
  assert.equal(at("2026-10-25T02:30", "Europe/Berlin"), "2026-10-25T00:30");
  assert.equal(at("2026-11-01T01:30", "America/New_York"), "2026-11-01T05:30");
  assert.equal(at("2026-10-04T02:15", "Australia/Lord_Howe"), "2026-10-03T15:30");
});
