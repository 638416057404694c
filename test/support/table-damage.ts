// Finds the blocks of a real LevelDB table, and flips bits in them.

import { closeSync, openSync, readFileSync, readSync, writeSync } from "node:fs";
import { contentOf, Cursor, eachRow, endOf, FOOTER_BYTES, parseFooter } from "../../src/storage/disk/table-format.ts";

export const blockKinds = ["data", "filter", "metaindex", "index", "footer"] as const;
export type BlockKind = (typeof blockKinds)[number];

export function regionOf(path: string, kind: BlockKind): { readonly start: number; readonly end: number } {
  const bytes = readFileSync(path);
  const { metaIndex, index } = parseFooter(bytes.subarray(-FOOTER_BYTES), bytes.length);
  let filterOffset = 0;
  eachRow(contentOf(bytes.subarray(metaIndex.offset, endOf(metaIndex))), (_, value) => (filterOffset = new Cursor(value).block().offset));
  const bounds = [0, filterOffset, metaIndex.offset, index.offset, endOf(index), bytes.length];
  const [start = 0, end = 0] = bounds.slice(blockKinds.indexOf(kind));
  return { start, end };
}

/** Changes the file in place, as a disk would. Flipping the bit again undoes that. */
export function flipBit(path: string, bit: number): void {
  const [file, byte] = [openSync(path, "r+"), Buffer.alloc(1)];
  readSync(file, byte, 0, 1, bit >>> 3);
  writeSync(file, Buffer.of(byte.readUInt8() ^ (1 << (bit & 7))), 0, 1, bit >>> 3);
  closeSync(file);
}
