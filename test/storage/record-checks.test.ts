// Tells damage to a write-ahead file from a torn last write, on files that LevelDB wrote (H8).

import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { ClassicLevel } from "classic-level";
import { correctRecords } from "../../src/storage/disk/folder-check.ts";
import { temporaryFolder } from "../support/processes.ts";

const SECTOR_BYTES = 512;

/** Returns the file, and the offset at which its last write begins. */
async function fileOf(t: TestContext, sizes: readonly number[]): Promise<readonly [Buffer, number]> {
  const folder = temporaryFolder(t);
  const level = new ClassicLevel<string, Buffer>(folder, { valueEncoding: "buffer" });
  await level.open();
  const path = join(folder, readdirSync(folder).find((name) => name.endsWith(".log")) ?? assert.fail("no write-ahead file"));
  let lastAt = 0;
  for (const [at, size] of sizes.entries()) {
    lastAt = statSync(path).size;
    await level.put(`key-${at}`, Buffer.alloc(size, `value ${at} `), { sync: true });
  }
  await level.close();
  return [readFileSync(path), lastAt];
}

function isDamaged(file: Buffer): boolean {
  const { correctedAt, hasLostWrites } = correctRecords(file);
  return correctedAt !== undefined || hasLostWrites;
}

test("each flipped bit is found and undone, in the last write too", async (t) => {
  const [file] = await fileOf(t, [30, 0, 90]);
  assert.equal(isDamaged(Buffer.from(file)), false);
  for (let bit = 0; bit < 8 * file.length; bit++) {
    const flipped = Buffer.from(file);
    flipped.writeUInt8(flipped.readUInt8(bit >>> 3) ^ (1 << (bit & 7)), bit >>> 3);
    const { sound, correctedAt } = correctRecords(flipped);
    assert.ok(correctedAt !== undefined && sound.equals(file), `bit ${bit}`);
  }
});

test("a lost sector is damage before the last write, and a power cut within it", async (t) => {
  for (const sizes of [
    [70_000, 2_000],
    [2_000, 70_000],
  ]) {
    const [file, lastAt] = await fileOf(t, sizes);
    const zeroed = (from: number, to: number): Buffer => Buffer.from(file).fill(0, from, Math.min(to, file.length));
    for (let at = 0; at + SECTOR_BYTES <= lastAt; at += SECTOR_BYTES) assert.ok(isDamaged(zeroed(at, at + SECTOR_BYTES)), `byte ${at}`);
    for (let at = lastAt; at < file.length; at += SECTOR_BYTES) {
      const torn = [zeroed(at, at + SECTOR_BYTES), zeroed(at, file.length), Buffer.from(file.subarray(0, at))];
      assert.deepEqual(torn.map(isDamaged), [false, false, false], `byte ${at}`);
    }
  }
});
