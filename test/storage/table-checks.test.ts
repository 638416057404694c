// Flips bits in every kind of block of real LevelDB tables. A read must then be right, or be refused by name (H60).

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { test, type TestContext } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import type { Kv, KvOp } from "../../src/storage/disk.ts";
import { correctBit, crc32c, masked } from "../../src/storage/disk/crc32c.ts";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { pathOf } from "../../src/storage/disk/table-format.ts";
import type { KeyFilter } from "../../src/storage/filter/key-filter.ts";
import { sealed, unsealed } from "../../src/storage/quarantine.ts";
import { ColdRows } from "../../src/storage/state/coldrows.ts";
import { seeded } from "../../src/testing/clock.ts";
import { SEED } from "../support/seeds.ts";
import { blockKinds, flipBit, regionOf, type BlockKind } from "../support/table-damage.ts";
import { atOnce, isQuarantine, options, write } from "./bench.ts";

const FLIPS = 12;
/** Some aren't ASCII, and their lengths differ, since the filter's hash depends on both. */
const keys = Array.from({ length: 600 }, (_, at) => `order-${at}${"é😀".repeat(at % 3)}`);
const isNamed = isQuarantine(/\d\.ldb is damaged/);
/** LevelDB or the row's seal may notice first. */
const isRefused = (error: unknown): boolean => error instanceof PawlError && /is damaged|cannot be read|checksum/.test(error.message);

type Database = { readonly kv: Kv; readonly folder: string; readonly paths: readonly string[]; readonly open: () => Promise<Kv> };

/** Each batch becomes a table. `paths` has the newest first. */
async function databaseOf(t: TestContext, ...batches: KvOp[][]): Promise<Database> {
  const root = mkdtempSync(join(tmpdir(), "pawl-tables-"));
  const disk = new LevelDisk(root, atOnce);
  t.after(() => disk.close().then(() => rmSync(root, { recursive: true })));
  const open = (): Promise<Kv> => disk.open("state", options);
  const kv = await open();
  for (const batch of batches) await write(kv, batch).then(() => kv.writeOut());
  return { kv, folder: kv.tables?.().folder ?? "", paths: pathsOf(kv), open };
}

function pathsOf(kv: Kv): string[] {
  const { folder = "", tables = [] } = kv.tables?.() ?? {};
  return tables.map((table) => pathOf(folder, table));
}

function rows(version: string, some: readonly string[] = keys): KvOp[] {
  return some.map((key) => ({ put: key, value: sealed(key, Buffer.from(`${key} ${version}`)) }));
}

function textAt(kv: Kv, key: string): string | undefined {
  const value = kv.get(key, true);
  return value && Buffer.from(unsealed("state", key, value)).toString();
}

/** Leaves out the footer's padding, which nothing reads. */
function* randomBits(path: string, kind: BlockKind, seed: number): Generator<number> {
  const [random, { start, end }] = [seeded(seed), regionOf(path, kind)];
  for (let flip = 0; flip < FLIPS; flip++) {
    const [from, to] = kind !== "footer" ? [start, end] : flip % 2 === 0 ? [start, start + 6] : [end - 8, end];
    yield 8 * from + Math.floor(random() * 8 * (to - from));
  }
}

function zeroFilter(path: string): void {
  const { start, end } = regionOf(path, "filter");
  // A filter's last byte is its number of probes, and with none it would allow every key.
  const bytes = readFileSync(path).map((byte, at) => (at >= start && at < (start + end) / 2 && byte !== 6 ? 0 : byte));
  writeFileSync(path, bytes, { flag: "r+" });
}

test("H60a: a lookup verifies a table that was written since the last lookup", async (t) => {
  const { kv, folder } = await databaseOf(t);
  assert.equal(textAt(kv, "order-0"), undefined);
  await write(kv, rows("only")).then(() => kv.writeOut());
  // Asking the database for its tables would make it notice the new one.
  const [name = ""] = readdirSync(folder).filter((each) => each.endsWith(".ldb"));
  zeroFilter(join(folder, name));
  assert.throws(() => textAt(kv, "order-0"), isNamed);
});

test("the checksum has the published values", () => {
  assert.deepEqual([Buffer.from("123456789"), Buffer.alloc(32), Buffer.alloc(32, 255)].map(crc32c), [0xe3069283, 0x8a9136aa, 0x62a8ab43]);
});

