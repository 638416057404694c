// The bounds that rise with the machine.

import assert from "node:assert/strict";
import { test } from "node:test";
import { machineSizes } from "../../src/storage/machine-sizes.ts";

const MIB = 2 ** 20;

test("small machines keep the least values, and large ones stay within their memory and files", () => {
  const cases = [
    { memoryMib: 256, files: 65_536, tables: 256, filterMib: 384, indexesMib: 64 },
    { memoryMib: 1_024, files: 65_536, tables: 256, filterMib: 384, indexesMib: 64 },
    { memoryMib: 8_192, files: 65_536, tables: 2_048, filterMib: 1_024, indexesMib: 256 },
    { memoryMib: 65_536, files: 65_536, tables: 8_192, filterMib: 8_192, indexesMib: 2_048 },
    { memoryMib: 65_536, files: 0, tables: 256, filterMib: 8_192, indexesMib: 2_048 },
  ];
  for (const { memoryMib, files, tables, filterMib, indexesMib } of cases) {
    assert.deepEqual(machineSizes(memoryMib * MIB, files), {
      openFilesMax: tables,
      filterMaxBytes: filterMib * MIB,
      indexesMaxBytes: indexesMib * MIB,
    });
  }
});
