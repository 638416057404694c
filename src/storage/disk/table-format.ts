// The parts of LevelDB's table files, as its doc/table_format.md describes them. What is malformed throws RangeError.

import { join } from "node:path";
import { crc32c, masked } from "./crc32c.ts";
import { open, type FileHandle } from "node:fs/promises";

/** Both keys are included. Each character is one byte of the key, so that strings compare as LevelDB's keys do. */
export type KeySpan = { readonly from: string; readonly to: string };
export type Table = KeySpan & { readonly level: number; readonly number: number; readonly bytes: number };
export type BlockHandle = { readonly offset: number; readonly bytes: number };
export type Visit = (key: string, value: Buffer) => void;

export const FOOTER_BYTES = 48;
/** After each block, one byte says how it is compressed, and four have its checksum. */
export const TRAILER_BYTES = 5;
/** A stored key ends with its sequence number and its kind. */
export const TAG_BYTES = 8;
const MAGIC = "57fb808b247547db";
const SNAPPY = 1;

export function tableName({ number }: Table): string {
  return `${String(number).padStart(6, "0")}.ldb`;
}

export function pathOf(folder: string, table: Table): string {
  return join(folder, tableName(table));
}

export function endOf({ offset, bytes }: BlockHandle): number {
  return offset + bytes + TRAILER_BYTES;
}

/** The footer has no checksum, but its two blocks must be the last ones of the file. */
export function parseFooter(footer: Buffer, tableBytes: number): { readonly metaIndex: BlockHandle; readonly index: BlockHandle } {
  const input = new Cursor(footer);
  const [metaIndex, index] = [input.block(), input.block()];
  const isInPlace = endOf(metaIndex) === index.offset && endOf(index) + FOOTER_BYTES === tableBytes;
  if (!isInPlace || !footer.toString("hex").endsWith(MAGIC)) throw new RangeError("its footer is wrong");
  return { metaIndex, index };
}

/** Returns the block with its trailer. `bytes` is the part of the file that begins at `start`. */
export function verified(bytes: Buffer, start: number, block: BlockHandle, kind: string): Buffer {
  const stored = bytes.subarray(block.offset - start, endOf(block) - start);
  if (stored.readUInt32LE(block.bytes + 1) === masked(crc32c(stored.subarray(0, block.bytes + 1)))) return stored;
  throw new RangeError(`its ${kind} block at byte ${block.offset} fails its checksum`);
}

export function contentOf(stored: Buffer): Buffer {
  const content = stored.subarray(0, -TRAILER_BYTES);
  return stored[content.length] === SNAPPY ? unsnappy(content) : content;
}

export function eachRow(block: Buffer, visit: Visit): void {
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
    const tag = packed.readUInt8(input.at++);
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
export class Cursor {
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
      const byte = this.bytes[this.at++] ?? this.fixed(1);
      value += (byte & 127) * unit;
      if (byte < 128) return value;
    }
  }

  /** Bytes that follow their length. */
  text(): string {
    const length = this.varint();
    return this.bytes.toString("latin1", this.at, (this.at += length));
  }

  block(): BlockHandle {
    return { offset: this.varint(), bytes: this.varint() };
  }
}

// Reads LevelDB's table files, to find the old versions of rows, which LevelDB itself never shows. Compacting a single key rewrites tens of
// megabytes, so a wipe first looks whether there is anything to remove (H53).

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
