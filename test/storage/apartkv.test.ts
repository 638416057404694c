// A database whose values are kept apart promises what every database does (contract.ts), also when the power goes at any moment; and its
// files hold little more than what is needed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ApartKv } from "../../src/storage/state/apartkv.ts";
import { Crashable, isQuarantine, levelBench, options, put, randomOf, simBench, write } from "./bench.ts";
import { kvContract, kvModel } from "./contract.ts";
import type { Disk, Kv, KvOp } from "../../src/storage/disk.ts";
import { seeds } from "../support/seeds.ts";
import type { MakeBench } from "./bench.ts";

const sizes = { valueApartBytes: 1, valueFileBytes: 120, valueSalvageBytes: 40 };
const SHRINKING = { deadMaxBytes: 0, cheapBytes: 0, movedMaxBytes: 40 };
const FOLDER = "a/values/";

/** A disk on which every database keeps the values of keys with this prefix apart. */
function apart(disk: Disk, prefix: string): Disk {
  return {
    open: (name, own) => ApartKv.open(disk, name, own, prefix, (run) => run(), sizes),
    databases: () => disk.databases(),
    remove: (name) => disk.remove(name),
    freeSpace: () => disk.freeSpace(),
    close: () => disk.close(),
    files: disk.files,
  };
}

function bench(make: MakeBench, prefix: string): MakeBench {
  return () => {
    const plain = make();
    return { ...plain, disk: () => apart(plain.disk(), prefix) };
  };
}

kvContract("all values apart, on leveldisk", bench(levelBench, ""));
kvContract("all values apart, on simdisk", bench(simBench, ""));
kvModel("all values apart, on leveldisk", bench(levelBench, ""), 10);
kvModel("all values apart, on simdisk", bench(simBench, ""), 200);
kvModel("some values apart, on simdisk", bench(simBench, "b"), 200);

/** Batches over few keys, with values of up to 60 bytes. */
function batchOf(random: () => number): KvOp[] {
  return Array.from({ length: 1 + Math.floor(random() * 4) }, () => {
    const key = `k${Math.floor(random() * 8)}`;
    return random() < 0.4 ? { del: key } : { put: key, value: new Uint8Array(Math.floor(random() * 60)).fill(1 + random() * 250) };
  });
}

function laidOn(model: ReadonlyMap<string, Uint8Array>, ops: readonly KvOp[]): Map<string, Uint8Array> {
  const next = new Map(model);
  for (const op of ops) {
    if ("put" in op) next.set(op.put, op.value);
    else next.delete(op.del);
  }
  return next;
}

type Rows = readonly [string, Uint8Array][];

const sorted = (rows: ReadonlyMap<string, Uint8Array>): Rows => [...rows].sort(([a], [b]) => (a < b ? -1 : 1));

/** What is there after a power cut at some step of a write: whether the write was done, and whether it is there. */
async function cutOff(crashable: Crashable, kv: Kv, ops: readonly KvOp[], steps: number): Promise<{ isDone: boolean; rows: Rows }> {
  let isDone = false;
  kv.write(ops, () => void (isDone = true));
  for (let step = 0; step <= steps; step++) {
    await new Promise((resolve) => setImmediate(resolve));
    if (step < steps) crashable.step();
  }
  crashable.crash();
  const after = await crashable.finish(apart(crashable.disk, "").open("a", options));
  const rows = await crashable.finish(after.page({ limit: 99 }));
  crashable.crash();
  return { isDone, rows };
}

test("a write that the power cuts off at any step is there as a whole or not at all (A1)", async () => {
  const outcomes = new Set<string>();
  for (const seed of seeds(150)) {
    const random = randomOf(seed);
    const crashable = new Crashable(seed);
    let model = new Map<string, Uint8Array>();
    for (let life = 0; life < 4; life++) {
      const kv = await crashable.finish(apart(crashable.disk, "").open("a", options));
      for (let writes = Math.floor(random() * 5); writes > 0; writes--) {
        const ops = batchOf(random);
        if (seed % 2 === 0) kv.shrinkValues?.(SHRINKING);
        await crashable.finish(write(kv, ops));
        model = laidOn(model, ops);
      }
      const cut = batchOf(random);
      if (seed % 2 === 0) kv.shrinkValues?.(SHRINKING);
      const { isDone, rows } = await cutOff(crashable, kv, cut, Math.floor(random() * 4));
      const isThere = isSame(rows, sorted(laidOn(model, cut)));
      assert.ok(isThere || (!isDone && isSame(rows, sorted(model))), `seed ${seed}, life ${life}: neither before nor after the write`);
      outcomes.add(`${isDone} ${isThere}`);
      if (isThere) model = laidOn(model, cut);
    }
  }
  assert.deepEqual([...outcomes].sort(), ["false false", "false true", "true true"]);
});

