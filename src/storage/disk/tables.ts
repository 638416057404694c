// Reads LevelDB's table files, to find the old versions of rows, which LevelDB itself never shows. Compacting a single key rewrites tens of
// megabytes, so a wipe first looks whether there is anything to remove (H53).

import { open, type FileHandle } from "node:fs/promises";
import { contentOf, Cursor, eachRow, endOf, FOOTER_BYTES, parseFooter, pathOf } from "./table-format.ts";
import type { BlockHandle, KeySpan, Table, Visit } from "./table-format.ts";

const BLOCKS_PER_READ = 32;

export function overlapping(tables: readonly Table[], { from, to }: KeySpan): Table[] {
  return tables.filter((table) => table.to >= from && table.from <= to);
}

/** The span of the keys that have an old version which `matters`. Rejects if a file has gone, or can't be understood. */
export async function findOldVersions(
  folder: string,
  tables: readonly Table[],
  span: KeySpan,
  matters: (value: Uint8Array) => boolean,
): Promise<KeySpan | undefined> {
  const [seen, old] = [new Set<string>(), [] as string[]];
  const visit: Visit = (key, value) => {
    if (key < span.from || key > span.to) return;
    if (value.length > 0 && matters(value) && seen.has(key)) old.push(key);
    seen.add(key);
  };
  for (const table of overlapping(tables, span)) {
    const file = await open(pathOf(folder, table));
    await readTable(file, table.bytes, span, visit).finally(() => file.close());
  }
  const [from] = old.sort();
  return from === undefined ? undefined : { from, to: old.at(-1) ?? from };
}

async function readTable(file: FileHandle, bytes: number, span: KeySpan, visit: Visit): Promise<void> {
  const { index } = parseFooter(await readAt(file, bytes - FOOTER_BYTES, FOOTER_BYTES), bytes);
  const blocks: BlockHandle[] = [];
  let before = "";
  await readBlocks(file, [index], (last, value) => {
    if (last >= span.from && before <= span.to) blocks.push(new Cursor(value).block());
    before = last;
  });
  while (blocks.length > 0) await readBlocks(file, blocks.splice(0, BLOCKS_PER_READ), visit);
}

async function readAt(file: FileHandle, offset: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, offset);
  if (bytesRead < length) throw new RangeError("a table is cut short");
  return buffer;
}

/** The blocks are neighbors. */
async function readBlocks(file: FileHandle, blocks: readonly BlockHandle[], visit: Visit): Promise<void> {
  const [first, last] = [blocks[0] as BlockHandle, blocks.at(-1) as BlockHandle];
  const all = await readAt(file, first.offset, endOf(last) - first.offset);
  for (const block of blocks) eachRow(contentOf(all.subarray(block.offset - first.offset, endOf(block) - first.offset)), visit);
}
