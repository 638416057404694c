// Reads the files that LevelDB replays, before it may open their folder. It would take a missing CURRENT for a new database, and a read
// error for the end of a file, and then delete what a recovery needs (H8).

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { quarantined } from "../quarantine.ts";
import { tablesIn } from "./manifest.ts";
import type { Table } from "./table-format.ts";
import { correctBit, crc32c, masked } from "./crc32c.ts";
import { BLOCK_BYTES, FIRST, FRAGMENT_HEAD_BYTES, LAST, LENGTH_AT, MIDDLE, paddingAt, TYPE_AT, WHOLE } from "./writeahead.ts";

export const WRITE_AHEAD_FILE = /^\d+\.log$/;

/** A crash can leave a database that was only begun, with an empty write-ahead file at most. */
export function hasRows(folder: string): boolean {
  const holdsRows = (name: string): boolean => WRITE_AHEAD_FILE.test(name) && statSync(join(folder, name)).size > 0;
  return readdirSync(folder).some((name) => name.endsWith(".ldb") || holdsRows(name));
}

/** The path of the manifest that CURRENT names. Undefined if either is missing, or CURRENT is damaged. */
export function currentManifest(folder: string): string | undefined {
  const names = readdirSync(folder);
  const current = names.includes("CURRENT") ? readFileSync(join(folder, "CURRENT"), "latin1") : "";
  const manifest = names.find((name) => name.startsWith("MANIFEST-") && current === `${name}\n`);
  return manifest === undefined ? undefined : join(folder, manifest);
}

/** Returns the database's tables. Throws "quarantined" for damage, and changes nothing. */
export function checkFolder(folder: string): Table[] {
  if (!hasRows(folder)) return [];
  const manifest = currentManifest(folder);
  if (manifest === undefined) throw quarantined(`${folder} is damaged`, "its file CURRENT is missing, or names no manifest");
  for (const name of readdirSync(folder)) if (WRITE_AHEAD_FILE.test(name)) readSound(join(folder, name));
  return tablesIn(readSound(manifest));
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
