// Tests retired databases, which no longer receive writes. A retired database is closed, and its values are then read directly from
// LevelDB's write-ahead file. If that file doesn't hold all the data, the database must stay open.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { openLog } from "../../src/storage/log.ts";
import { LogScrub } from "../../src/storage/state/scrub.ts";
import { atOnce, finished, isQuarantine } from "./bench.ts";
import { hard, logWrite, range, small } from "./entries.ts";
import type { Kv } from "../../src/storage/disk.ts";

const BLOCK_BYTES = 32 * 1024;
/** LevelDB's overhead per record, for a four-byte key and a value of at least 16 KiB. */
const EXTRA_BYTES = 28;
const options = { writeBufferBytes: 1 << 24, openFilesMax: 64, compression: false };

let root: string;
let disk: LevelDisk;

/** A beforeEach hook would also run for the tests of other files in the same process. */
function openDisk(t: TestContext): void {
  root = mkdtempSync(join(tmpdir(), "pawl-writeahead-"));
  disk = new LevelDisk(root, atOnce);
  t.after(async () => {
    await disk.close();
    rmSync(root, { recursive: true });
  });
}

const keyOf = (at: number): string => String(at).padStart(4, "0");
const valueOf = (bytes: number, at: number): Uint8Array => new Uint8Array(bytes).map((_, i) => (i % 251) + at);
const put = (kv: Kv, key: string, value: Uint8Array): Promise<void> => finished((done) => kv.write([{ put: key, value }], done));
const fileOf = (name: string): string => join(root, name, readdirSync(join(root, name)).find((file) => file.endsWith(".log")) ?? "");

/** Truncates the write-ahead file to see whether reads depend on it. A database that is still open reads from memory instead. */
function readsFromFile(kv: Kv, key: string): boolean {
  truncateSync(fileOf("db"), 0);
  return kv.get(key) === undefined;
}

test("values of all sizes read as they were written, wherever they meet the end of a block", async (t) => {
  openDisk(t);
  const kv = await disk.open("db", options);
  // In each pair of sizes, the first leaves 0 to 8 bytes free in a block, and the second fills the next block.
  const edges = [0, 1, 6, 7, 8].flatMap((left) => [BLOCK_BYTES - EXTRA_BYTES - left, BLOCK_BYTES - EXTRA_BYTES + Math.max(0, left - 7)]);
  const values = [...edges, 0, 1, 127, 128, 16_383, 16_384, 200_000, 5, 5, 5].map(valueOf);
  for (const [at, value] of values.entries()) await put(kv, keyOf(at), value);
  await kv.retire?.();
  const all = [...values.entries()];
  for (const [at, value] of [...all, ...all.toReversed()]) assert.deepEqual(kv.get(keyOf(at)), value, `value ${at}`);
  for (const key of ["", "0003a", "9999"]) assert.equal(kv.get(key), undefined);
  assert.ok(readsFromFile(kv, keyOf(0)));
});

test("a range read reopens the database, which stays readable", async (t) => {
  openDisk(t);
  const kv = await disk.open("db", options);
  const value = valueOf(100, 1);
  await put(kv, "a", value);
  await kv.retire?.();
  const page = kv.page({ limit: 5 });
  for (let rows: unknown; rows === undefined; rows = await Promise.race([page, new Promise(setImmediate)])) {
    assert.deepEqual(kv.get("a"), value);
  }
  assert.deepEqual(await page, [["a", value]]);
  assert.ok(!readsFromFile(kv, "a"));
});

const others: Readonly<Record<string, (kv: Kv) => Promise<Kv>>> = {
  "a key out of order": (kv) => put(kv, "a", valueOf(9, 0)).then(() => kv),
  "a batch of two": (kv) => finished((done) => kv.write([{ del: "x" }, { del: "y" }], done)).then(() => kv),
  "a restart": async (kv) => {
    await kv.close();
    const again = await disk.open("db", options);
    await put(again, "c", valueOf(9, 0));
    return again;
  },
};
for (const [name, then] of Object.entries(others)) {
  test(`it stays open after ${name}`, async (t) => {
    openDisk(t);
    const first = await disk.open("db", options);
    await put(first, "b", valueOf(9, 0));
    const kv = await then(first);
    await kv.retire?.();
    assert.ok(!readsFromFile(kv, "b"));
  });
}

test("the scrubber finds damage in the file of a full segment of the log", async (t) => {
  openDisk(t);
  const log = await openLog(disk, { ...small, logHeldMaxBytes: 1 << 20 });
  // Write until there are four segments, because by then the first segment has been retired.
  while (disk.databases().length < 4) {
    await finished((done) => log.write(logWrite(hard(1, "a"), range(log.lastIndex + 1, log.lastIndex + 5, 1)), done));
  }
  assert.equal(new LogScrub(log).step(Number.POSITIVE_INFINITY), true);
  const bytes = readFileSync(fileOf("log-1"));
  writeFileSync(fileOf("log-1"), bytes.fill(0xff, 100, 104));
  assert.throws(() => new LogScrub(log).step(Number.POSITIVE_INFINITY), isQuarantine(/fails its checksum/));
  await log.close();
});
