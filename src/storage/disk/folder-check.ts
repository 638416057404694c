// Reads the files that LevelDB replays, before it may open their folder. It would take a missing CURRENT for a new database, a missing
// write-ahead file for an empty one, and a read error for the end of a file. Then it would delete what a recovery needs (H8).

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { quarantined } from "../quarantine.ts";
import { filesIn } from "./manifest.ts";
import { pathOf, tableName, type Table } from "./table-format.ts";
import { correctBit, crc32c, masked } from "./crc32c.ts";
import {
  BLOCK_BYTES,
  FIRST,
  FRAGMENT_HEAD_BYTES,
  LAST,
  LENGTH_AT,
  MIDDLE,
  paddingAt,
  TYPE_AT,
  WHOLE,
  writeAheadName,
} from "./writeahead.ts";

export const WRITE_AHEAD_FILE = /^\d+\.log$/;

const FIRST_MANIFEST = "MANIFEST-000001";

export function hasRows(folder: string): boolean {
  const holdsRows = (name: string): boolean => WRITE_AHEAD_FILE.test(name) && statSync(join(folder, name)).size > 0;
  return readdirSync(folder).some((name) => name.endsWith(".ldb") || holdsRows(name));
}

/** A crash can leave a database that was only begun. LevelDB never syncs its first manifest, and replaces it before the first write. */
export function isOnlyBegun(folder: string): boolean {
  const named = namedManifest(folder);
  return !hasRows(folder) && (named === undefined || named === FIRST_MANIFEST);
}

/** Undefined if CURRENT is missing or damaged. */
function namedManifest(folder: string): string | undefined {
  const current = readdirSync(folder).includes("CURRENT") ? readFileSync(join(folder, "CURRENT"), "latin1") : "";
  return /^(MANIFEST-\d+)\n$/.exec(current)?.[1];
}

/** The path of the manifest that CURRENT names. Undefined if either is missing, or CURRENT is damaged. */
export function currentManifest(folder: string): string | undefined {
  const named = namedManifest(folder);
  return named !== undefined && sizeOf(join(folder, named)) !== undefined ? join(folder, named) : undefined;
}

/** Returns the database's tables. Throws "quarantined" for damage, and changes nothing. */
export function checkFolder(folder: string): Table[] {
  if (isOnlyBegun(folder)) return [];
  const damaged = (what: string): Error => quarantined(`${folder} is damaged`, `its file ${what}`);
  const manifest = namedManifest(folder);
  if (manifest === undefined) throw damaged("CURRENT is missing, or names no manifest");
  if (sizeOf(join(folder, manifest)) === undefined) throw damaged(`${manifest}, which CURRENT names, is missing`);
  for (const name of readdirSync(folder)) if (WRITE_AHEAD_FILE.test(name)) readSound(join(folder, name));
  const { tables, writeAhead } = filesIn(readSound(join(folder, manifest)));
  if (writeAhead === undefined) throw damaged(`${manifest} is empty or cut short`);
  const needed = writeAheadName(writeAhead);
  if (sizeOf(join(folder, needed)) === undefined) throw damaged(`${needed} is missing, which holds data despite its name`);
  for (const table of tables) {
    const size = sizeOf(pathOf(folder, table));
    if (size === undefined) throw damaged(`${tableName(table)} is missing`);
    if (size < table.bytes) throw damaged(`${tableName(table)} has ${size} of its ${table.bytes} bytes`);
  }
  return tables;
}

function sizeOf(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.size;
}

function readSound(path: string): Buffer {
  const { sound, hasLostWrites, correctedAt } = correctRecords(readFileSync(path));
  if (correctedAt === undefined && !hasLostWrites) return sound;
  throw quarantined(`${path} is damaged`, `the record at byte ${correctedAt ?? sound.length} fails its checksum`);
}

