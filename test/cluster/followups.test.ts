import assert from "node:assert/strict";
import { test } from "node:test";
import { normalizeError } from "../../src/cluster/answers/followups.ts";

test("failures are one kind when only numbers or ids differ, but not when the exit code or status does", () => {
  const alike = [
    ["row 17 of 20 is wrong", "row 3 of 4 is wrong"],
    ["no order 7f3a99b201ce", "no order 001122334455"],
    ["HTTP 500, took 12 ms", "HTTP 500, took 1800 ms"],
  ] as const;
  for (const [one, other] of alike) assert.equal(normalizeError(one), normalizeError(other));
  const apart = [
    ["exit code 1", "exit code 2"],
    ["HTTP 404, expected 200-299", "HTTP 500, expected 200-299"],
  ] as const;
  for (const [one, other] of apart) assert.notEqual(normalizeError(one), normalizeError(other));
});
