// Cold row keys are stored on disk, so their format must never change.

import assert from "node:assert/strict";
import { test } from "node:test";
import { coldKeys } from "../../src/jobs/tables/cold.ts";

test("numbers in keys are lower-case hexadecimal of a fixed width, on both sides of 32 bits", () => {
  for (const value of [0, 9, 10, 0xabc, 0x1234_5678, 0x9abc_def0, 2 ** 32 - 1, 2 ** 32, 2 ** 48 - 1]) {
    const padded = (digits: number): string => value.toString(16).padStart(digits, "0");
    assert.equal(coldKeys.left(value, value), `left/${padded(8)}/${padded(12)}`);
    assert.equal(coldKeys.formerNode(value, value), `node/${padded(12)}/${padded(4)}`);
  }
});
