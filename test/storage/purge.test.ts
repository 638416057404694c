// What a wipe compacts in a real LevelDB, and what is left in its files (H53).

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { PLACED_FORMAT } from "../../src/jobs/finished/row.ts";
import type { KvOp } from "../../src/storage/disk.ts";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { findOldVersions } from "../../src/storage/disk/table-format.ts";
import { openState } from "../../src/storage/state.ts";
import { purgeState } from "../../src/storage/purge.ts";
import { filesWith } from "../support/stored-text.ts";

const ROWS = 12_000;
const keyOf = (job: number): string => `x/ended/${10_000 + job}`;
const whole = (text: string): Buffer => Buffer.concat([Buffer.of(PLACED_FORMAT, 0), Buffer.from(text)]);

/** It is large, so that few rows fill many files, and half of it can be compressed. */
function outline(job: number): Buffer {
  const noise = createHash("shake128", { outputLength: 1_000 }).update(String(job)).digest();
  return Buffer.concat([Buffer.of(PLACED_FORMAT, 4, 0), noise, Buffer.alloc(500, "abc")]);
}

test("H53d, H53e: a wipe compacts finished jobs only where a definition was replaced", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "pawl-purge-"));
  const disk = new LevelDisk(folder, setImmediate);
  t.after(() => disk.close().then(() => rmSync(folder, { recursive: true })));
  const kv = await openState(disk, 1);
  const store = async (...ops: KvOp[]): Promise<void> => {
    assert.ifError(await new Promise((resolve) => kv.write(ops, resolve)));
    await kv.writeOut();
  };
  await store(...Array.from({ length: ROWS }, (_, job) => ({ put: keyOf(job), value: outline(job) })));
  const texts = {
    [keyOf(3_000)]: "erased",
    [keyOf(5_000)]: "needed",
    [keyOf(9_000)]: "expired",
    "x/dead/a": "letter",
    "x/steps/1": "stepped",
  };
  await store(...Object.entries(texts).map(([put, text]) => ({ put, value: whole(text) })));
  await kv.reclaim("!", "~", Infinity);
  // Each has a file of its own, as it would in a large state.
  for (const job of [3_000, 7_000]) await store({ put: keyOf(job), value: outline(-job) });
  for (const del of [keyOf(9_000), "x/dead/a", "x/steps/1"]) await store({ del });

  const compactions = t.mock.method(kv, "reclaim").mock;
  const left = (): string[] => Object.values(texts).filter((text) => filesWith(folder, whole(text).toString()).length > 0);
  const purge = async (jobIds: string[] | "all"): Promise<unknown> => {
    compactions.resetCalls();
    await purgeState({ kv, jobIds, pause: () => Promise.resolve() }, 1);
    return [compactions.calls.slice(2).map((call) => call.arguments.slice(0, 2)), left()];
  };
  assert.deepEqual(left(), Object.values(texts));
  assert.deepEqual(await purge(["13000", "17000"]), [[[keyOf(3_000), keyOf(3_000)]], ["needed", "expired"]]);
  assert.deepEqual(await purge("all"), [[[keyOf(9_000), keyOf(9_000)]], ["needed"]]);

  const { folder: path = "", tables = [] } = kv.tables?.() ?? {};
  const unread = new Set(Array.from({ length: 3_000 }, (_, job) => outline(job).toString("hex")));
  await findOldVersions(path, tables, { from: keyOf(0), to: keyOf(2_999) }, (value) => unread.delete(Buffer.from(value).toString("hex")));
  assert.equal(unread.size, 0);
});
