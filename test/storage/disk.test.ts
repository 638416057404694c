// The disk contract on both disks, and what is special to each: owner, lock and damage of the real one, crashes of the simulated one.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { limits } from "../../src/limits.ts";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { Crashable, atOnce, levelBench, options, put, simBench, write } from "./bench.ts";
import { filesContract, kvContract, kvModel } from "./contract.ts";

kvContract("leveldisk", levelBench);
kvContract("simdisk", simBench);
kvModel("leveldisk", levelBench, 10);
kvModel("simdisk", simBench, 200);
filesContract("leveldisk", levelBench);
filesContract("simdisk", simBench);

async function inFolder(run: (path: string) => Promise<void>): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), "pawl-storage-"));
  await run(join(root, "data")).finally(() => rmSync(root, { recursive: true }));
}

describe("leveldisk alone", () => {
  test("only the owner may read the data directory", () =>
    inFolder(async (path) => {
      const disk = new LevelDisk(path, atOnce);
      await disk.open("log", options);
      disk.files.append("h/0/a", Uint8Array.of(1));
      for (const each of ["", "log", "h", "h/0"]) assert.equal(statSync(join(path, each)).mode & 0o777, 0o700, each);
      assert.equal(statSync(join(path, "h/0/a")).mode & 0o777, 0o600);
      await disk.close();
    }));

  test("a large batch is handed over in several turns, and is one batch all the same (L4)", () =>
    inFolder(async (path) => {
      let turns = 0;
      const disk = new LevelDisk(path, (run) => {
        turns++;
        setImmediate(run);
      });
      const kv = await disk.open("state", options);
      await write(kv, [put("small", 1)]);
      assert.equal(turns, 0);
      const value = new Uint8Array(limits.storageSliceBytes / 8);
      const ops = Array.from({ length: 40 }, (_, i) => ({ put: `k${i + 10}`, value }));
      const written = write(kv, ops);
      assert.equal((await kv.page({ gt: "k", lt: "l", limit: 99 })).length, 40, "a page sees all of it or waits");
      await written;
      assert.ok(turns >= 4, `${turns} turns`);
      await disk.close();
    }));

  test("a second opener is told what to do", () =>
    inFolder(async (path) => {
      const disk = new LevelDisk(path, atOnce);
      await disk.open("log", options);
      const second = new LevelDisk(path, atOnce).open("log", options);
      await assert.rejects(second, (error) => error instanceof PawlError && error.code === "config");
      await assert.rejects(new LevelDisk(path, atOnce).open("log", options), /another process/);
      await disk.close();
    }));

  test("a removal that was cut short is finished when the disk is opened next (L5)", () =>
    inFolder(async (path) => {
      let disk = new LevelDisk(path, atOnce);
      await write(await disk.open("state", options), [put("x", 1)]);
      await disk.close();
      renameSync(join(path, "state"), join(path, "state.removed"));
      disk = new LevelDisk(path, atOnce);
      assert.deepEqual([disk.databases(), readdirSync(path)], [[], []]);
      await disk.close();
    }));

  test("a batch that LevelDB would drop in silence keeps the database closed, and its file in place", () =>
    inFolder(async (path) => {
      let disk = new LevelDisk(path, atOnce);
      const kv = await disk.open("log", options);
      for (let i = 0; i < 9; i++) await write(kv, [{ put: `k${i}`, value: new Uint8Array(40_000).fill(i) }]);
      await disk.close();
      const log = readdirSync(join(path, "log")).find((each) => each.endsWith(".log")) as string;
      const bytes = readFileSync(join(path, "log", log));
      bytes[150_000] = (bytes[150_000] as number) ^ 1;
      writeFileSync(join(path, "log", log), bytes);
      disk = new LevelDisk(path, atOnce);
      await assert.rejects(disk.open("log", options), { code: "quarantined", message: /\.log is damaged/ });
      assert.ok(readFileSync(join(path, "log", log)).equals(bytes));
      await disk.close();
    }));
});

test("leveldisk: the room of deleted rows is taken back, but not where that means to write much else anew (L7)", () =>
  inFolder(async (path) => {
    const disk = new LevelDisk(path, atOnce);
    const kv = await disk.open("state", options);
    const bytes = (): number => readdirSync(join(path, "state")).filter((each) => each.endsWith(".ldb"))
      .reduce((sum, each) => sum + statSync(join(path, "state", each)).size, 0);
    const keys = Array.from({ length: 400 }, (_, i) => `k${i + 100}`);
    for (const key of keys) await write(kv, [{ put: key, value: randomBytes(20_000) }]);
    await write(kv, keys.slice(0, 300).map((del) => ({ del })));
    await kv.reclaim("k100", "k399", 1_000_000);
    assert.ok(bytes() > 5_000_000, `${bytes()} bytes: so little is gone among so much`);
    await kv.reclaim("k100", "k399", 6_000_000);
    assert.ok(bytes() < 3_000_000, `${bytes()} bytes are left of two million`);
    assert.equal((await kv.page({ limit: 999 })).length, 100);
    await disk.close();
  }));

test("leveldisk: the room of deleted rows comes back although pages are read meanwhile (L7)", () =>
  inFolder(async (path) => {
    const disk = new LevelDisk(path, atOnce);
    const kv = await disk.open("state", options);
    const keys = Array.from({ length: 400 }, (_, i) => `k${i + 100}`);
    for (const key of keys) await write(kv, [{ put: key, value: randomBytes(20_000) }]);
    await kv.writeOut();
    await write(kv, keys.slice(0, 300).map((del) => ({ del })));
    let isDone = false;
    const reclaimed = kv.reclaim("k100", "k399", Infinity).finally(() => (isDone = true));
    while (!isDone) await kv.page({ limit: 999 });
    await reclaimed;
    const tables = readdirSync(join(path, "state")).filter((each) => each.endsWith(".ldb"));
    const bytes = tables.reduce((sum, each) => sum + statSync(join(path, "state", each)).size, 0);
    await disk.close();
    assert.ok(bytes < 3_000_000, `${bytes} bytes are left of two million`);
  }));