// Verifies a write-ahead file or a manifest, which LevelDB writes in one format (see its doc/log_format.md). LevelDB itself skips a bad
// record in silence, with the rest of its block, and then deletes the file (H8).
// A power cut can tear only the last write, because each one is synced before the next. So a bad record is damage if one bit corrects it,
// or if a later write is whole.

const CHECKSUM_BYTES = 4;
const LENGTH_BITS = 16;

type CheckedRecords = {
  /** The file up to its first record that is beyond repair. */
  readonly sound: Buffer;
  /** Whether that record was more than a torn last write. */
  readonly hasLostWrites: boolean;
  /** The first record that had a flipped bit, in a write that is otherwise whole. */
  readonly correctedAt: number | undefined;
};

/** Undoes one flipped bit in each record of `file`, in place. */
export function correctRecords(file: Buffer): CheckedRecords {
  let correctedAt: number | undefined;
  let guessedAt: number | undefined;
  let at = 0;
  for (; at + FRAGMENT_HEAD_BYTES <= file.length; at = nextAfter(file, at)) {
    if (!isSound(file, at)) {
      if (!correctLength(file, at) && !correctContent(file, at)) break;
      guessedAt ??= at;
    }
    // About one torn block in 10,000 seems to have a flipped bit, so the rest of its write must be whole too.
    if (file[at + TYPE_AT] === WHOLE || file[at + TYPE_AT] === LAST) correctedAt = guessedAt;
  }
  return { sound: file.subarray(0, at), hasLostWrites: hasWriteAfter(file, at), correctedAt };
}

function endOf(file: Buffer, at: number): number {
  return at + FRAGMENT_HEAD_BYTES + file.readUInt16LE(at + LENGTH_AT);
}

function nextAfter(file: Buffer, at: number): number {
  const end = endOf(file, at);
  return end + paddingAt(end);
}

function fits(file: Buffer, at: number): boolean {
  return at + FRAGMENT_HEAD_BYTES <= file.length && endOf(file, at) <= Math.min(file.length, at - (at % BLOCK_BYTES) + BLOCK_BYTES);
}

function isSound(file: Buffer, at: number): boolean {
  return fits(file, at) && masked(crc32c(file.subarray(at + TYPE_AT, endOf(file, at)))) === file.readUInt32LE(at);
}

/** The checksum doesn't cover the length, but fails with any other. */
function correctLength(file: Buffer, at: number): boolean {
  const length = file.readUInt16LE(at + LENGTH_AT);
  for (let bit = 0; bit < LENGTH_BITS; bit++) {
    file.writeUInt16LE(length ^ (1 << bit), at + LENGTH_AT);
    if (isSound(file, at)) return true;
  }
  file.writeUInt16LE(length, at + LENGTH_AT);
  return false;
}

function correctContent(file: Buffer, at: number): boolean {
  if (!fits(file, at)) return false;
  const [checksum, content] = [file.subarray(at, at + CHECKSUM_BYTES), file.subarray(at + TYPE_AT, endOf(file, at))];
  const stored = Buffer.concat([content, checksum]);
  correctBit(stored);
  stored.copy(content);
  stored.copy(checksum, 0, content.length);
  return isSound(file, at);
}

/** The bad record's length can't be trusted, so a write may begin anywhere behind it. */
function hasWriteAfter(file: Buffer, badAt: number): boolean {
  for (let at = badAt + 1; at + FRAGMENT_HEAD_BYTES <= file.length; at++) {
    const type = file[at + TYPE_AT];
    if (type === WHOLE && isSound(file, at)) return true;
    if (type === FIRST && isSound(file, at) && goesOnToItsEnd(file, nextAfter(file, at))) return true;
  }
  return false;
}

function goesOnToItsEnd(file: Buffer, from: number): boolean {
  let at = from;
  while (isSound(file, at) && file[at + TYPE_AT] === MIDDLE) at = nextAfter(file, at);
  return isSound(file, at) && file[at + TYPE_AT] === LAST;
}
