// Copies the rows of damaged databases into new ones. It reads their tables itself, and never opens them: LevelDB would compact, which
// gives damage valid checksums, and its iterators skip good rows behind a bad key or index. Filters and indexes aren't copied, so damage
// to them loses nothing. Whether a row was lost shows when the copy is checked.

import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf, PawlError } from "../../base/errors.ts";
import { orElse } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import type { Disk, KvOp } from "../disk.ts";
import { correctBit, masked, shifted } from "../disk/crc32c.ts";
import { correctRecords, currentManifest, WRITE_AHEAD_FILE } from "../disk/folder-check.ts";
import { filesIn, type ListedFiles } from "../disk/manifest.ts";
import * as format from "../disk/table-format.ts";
import { writeAheadName } from "../disk/writeahead.ts";
import { isLogSegment } from "../log/logsegments.ts";
import { unsealed } from "../quarantine.ts";
import { checkValue, STORE } from "../state/checkpointformat.ts";
import { APART } from "../state/coldrows.ts";
import { correctValues } from "../state/value-repair.ts";
import { sync } from "./aside.ts";
import { written } from "./statestage.ts";
import { ledgerOf } from "./row-ledger.ts";
import { openLog } from "../log.ts";
import { openState, stateName } from "../state.ts";

/** Copies the database `name` from the folder `from` to the folder `to`, which is that of `disk`. */
async function salvage(name: string, from: string, to: string, disk: Disk): Promise<void> {
  const [old, fresh, isLog] = [join(from, name), join(to, name), isLogSegment(name)];
  const kv = await disk.open(name, {
    writeBufferBytes: limits.stateWriteBufferBytes,
    openFilesMax: limits.stateOpenFilesMax,
    compression: !isLog,
  });
  for (const table of listedIn(old).tables.reverse()) {
    const path = format.pathOf(old, table);
    const { ops, isWhole } = rowsOf(existsSync(path) ? readFileSync(path) : Buffer.alloc(0), table);
    // No sum would show that the log has lost its end.
    if (isLog && !isWhole) throw new PawlError("quarantined", `${path} has lost entries of the log`);
    await written(kv, isLog ? ops : ops.filter(isSound));
  }
  await kv.writeOut();
  await kv.close();
  await copyFiles(old, fresh, isLog);
}

function listedIn(folder: string): ListedFiles {
  const newest = readdirSync(folder)
    .filter((name) => name.startsWith("MANIFEST-"))
    .toSorted()
    .at(-1);
  try {
    const { sound, hasLostWrites } = correctRecords(readFileSync(currentManifest(folder) ?? join(folder, newest ?? "MANIFEST")));
    const listed = filesIn(sound);
    if (hasLostWrites || listed.writeAhead === undefined) throw new RangeError("its manifest is damaged");
    return listed;
  } catch (error) {
    if (!readdirSync(folder).some((name) => name.endsWith(".ldb"))) return { tables: [], writeAhead: undefined };
    throw new PawlError("quarantined", `the list of tables in ${folder} can't be read (${messageOf(error)})`, { cause: error });
  }
}

/** LevelDB replays write-ahead files with higher numbers than its own. Their rows win, since the copy has had fewer writes. */
async function copyFiles(old: string, fresh: string, isLog: boolean): Promise<void> {
  const numberOf = (name: string): number => Number(/\d+/.exec(name)?.[0] ?? 0);
  const last = readdirSync(fresh).reduce((most, name) => Math.max(most, numberOf(name)), 0);
  for (const name of readdirSync(old).filter((each) => WRITE_AHEAD_FILE.test(each))) {
    const { sound, hasLostWrites } = correctRecords(readFileSync(join(old, name)));
    if (isLog && hasLostWrites) throw new PawlError("quarantined", `${join(old, name)} has lost entries of the log`);
    writeFileSync(join(fresh, writeAheadName(last + numberOf(name))), sound);
  }
  if (existsSync(join(old, "values"))) copyValues(join(old, "values"), join(fresh, "values"));
  await sync([...readdirSync(fresh, { recursive: true, encoding: "utf8" }).map((name) => join(fresh, name)), fresh]);
}

function copyValues(old: string, fresh: string): void {
  mkdirSync(fresh, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(old)) {
    const file = readFileSync(join(old, name));
    correctValues(file);
    writeFileSync(join(fresh, name), file, { mode: 0o600 });
  }
}

