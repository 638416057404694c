// The row of databases in which the log lies: a new one when one is full, none of those behind which the log begins, and every loss known.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { limits } from "../../src/limits.ts";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { checkPosition, openLog } from "../../src/storage/log.ts";
import { logSizesFor, LogSegments } from "../../src/storage/log/logsegments.ts";
import { writeKey } from "../../src/storage/log/logformat.ts";
import { Crashable, atOnce, finished, isQuarantine, levelBench, simBench } from "./bench.ts";
import { hard, logWrite, range, small } from "./entries.ts";
import type { Disk } from "../../src/storage/disk.ts";
import type { LogPosition, RaftLog } from "../../src/storage/log.ts";
import { seeds } from "../support/seeds.ts";
import type { Bench, MakeBench } from "./bench.ts";

test("a node that is given less memory for its log has smaller segments; without a word they are as ever", () => {
  const { logSegmentBytes, logHeldMaxBytes } = limits;
  assert.deepEqual(logSizesFor(logHeldMaxBytes), { logSegmentBytes, logHeldMaxBytes });
  assert.deepEqual(logSizesFor(2 ** 24), { logSegmentBytes: 2 ** 22, logHeldMaxBytes: 2 ** 24 });
  assert.deepEqual(logSizesFor(2 ** 30), { logSegmentBytes, logHeldMaxBytes: 2 ** 30 });
});

const value = (number: number): Uint8Array => new Uint8Array(250).fill(number);
const numbersOf = (disk: Disk): number[] => disk.databases().map((name) => Number(name.slice("log-".length))).sort((a, b) => a - b);

async function write(segments: LogSegments, from: number, to: number, bytes = value): Promise<void> {
  for (let number = from; number <= to; number++) {
    await finished((done) => segments.write(number, bytes(number), done));
    await segments.idle();
  }
}

async function read(segments: LogSegments, from: number): Promise<string[]> {
  const keys: string[] = [];
  for await (const rows of segments.from(from)) keys.push(...rows.map(([key]) => key));
  return keys;
}

const keys = (from: number, to: number): string[] => Array.from({ length: to - from + 1 }, (_, i) => writeKey(from + i));

function contract(name: string, make: MakeBench): void {
  describe(`${name}: segments of the log`, () => {
    let bench: Bench;
    let segments: LogSegments;
    const open = async (): Promise<void> => void (segments = await LogSegments.open(bench.disk(), small));
    const reopen = async (): Promise<void> => {
      await segments.close();
      await bench.reopen();
      await open();
    };
    beforeEach(async () => {
      bench = make();
      await open();
    });
    afterEach(() => bench.end());

    test("three writes fill one; all read as one row, also after restarts", async () => {
      assert.deepEqual([await segments.newest(), await read(segments, 1), segments.get(1)], [undefined, [], undefined]);
      await write(segments, 1, 8);
      assert.deepEqual(numbersOf(bench.disk()), [1, 2, 3, 4], "the next one is there before it is needed");
      await reopen();
      assert.deepEqual([await segments.newest(), await read(segments, 1)], [[writeKey(8), value(8)], keys(1, 8)]);
      assert.deepEqual(await read(segments, 5), keys(5, 8));
      await write(segments, 9, 33);
      for (let number = 1; number <= 33; number++) assert.deepEqual(segments.get(number), value(number), `${number}`);
      assert.equal(segments.get(34), undefined);
      await reopen();
      assert.deepEqual(await read(segments, 1), keys(1, 33));
    });

    test("one goes when the log begins behind it, at once or after the next start; the newest stays", async () => {
      await write(segments, 1, 8);
      segments.dropBefore(6);
      await segments.idle();
      assert.deepEqual([numbersOf(bench.disk()), segments.get(6), segments.get(8)], [[2, 3, 4], value(6), value(8)]);
      segments.dropBefore(7);
      await reopen();
      assert.deepEqual([numbersOf(bench.disk()), await read(segments, 8)], [[3, 4], [writeKey(8)]]);
      await write(segments, 9, 9);
      segments.dropBefore(9);
      await segments.idle();
      assert.deepEqual([numbersOf(bench.disk()), segments.get(9)], [[4], value(9)], "what was not read at the start counts as dropped");
      segments.dropBefore(99);
      await segments.idle();
      assert.deepEqual(numbersOf(bench.disk()), [4]);
    });
  });
}

