// Files are rewritten for an erasure while records and bodies keep coming, and a crash before the next checkpoint loses nothing (H35, H8).

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { utf8Bytes } from "../../src/base/bytes.ts";
import { firstPlaceOf } from "../../src/jobs/finished/bodies.ts";
import { emptyHistoryRow } from "../../src/jobs/history.ts";
import { limits } from "../../src/limits.ts";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { HistoryStore } from "../../src/storage/history.ts";
import { noHistory, type HistoryMarks } from "../../src/storage/history/historymarks.ts";
import { temporaryFolder } from "../support/processes.ts";
import { SimStorage } from "../support/simdisk.ts";
import { filesWith, unpackedBodies } from "../support/stored-text.ts";
import { options, randomOf } from "./bench.ts";

const SECRET = "ada-lovelace";
const ERASED = [7, limits.historyBlockRecordsMax + 3];
const FIRST = firstPlaceOf(1);

class Node {
  readonly storage = new SimStorage(randomOf(1));
  marks: HistoryMarks = noHistory;
  history = this.open();
  count = 0;

  open(): HistoryStore {
    return HistoryStore.open(this.storage.disk((_, run) => void setImmediate(run)).files, 0, this.marks);
  }

  add(count: number): void {
    for (const end = this.count + count; this.count < end;) {
      const ordinal = ++this.count;
      const note = ERASED.includes(ordinal) ? SECRET : `note ${ordinal}`;
      this.history.append({ ...emptyHistoryRow(), ordinal, sequence: ordinal, endAtMs: 1e12, note });
      this.history.bodies.append(FIRST + ordinal - 1, { jobId: "j", terms: [1], definition: utf8Bytes(note), details: utf8Bytes("") });
    }
  }

  wipe(): void {
    const places = new Map(ERASED.map((ordinal) => [FIRST + ordinal - 1, []]));
    for (const parts of [this.history.rewriteNotes(new Set(ERASED), () => "erased"), this.history.bodies.erase(1, places)])
      while (parts.next().done !== true) this.add(3);
  }

  async checkpoint(): Promise<void> {
    const synced = new Promise((resolve) => this.history.flush(resolve));
    this.marks = this.history.marks();
    await synced;
    this.history.checkpointed();
  }

  crash(): void {
    this.storage.crash();
    this.history = this.open();
    this.count = this.marks.nextOrdinal - 1;
  }

  filesWithSecret(): number {
    const contents = [...this.storage.files.values()].map(({ data, length }) => Buffer.from(data.subarray(0, length)));
    return contents.filter((bytes) => bytes.includes(SECRET) || unpackedBodies(bytes).includes(SECRET)).length;
  }

  check(note: string, body: string): void {
    for (let ordinal = 1; ordinal <= this.count; ordinal++) {
      const found = [
        this.history.record(ordinal)?.note,
        Buffer.from(this.history.bodies.body(FIRST + ordinal - 1)?.definition ?? [0]).toString(),
      ];
      assert.deepEqual(found, ERASED.includes(ordinal) ? [note, body] : [`note ${ordinal}`, `note ${ordinal}`]);
    }
  }
}

test("H35f: the old files go only after a checkpoint names the new ones, which have everything else", async () => {
  const node = new Node();
  node.add(3 * limits.historyBlockRecordsMax + 5);
  await node.checkpoint();
  node.wipe();
  node.check("erased", "");
  node.crash();
  node.check(SECRET, SECRET);
  assert.deepEqual([node.filesWithSecret(), node.storage.files.size], [2, 2]);
  node.wipe();
  node.add(5);
  await node.checkpoint();
  assert.equal(node.filesWithSecret(), 0);
  node.crash();
  node.add(5);
  node.check("erased", "");
  assert.deepEqual([node.filesWithSecret(), node.storage.files.size], [0, 2]);
});

test("the search of the tests finds a text that is only in a compressed table", async (t) => {
  const folder = temporaryFolder(t);
  const disk = new LevelDisk(folder, setImmediate);
  const kv = await disk.open("state", { ...options, compression: true });
  const value = utf8Bytes(`${"ada-love ".repeat(50)}${"lovelace ".repeat(50)}${SECRET}`);
  await new Promise((resolve) => kv.write([{ put: "key", value }], resolve));
  await kv.writeOut();
  await disk.close();
  const [table = "", ...others] = filesWith(folder, SECRET);
  assert.deepEqual([table.endsWith(".ldb"), others, readFileSync(join(folder, table)).includes(SECRET)], [true, [], false]);
});
