// Reads LevelDB's table files, to find the old versions of rows, which LevelDB itself never shows. Compacting a single key rewrites tens of
// megabytes, so a wipe first looks whether there is anything to remove (H53). The format is in LevelDB's doc/table_format.md.

import { open, type FileHandle } from "node:fs/promises";
import { join } from "node:path";

/** Both keys are included, and are ASCII. */
export type KeySpan = { readonly from: string; readonly to: string };
export type Table = KeySpan & { readonly level: number; readonly number: number; readonly bytes: number };
type Block = { readonly offset: number; readonly bytes: number };
type Visit = (key: string, value: Uint8Array) => void;

const FOOTER_BYTES = 48;
const MAGIC = "57fb808b247547db";
/** A stored key ends with its sequence number and its kind. */
const TAG_BYTES = 8;
const SNAPPY = 1;
const BLOCKS_PER_READ = 32;

/** Parses the property "leveldb.sstables". Of two tables that have a key, the one with the newer version comes first. */
export function tablesIn(listing: string): Table[] {
  const tables = listing.split(/^--- level \d+ ---$/m).flatMap((lines, at) =>
    [...lines.matchAll(/^ (\d+):(\d+)\['(.*)' @ \d+ : \d+\]$/gm)].map(([, number, bytes, keys = ""]) => {
      const bounds = keys.split(/' @ \d+ : \d+ \.\. '/);
      // A key can contain the separator.
      const [from = "", to = "\u00ff"] = bounds.length === 2 ? bounds : [];
      return { level: at - 1, number: Number(number), bytes: Number(bytes), from, to };
    }),
  );
  return tables.sort((a, b) => a.level - b.level || b.number - a.number);
}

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
    const file = await open(join(folder, `${String(table.number).padStart(6, "0")}.ldb`));
    await readTable(file, table.bytes, span, visit).finally(() => file.close());
  }
  const [from] = old.sort();
  return from === undefined ? undefined : { from, to: old.at(-1) ?? from };
}

async function readTable(file: FileHandle, bytes: number, span: KeySpan, visit: Visit): Promise<void> {
  const footer = new Cursor(await readAt(file, bytes - FOOTER_BYTES, FOOTER_BYTES));
  if (!footer.bytes.toString("hex").endsWith(MAGIC)) throw new RangeError("a table has no footer");
  const [, index] = [footer.block(), footer.block()];
  const blocks: Block[] = [];
  let before = "";
  await readBlocks(file, [index], (last, value) => {
    if (last >= span.from && before <= span.to) blocks.push(new Cursor(Buffer.from(value)).block());
    before = last;
  });
  while (blocks.length > 0) await readBlocks(file, blocks.splice(0, BLOCKS_PER_READ), visit);
}

async function readAt(file: FileHandle, offset: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, offset);
  if (bytesRead < length) throw new RangeError("a table is cut short");
  return buffer;
}

/** The blocks are neighbors. A byte after each says how it is compressed. */
async function readBlocks(file: FileHandle, blocks: readonly Block[], visit: Visit): Promise<void> {
  const [first, last] = [blocks[0] as Block, blocks.at(-1) as Block];
  const all = await readAt(file, first.offset, last.offset + last.bytes + 1 - first.offset);
  for (const { offset, bytes } of blocks) {
    const at = offset - first.offset;
    const stored = all.subarray(at, at + bytes);
    eachRow(all[at + bytes] === SNAPPY ? unsnappy(stored) : stored, visit);
  }
}

function eachRow(block: Buffer, visit: Visit): void {
  const [input, text] = [new Cursor(block), block.toString("latin1")];
  const end = block.length - 4 * (1 + block.readUInt32LE(block.length - 4));
  for (let key = ""; input.at < end;) {
    const [shared, own, valueBytes] = [input.varint(), input.varint(), input.varint()];
    key = key.slice(0, shared) + text.slice(input.at, (input.at += own));
    visit(key.slice(0, -TAG_BYTES), block.subarray(input.at, (input.at += valueBytes)));
  }
}

function unsnappy(packed: Buffer): Buffer {
  const input = new Cursor(packed);
  const out = Buffer.allocUnsafe(input.varint());
  for (let at = 0; at < out.length;) {
    const tag = input.fixed(1);
    const [kind, size] = [tag & 3, tag >> 2];
    if (kind === 0) {
      const end = Math.min(out.length, at + 1 + (size < 60 ? size : input.fixed(size - 59)));
      while (at < end) out[at++] = packed[input.at++] as number;
      continue;
    }
    const distance = kind === 1 ? ((size >> 3) << 8) + input.fixed(1) : input.fixed(kind === 2 ? 2 : 4);
    for (const end = at + (kind === 1 ? 4 + (size & 7) : 1 + size); at < end; at++) out[at] = out[at - distance] as number;
  }
  return out;
}

/** Throws RangeError at the end of its bytes. */
class Cursor {
  readonly bytes: Buffer;
  at = 0;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  fixed(length: number): number {
    return this.bytes.readUIntLE((this.at += length) - length, length);
  }

  varint(): number {
    for (let value = 0, unit = 1; ; unit *= 128) {
      const byte = this.fixed(1);
      value += (byte & 127) * unit;
      if (byte < 128) return value;
    }
  }

  block(): Block {
    return { offset: this.varint(), bytes: this.varint() };
  }
}