contract("leveldisk", levelBench);
contract("simdisk", simBench);

test("what is kept for long is written out, and reads as before (T4)", async () => {
  const root = mkdtempSync(join(tmpdir(), "pawl-segments-"));
  const disk = new LevelDisk(root, atOnce);
  const segments = await LogSegments.open(disk, { logSegmentBytes: 40_000, logHeldMaxBytes: 100_000 });
  const large = (number: number): Uint8Array => new Uint8Array(10_000).fill(number);
  await write(segments, 1, 22, large);
  for (let number = 1; number <= 22; number++) assert.deepEqual(segments.get(number), large(number));
  const isOut = numbersOf(disk).map((at) => readdirSync(join(root, `log-${at}`)).some((file) => file.endsWith(".ldb")));
  assert.deepEqual(isOut, [true, true, true, false, false, false, false]);
  await segments.close();
  rmSync(root, { recursive: true });
});

test("what fails beside the writes is told with the next one", async () => {
  const bench = simBench();
  const disk = bench.disk();
  const segments = await LogSegments.open(disk, small);
  disk.open = () => Promise.reject(new PawlError("io", "no room for another"));
  await assert.rejects(write(segments, 1, 4), /no room for another/);
  await bench.end();
});

describe("a lost segment is known (H8)", () => {
  let crashable: Crashable;
  let witnessed: LogPosition;
  const reopened = async (): Promise<RaftLog> => openLog(crashable.disk, small);
  const written = async (log: RaftLog): Promise<void> => {
    log.write(logWrite(hard(1, "a"), range(log.lastIndex + 1, log.lastIndex + 5, 1)), () => undefined);
    crashable.settle();
    await new Promise<void>(atOnce);
  };
  beforeEach(async () => {
    crashable = new Crashable(1);
    const log = await reopened();
    for (let i = 0; i < 9; i++) await written(log);
    witnessed = log.position();
  });

  test("the first, one in the middle, the newest with writes", async () => {
    const { stores } = crashable.storage;
    const names = [...stores.keys()].filter((name) => crashable.storage.store(name).keys().length > 0);
    assert.ok(names.length >= 3, `${names}`);
    for (const name of names) {
      const lost = crashable.storage.store(name);
      stores.delete(name);
      if (name !== names.at(-1)) await assert.rejects(reopened(), isQuarantine(/some writes are missing/), name);
      else await assert.rejects(reopened().then((log) => checkPosition(log, witnessed)), isQuarantine(/acknowledged writes are lost/));
      stores.set(name, lost);
    }
  });

  test("the write that lets a segment go is lost: none is gone", async () => {
    let lost = 0;
    for (const seed of seeds(12)) {
      crashable = new Crashable(seed);
      const log = await reopened();
      for (let i = 0; i < 9; i++) await written(log);
      log.compact(30, 7);
      log.write(logWrite(hard(1, "a", 45)), () => undefined);
      await new Promise<void>(atOnce);
      crashable.crash();
      const again = await reopened();
      if (again.position().number === 9) assert.deepEqual([++lost > 0, again.entries(1, 45, 1e9)], [true, range(1, 45, 1)]);
    }
    assert.ok(lost > 0);
  });

  test("a write under a wrong number, and one that lies in the next segment", async () => {
    const store = crashable.storage.store("log-2");
    const [first] = store.keys() as [string];
    const value = store.get(first) as Uint8Array;
    store.overwrite(first, undefined);
    crashable.storage.store("log-3").overwrite(first, value);
    await assert.rejects(reopened(), isQuarantine(/some writes are missing|exists, but/));
    crashable.storage.store("log-3").overwrite(first, undefined);
    store.overwrite(writeKey(77), value);
    await assert.rejects(reopened(), isQuarantine(/checksum|missing/));
  });
});
