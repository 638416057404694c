// Unpacks the files of a data directory.

import { existsSync, readdirSync, readFileSync, type Dirent } from "node:fs";
import { join, relative } from "node:path";
import { PawlError } from "../../src/base/errors.ts";
import { PackedFrame } from "../../src/storage/bodies/bodyframe.ts";
import { readBackup } from "../../src/storage/copies/backup.ts";
import { isBodies } from "../../src/storage/copies/bodycopy.ts";

/** Stops at the file's index. */
export function bodyFramesIn(bytes: Buffer): PackedFrame[] {
  const frames: PackedFrame[] = [];
  for (let at = 0; bytes.toString("latin1", at, at + 4) === "PWB1"; at += frames.at(-1)?.bytes.length ?? 0) {
    frames.push(new PackedFrame(bytes.subarray(at), (what) => new PawlError("invalid", `a frame ${what}`)));
  }
  return frames;
}

/** A frame that a crash has torn is left out. */
export function unpackedBodies(bytes: Buffer): Buffer {
  let end = 0;
  while (bytes.toString("latin1", end, end + 4) === "PWB1" && end + 12 <= bytes.length && end + bytes.readUInt32LE(end + 8) <= bytes.length)
    end += bytes.readUInt32LE(end + 8);
  const bodies = bodyFramesIn(bytes.subarray(0, end)).flatMap((frame) => frame.bodies);
  return Buffer.concat(bodies.flatMap(({ definition, details }) => [definition, details]));
}

/** The files below a folder that have the text, as they are or unpacked. */
export function filesWith(folder: string, text: string): string[] {
  return unpackedFiles(folder).flatMap(([path, bytes]) => (bytes.includes(text) ? [path] : []));
}

/** A backup's rows by their keys, and its bodies as "bodies/". */
export async function* unpackedBackup(file: string): AsyncGenerator<[key: string, bytes: Buffer]> {
  for await (const { ops } of readBackup(file, () => undefined)) {
    for (const op of ops.filter((each) => "put" in each)) {
      const [key, bytes] = [op.put.slice(op.put.indexOf("/") + 1), Buffer.from(op.value)];
      yield isBodies(op) ? ["bodies/", unpackedBodies(bytes)] : [key, bytes];
    }
  }
}

/** Each file as it is, followed by what it unpacks to. */
export function unpackedFiles(folder: string): [path: string, bytes: Buffer][] {
  return filesIn(folder).map(({ parentPath, name }) => {
    const path = relative(folder, join(parentPath, name));
    const bytes = readUnlessGone(join(folder, path));
    const unpack = path.startsWith("bodies/") ? unpackedBodies : name.endsWith(".ldb") ? unpackedTable : joinedRecords;
    return [path, Buffer.concat([bytes, unpack(bytes)])];
  });
}

/** A running node may remove a folder while it is listed. */
function filesIn(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { recursive: true, withFileTypes: true }).filter((each) => each.isFile());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT" || !existsSync(folder)) throw error;
    return filesIn(folder);
  }
}

function readUnlessGone(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return Buffer.alloc(0);
  }
}

/** LevelDB's write-ahead file has a header of 7 bytes every 32 KiB, which can split a text. */
function joinedRecords(bytes: Buffer): Buffer {
  const blocks = Array.from({ length: Math.ceil(bytes.length / 32_768) }, (_, at) => bytes.subarray(at * 32_768 + 7, (at + 1) * 32_768));
  return Buffer.concat(blocks);
}

class Varints {
  readonly bytes: Buffer;
  at: number;

  constructor(bytes: Buffer, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  next(): number {
    for (let value = 0, unit = 1; ; unit *= 128) {
      const byte = this.bytes.readUInt8(this.at++);
      value += (byte & 127) * unit;
      if (byte < 128) return value;
    }
  }
}

/** All data blocks of a LevelDB table, found through the index block that its footer names. One that is being written has no footer. */
function unpackedTable(table: Buffer): Buffer {
  if (table.subarray(-8).toString("hex") !== "57fb808b247547db") return table;
  const blockAt = (handle: Varints): Buffer => {
    const [from, length] = [handle.next(), handle.next()];
    return table[from + length] === 1 ? unsnappy(table.subarray(from, from + length)) : table.subarray(from, from + length);
  };
  const footer = new Varints(table, table.length - 48);
  blockAt(footer);
  const index = new Varints(blockAt(footer));
  const end = index.bytes.length - 4 * (1 + index.bytes.readUInt32LE(index.bytes.length - 4));
  const blocks: Buffer[] = [];
  while (index.at < end) {
    const [, keyBytes] = [index.next(), index.next(), index.next()];
    index.at += keyBytes;
    blocks.push(blockAt(index));
  }
  return Buffer.concat(blocks);
}

function unsnappy(packed: Buffer): Buffer {
  const input = new Varints(packed);
  const out = Buffer.alloc(input.next());
  const number = (bytes: number): number => packed.readUIntLE((input.at += bytes) - bytes, bytes);
  for (let at = 0; at < out.length;) {
    const tag = number(1);
    const [kind, size] = [tag & 3, tag >> 2];
    if (kind === 0) {
      const length = 1 + (size < 60 ? size : number(size - 59));
      at += packed.copy(out, at, input.at, (input.at += length));
      continue;
    }
    const [length, distance] = kind === 1 ? [4 + (size & 7), ((size >> 3) << 8) + number(1)] : [1 + size, number(kind === 2 ? 2 : 4)];
    for (const end = at + length; at < end; at++) out[at] = out[at - distance] as number;
  }
  return out;
}