/** The newest version of each key. A block with more than one bad bit gives what can still be parsed of it. */
function rowsOf(file: Buffer, table: format.Table): { readonly ops: KvOp[]; readonly isWhole: boolean } {
  const ops: KvOp[] = [];
  let [last, isWhole] = ["", true];
  const visit: format.Visit = (stored, value) => {
    if (stored === last) return;
    last = stored;
    const key = Buffer.from(stored, "latin1").toString();
    // Every value has a seal, so only a deletion is empty.
    ops.push(value.length === 0 ? { del: key } : { put: key, value });
  };
  const indexed = orElse(() => indexedBlocks(file), undefined);
  for (const block of indexed ?? scannedBlocks(file)) {
    try {
      const stored = file.subarray(block.offset, format.endOf(block));
      correctBit(stored);
      format.eachRow(format.contentOf(stored), visit);
      format.verified(file, 0, block, "data");
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      isWhole = false;
    }
    if (indexed === undefined && last === table.to) break;
  }
  return { ops, isWhole: isWhole && last === table.to };
}

function indexedBlocks(file: Buffer): format.BlockHandle[] {
  const { index } = format.parseFooter(file.subarray(-format.FOOTER_BYTES), file.length);
  const blocks: format.BlockHandle[] = [];
  format.eachRow(format.contentOf(format.verified(file, 0, index, "index")), (_, value) => blocks.push(new format.Cursor(value).block()));
  return blocks;
}

/** Without an index, a block ends where the next four bytes are its checksum. */
function* scannedBlocks(file: Buffer): Generator<format.BlockHandle, void> {
  for (let [offset, at, crc] = [0, 0, -1]; at + format.TRAILER_BYTES <= file.length; at++) {
    const byte = file[at] as number;
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = shifted(crc);
    if (byte > 1 || file.readUInt32LE(at + 1) !== masked(~crc >>> 0)) continue;
    yield { offset, bytes: at - offset };
    offset = at + format.TRAILER_BYTES;
    [at, crc] = [offset - 1, -1];
  }
}

/** The seal of a value that is kept apart is in its file. */
function isSound(op: KvOp): boolean {
  if (!("put" in op) || op.put.startsWith(APART)) return true;
  return orElse(() => (op.put.startsWith("c/") ? checkValue(op.put, op.value) : unsealed(STORE, op.put, op.value), true), false);
}

// Rebuilds a stopped node's log and state in the folder `rebuilt/`, and swaps them in. Until the swap, the old ones are only read.

export function rebuiltIn(dataDir: string): string {
  return join(dataDir, "rebuilt");
}

/** `lostEnd` says why the log may lack its newest writes. `rowsDiffer` from the checkpoint, which in the copy then accepts them. */
export type Rebuilt = { readonly lostEnd: string | undefined; readonly rowsDiffer: boolean };

/** `copy` is the disk in `rebuiltIn(dataDir)`. */
export async function rebuild(dataDir: string, old: Disk, copy: Disk): Promise<Rebuilt> {
  const databases = old.databases();
  const segments = databases.filter(isLogSegment);
  for (const name of segments) await salvage(name, dataDir, rebuiltIn(dataDir), copy);
  const log = await openLog(copy);
  await log.close();
  const [{ number }, noted] = [log.position(), old.logEnd?.read()?.write ?? 0];
  const [missing] = segments.flatMap((name) => missingWriteAhead(join(dataDir, name)) ?? []);
  const lostEnd = missing ?? (number < noted ? `the log ends at write ${number}, but write ${noted} was recorded` : undefined);
  if (lostEnd !== undefined && number === 0) throw new PawlError("quarantined", `nothing is left of the log in ${dataDir}`);
  const name = stateName(log.stateNumber);
  if (!databases.includes(name)) throw new PawlError("quarantined", `${join(dataDir, name)} is missing`);
  await salvage(name, dataDir, rebuiltIn(dataDir), copy);
  const kv = await openState(copy, log.stateNumber);
  const ledger = await ledgerOf(kv);
  const rowsDiffer = ledger.newest() !== undefined && !ledger.matches();
  if (rowsDiffer) await written(kv, ledger.acceptance());
  await kv.close();
  return { lostEnd, rowsDiffer };
}

function missingWriteAhead(folder: string): string | undefined {
  const { writeAhead } = listedIn(folder);
  const path = writeAhead ? join(folder, writeAheadName(writeAhead)) : undefined;
  return path === undefined || existsSync(path) ? undefined : `${path} is missing`;
}

/** Moves the old databases to `aside`, and the rebuilt ones into their place. After a crash, it can be repeated. */
export async function swapRebuilt(dataDir: string, aside: string): Promise<void> {
  const [rebuilt, kept] = [rebuiltIn(dataDir), join(dataDir, aside)];
  if (!existsSync(rebuilt)) return;
  mkdirSync(kept, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(rebuilt)) {
    if (existsSync(join(dataDir, name))) renameSync(join(dataDir, name), join(kept, name));
    renameSync(join(rebuilt, name), join(dataDir, name));
  }
  await sync([kept, rebuilt, dataDir]);
  discardRebuilt(dataDir);
}

export function discardRebuilt(dataDir: string): void {
  rmSync(rebuiltIn(dataDir), { recursive: true, force: true });
}