test("any one flipped bit is corrected, also in the checksum", () => {
  const block = Buffer.from("the content of a block....");
  block.writeUInt32LE(masked(crc32c(block.subarray(0, -4))), block.length - 4);
  for (let bit = 0; bit < 8 * block.length; bit++) {
    const damaged = Buffer.from(block.map((byte, at) => (at === bit >>> 3 ? byte ^ (1 << (bit & 7)) : byte)));
    correctBit(damaged);
    assert.deepEqual(damaged, block, `bit ${bit}`);
  }
});

for (const kind of blockKinds) {
  test(`H60c: a database with a damaged ${kind} block doesn't open (seed ${SEED})`, async (t) => {
    const { kv, paths, open } = await databaseOf(t, rows("old"), rows("new"));
    await kv.close();
    for (const path of paths) {
      for (const bit of randomBits(path, kind, SEED)) {
        flipBit(path, bit);
        await assert.rejects(open(), isNamed, `bit ${bit}`);
        flipBit(path, bit);
      }
    }
    assert.equal((await (await open()).page({ limit: 1_000 })).length, keys.length);
  });

  test(`H60a, H60b: damage to a ${kind} block of an open database hides no row`, async (t) => {
    const { kv: first, paths, open } = await databaseOf(t, rows("only"));
    const [path = ""] = paths;
    await first.close();
    // The seed is fixed, because a few flips make LevelDB abort the process.
    for (const bit of randomBits(path, kind, 1)) {
      const kv = await open();
      flipBit(path, bit);
      for (const key of keys) {
        try {
          assert.equal(textAt(kv, key), `${key} only`);
        } catch (error) {
          assert.ok(isRefused(error), `bit ${bit}: ${String(error)}`);
        }
      }
      await assert.rejects(kv.page({ limit: 1_000 }), isRefused, `bit ${bit}`);
      flipBit(path, bit);
      await kv.close();
    }
  });
}

test("H60a: a filter that goes bad after its rows were read neither denies them nor shows older ones", async (t) => {
  for (const batches of [[rows("new")], [rows("old"), rows("new")]]) {
    const { kv, paths } = await databaseOf(t, ...batches);
    const early = keys.toSorted().slice(0, 50);
    for (const key of early) assert.equal(textAt(kv, key), `${key} new`);
    zeroFilter(paths[0] as string);
    for (const key of early) assert.throws(() => kv.get(key, true), isNamed, key);
  }
});

test("H60a: the state verifies again whenever it looks up a taken id", async (t) => {
  const { kv, paths } = await databaseOf(
    t,
    rows(
      "only",
      keys.map((key) => `x/e/${key}`),
    ),
  );
  const filter = { prefix: "e/", mayHave: () => true } as Pick<KeyFilter, "prefix" | "mayHave"> as KeyFilter;
  const cold = new ColdRows(kv, [filter]);
  assert.ok(cold.get("e/order-0", "once"));
  zeroFilter(paths[0] as string);
  assert.throws(() => cold.get("e/order-0", "once"), isNamed);
});

test("H60a: any lookup verifies a block that hasn't been verified yet", async (t) => {
  for (const kind of blockKinds) {
    const { kv, paths } = await databaseOf(t, rows("only", ["order-1"]));
    const [path = ""] = paths;
    flipBit(path, 8 * regionOf(path, kind).start);
    assert.throws(() => kv.get("order-1"), isNamed, kind);
  }
});

test("the list of tables follows compactions, also when the manifest has many blocks", async (t) => {
  const { kv, open } = await databaseOf(t);
  const { folder = "" } = kv.tables?.() ?? {};
  const expectFiles = (of: Kv): void => {
    const files = readdirSync(folder).filter((name) => name.endsWith(".ldb"));
    assert.deepEqual(new Set(pathsOf(of).map((path) => basename(path))), new Set(files));
  };
  for (let round = 0; round < 12; round++) {
    await write(kv, rows("long", [`${round % 5}`.repeat(7_000)]));
    await kv.reclaim("!", "~", Infinity);
    if (round % 3 === 2) expectFiles(kv);
  }
  await kv.close();
  expectFiles(await open());
});