test("leveldisk: a page that fails beside a reclaim fails only its reader (L7)", () =>
  inFolder(async (path) => {
    const disk = new LevelDisk(path, atOnce);
    const kv = await disk.open("state", options);
    await write(kv, [{ put: "z", value: randomBytes(20_000) }]);
    await kv.writeOut();
    const table = join(path, "state", readdirSync(join(path, "state")).find((each) => each.endsWith(".ldb")) as string);
    writeFileSync(table, readFileSync(table).fill(0, 5_000, 6_000), { flag: "r+" });
    await Promise.all([assert.rejects(kv.page({ limit: 9 }), { code: "quarantined" }), kv.reclaim("a", "b", Infinity)]);
    await disk.close();
  }));

test("leveldisk: room that is asked for while the database closes is left to the next start", () =>
  inFolder(async (path) => {
    const disk = new LevelDisk(path, atOnce);
    const kv = await disk.open("state", options);
    await write(kv, [put("a", 1)]);
    const closed = disk.close();
    await Promise.all([kv.reclaim("a", "b", 1), closed]);
    await kv.reclaim("a", "b", 1);
  }));

describe("simdisk alone", () => {
  test("a write in flight at a crash survives or vanishes as a whole (M1)", async () => {
    const outcomes = new Set<number>();
    for (let seed = 0; seed < 20; seed++) {
      const crashable = new Crashable(seed);
      const kv = await crashable.disk.open("a", options);
      kv.write([put("x", 1), put("y", 1)], () => assert.fail("completed after the crash"));
      crashable.crash();
      crashable.settle();
      const rows = await (await crashable.disk.open("a", options)).page({ limit: 9 });
      outcomes.add(rows.length);
    }
    assert.deepEqual([...outcomes].sort(), [0, 2]);
  });

  test("of unsynced bytes a prefix survives, of synced bytes all (M1)", () => {
    const lengths = new Set<number>();
    for (let seed = 0; seed < 60; seed++) {
      const crashable = new Crashable(seed);
      crashable.disk.files.append("f", Uint8Array.of(1, 2));
      crashable.disk.files.sync(["f"], () => undefined);
      crashable.disk.files.append("f", Uint8Array.of(3, 4));
      crashable.settle();
      crashable.crash();
      lengths.add(crashable.disk.files.size("f"));
    }
    assert.deepEqual([...lengths].sort(), [2, 3, 4]);
  });

  test("a removal under way at a crash leaves the database whole or gone", async () => {
    const outcomes = new Set<string>();
    for (let seed = 0; seed < 40; seed++) {
      const crashable = new Crashable(seed);
      const kv = await crashable.disk.open("a", options);
      kv.write([put("x", 1)], () => undefined);
      crashable.settle();
      await kv.close();
      void crashable.disk.remove("a");
      crashable.crash();
      const found = crashable.disk.databases();
      const rows = await (await crashable.disk.open("a", options)).page({ limit: 9 });
      outcomes.add(`${found.join()} ${rows.length}`);
    }
    assert.deepEqual([...outcomes].sort(), [" 0", "a 1"]);
  });

  test("batches can be dropped from the middle and the end", async () => {
    const crashable = new Crashable(1);
    const kv = await crashable.disk.open("a", options);
    for (let i = 0; i < 4; i++) {
      kv.write([put(`k${i}`, i), put("last", i)], () => undefined);
      crashable.settle();
    }
    crashable.storage.store("a").dropBatch(1);
    crashable.storage.store("a").dropNewest(1);
    assert.deepEqual(await kv.page({ limit: 9 }), [["k0", Uint8Array.of(0)], ["k2", Uint8Array.of(2)], ["last", Uint8Array.of(2)]]);
  });
});

test("leveldisk: a table that can't be read fails a page, instead of leaving rows out or showing older ones (L11)", () =>
  inFolder(async (path) => {
    const disk = new LevelDisk(path, atOnce);
    let kv = await disk.open("state", options);
    for (const keys of [["a", "c", "d", "e", "f"], ["a", "b"]]) {
      await write(kv, keys.map((key) => put(key, keys.length)));
      await kv.close();
      kv = await disk.open("state", options);
    }
    const newest = join(path, "state", readdirSync(join(path, "state")).filter((name) => name.endsWith(".ldb")).sort().at(-1) as string);
    writeFileSync(newest, new Uint8Array(statSync(newest).size), { flag: "r+" });
    for (const range of [{ limit: 2 }, { limit: 9, maxBytes: 1 }, { limit: 9, maxBytes: 1, lt: "c", reverse: true }]) {
      await assert.rejects(kv.page(range), /is damaged/, JSON.stringify(range));
    }
    await assert.rejects(kv.getMany(["a"]), /is damaged/);
    await disk.close();
  }));

test("leveldisk: files can be synced after a database with unsynced files was removed", () =>
  inFolder(async (path) => {
    const disk = new LevelDisk(path, atOnce);
    for (const name of ["state/filters/0", "other"]) disk.files.append(name, Uint8Array.of(1));
    await disk.remove("state");
    assert.equal(await new Promise((done) => disk.files.sync(["other"], done)), undefined);
    await disk.close();
  }));