test("files hold about twice of what is needed at most, however long values come and go (V3)", async () => {
  const disk = simBench().disk();
  const random = randomOf(7);
  const kv = await apart(disk, "").open("a", options);
  const value = (fill: number): Uint8Array => new Uint8Array(20).fill(fill);
  for (let round = 0; round < 40; round++) {
    const passing = Array.from({ length: 9 }, () => ({ put: `k${Math.floor(random() * 10)}`, value: value(round) }));
    await write(kv, [{ put: `stays${round + 10}`, value: value(round) }, ...passing]);
  }
  // Each file has a value that stays: none would ever go by itself.
  for (let round = 0; round < 400; round++) await write(kv, [{ put: `k${round % 10}`, value: value(round % 251) }]);
  const rows = await kv.page({ limit: 99 });
  const bytes = disk.files.list(FOLDER).reduce((sum, name) => sum + disk.files.size(name), 0);
  const needed = rows.reduce((sum, [key, each]) => sum + key.length + 8 + each.length, 0);
  assert.deepEqual(rows.filter(([key]) => key.startsWith("stays")).map(([, [first]]) => first), Array.from({ length: 40 }, (_, i) => i));
  assert.ok(bytes <= 2 * needed + 2 * sizes.valueFileBytes, `${bytes} bytes for ${needed}`);
});

test("H49h: a file shrinks without a second copy of what it keeps, also across restarts (V4)", async () => {
  const disk = simBench().disk();
  let kv = await apart(disk, "").open("a", options);
  const size = (): number => disk.files.list(FOLDER).reduce((sum, name) => sum + disk.files.size(name), 0);
  await write(kv, Array.from({ length: 30 }, (_, i) => ({ put: `k${10 + i}`, value: new Uint8Array(29).fill(i) })));
  await write(kv, [{ del: "k12" }, { del: "k20" }, { del: "k39" }]);
  const rows = await kv.page({ limit: 99 });
  for (let writes = 1; kv.shrinkValues?.(SHRINKING) === true; writes++) {
    await write(kv, []);
    assert.ok(size() <= 30 * 40 && writes < 30, `${size()} bytes after ${writes} writes`);
    if (writes % 5 === 0) kv = await kv.close().then(() => apart(disk, "").open("a", options));
  }
  assert.deepEqual([size(), await kv.page({ limit: 99 })], [27 * 40, rows]);
});

test("a value whose key is damaged isn't cut off (V4)", async () => {
  const disk = simBench().disk();
  const kv = await apart(disk, "").open("a", options);
  await write(kv, ["a", "b", "c", "d"].map((key) => ({ put: key, value: new Uint8Array(40) })));
  await write(kv, [{ del: "a" }]);
  const [name] = disk.files.list(FOLDER) as [string];
  const bytes = disk.files.read(name, 0, disk.files.size(name)).map((byte) => (byte === "d".charCodeAt(0) ? byte + 1 : byte));
  disk.files.truncate(name, 0);
  disk.files.append(name, bytes);
  kv.shrinkValues?.(SHRINKING);
  await assert.rejects(write(kv, []), isQuarantine(/missing some of its values/));
});

test("nothing is left when all is deleted, but for the newest file", async () => {
  const disk = simBench().disk();
  const kv = await apart(disk, "").open("a", options);
  const keys = Array.from({ length: 30 }, (_, i) => `k${i}`);
  for (const key of keys) await write(kv, [{ put: key, value: new Uint8Array(50) }]);
  assert.ok(disk.files.list(FOLDER).length > 5);
  await write(kv, keys.map((key) => ({ del: key })));
  assert.equal(disk.files.list(FOLDER).length, 1);
});

test("a file that is shorter than it was is found when the database is opened (V2)", async () => {
  const disk = simBench().disk();
  const kv = await apart(disk, "").open("a", options);
  await write(kv, [put("x", 1, 2, 3), put("y", 4)]);
  await kv.close();
  const [name] = disk.files.list(FOLDER) as [string];
  disk.files.truncate(name, disk.files.size(name) - 1);
  await assert.rejects(apart(disk, "").open("a", options), isQuarantine(/values.*has \d+ bytes, but \d+ were written/));
});

test("a database that is removed takes its files along", async () => {
  for (const make of [levelBench, simBench]) {
    const plain = make();
    const disk = apart(plain.disk(), "");
    const first = await disk.open("a", options);
    await write(first, [put("x", 1)]);
    assert.equal(disk.files.list(FOLDER).length, 1);
    await first.close();
    await disk.remove("a");
    assert.deepEqual(disk.files.list(FOLDER), []);
    const again = await disk.open("a", options);
    await write(again, [put("x", 2)]);
    assert.deepEqual(again.get("x"), Uint8Array.of(2));
    await plain.end();
  }
});

function isSame(a: Rows, b: Rows): boolean {
  return JSON.stringify(a.map(([key, value]) => [key, [...value]])) === JSON.stringify(b.map(([key, value]) => [key, [...value]]));
}
