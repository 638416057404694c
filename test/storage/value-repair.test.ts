// A recovery corrects any one bit in a file of values (H8).

import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter, utf8Bytes } from "../../src/base/bytes.ts";
import { sealed } from "../../src/storage/quarantine.ts";
import { correctValues } from "../../src/storage/state/value-repair.ts";

test("each bit of a length, key, value or seal is corrected, even before a torn end", () => {
  const out = new ByteWriter();
  for (const key of ["x/one", "x/two"]) {
    const value = sealed(key, utf8Bytes(`the value of ${key}`));
    out.string(key);
    out.u32(value.length);
    out.raw(value);
  }
  const records = out.take();
  const file = Buffer.concat([records, records.subarray(0, 11)]);
  for (let bit = 0; bit < 8 * records.length; bit++) {
    const damaged = Buffer.from(file);
    damaged[bit >>> 3]! ^= 1 << (bit & 7);
    correctValues(damaged);
    assert.deepEqual(damaged, file, `bit ${bit}`);
  }
});
