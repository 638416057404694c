// Tests how an attempt's start and end times are corrected when the worker's clock is wrong.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runTimes } from "../../src/dispatch/runtimes.ts";
import { limits } from "../../src/limits.ts";
import { HOUR, NOON, SECOND } from "../jobs/machine.ts";

const skew = limits.clockSkewMaxMs;
const cases = [
  ["a little off: as told", { startAtMs: NOON - skew, endAtMs: NOON - skew + 1 }, { startAtMs: NOON - skew, endAtMs: NOON - skew + 1 }],
  ["never started: as told", { startAtMs: 0, endAtMs: 5 * SECOND }, { startAtMs: 0, endAtMs: 5 * SECOND }],
  ["in 1970: its length counts", { startAtMs: HOUR, endAtMs: HOUR + 3 * SECOND }, { startAtMs: NOON, endAtMs: NOON + 3 * SECOND }],
  ["the right time came while it ran", { startAtMs: HOUR, endAtMs: NOON + SECOND }, { startAtMs: NOON, endAtMs: NOON + SECOND }],
  ["its clock went back", { startAtMs: 2 * HOUR, endAtMs: HOUR }, { startAtMs: NOON, endAtMs: NOON }],
] as const;

for (const [name, reported, expected] of cases) test(name, () => assert.deepEqual(runTimes(reported, NOON), expected));
