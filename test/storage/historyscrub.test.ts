// Rounds over the history: a whole one is passed again and again, and a bit anywhere in any file is found.

import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyHistoryRow } from "../../src/jobs/history.ts";
import { HistoryStore } from "../../src/storage/history.ts";
import { FileScrub, ScrubNote } from "../../src/storage/file-scrub.ts";
import { noHistory } from "../../src/storage/history/historymarks.ts";
import { Crashable } from "./bench.ts";

const DAY_MS = 86_400_000;
const START_MS = Date.UTC(2026, 10, 21);

/** Three days of history in several blocks each, one of them fetched from another node. */
function written(crashable: Crashable): HistoryStore {
  const marks = { ...noHistory, nextOrdinal: 51, holes: [{ from: 1, to: 51 }] };
  const store = HistoryStore.open(crashable.disk.files, 0, marks);
  const rowAt = (ordinal: number): ReturnType<typeof emptyHistoryRow> =>
    ({ ...emptyHistoryRow(), ordinal, endAtMs: START_MS + Math.floor(ordinal / 50) * DAY_MS, note: `n${ordinal}` });
  for (let ordinal = 51; ordinal <= 140; ordinal++) {
    store.append(rowAt(ordinal));
    if (ordinal % 20 === 0) store.flush(() => undefined);
  }
  store.fill({ rows: Array.from({ length: 50 }, (_, at) => rowAt(at + 1)), upTo: 51 });
  store.flush(() => undefined);
  crashable.settle();
  return store;
}

function round(scrub: FileScrub): number {
  let steps = 1;
  while (!scrub.step(200)) steps++;
  return steps;
}

test("a whole history is passed, a bounded number of bytes in a step, while it grows", () => {
  const crashable = new Crashable(1);
  const store = written(crashable);
  const scrub = new FileScrub(crashable.disk.files, store);
  assert.ok(round(scrub) > 5);
  store.append({ ...emptyHistoryRow(), ordinal: 141, endAtMs: START_MS });
  round(scrub);
  store.dropBefore(Math.floor(START_MS / DAY_MS) + 1);
  round(scrub);
  assert.deepEqual(store.damagedDays(), []);
  const empty = HistoryStore.open(crashable.disk.files, 0, noHistory);
  assert.equal(new FileScrub(crashable.disk.files, empty).step(1), true, "and an empty one");
});

test("a flipped bit anywhere is found, and a file that was cut", () => {
  const crashable = new Crashable(2);
  const store = written(crashable);
  assert.equal(crashable.storage.files.size, 4);
  const marks = store.marks();
  const foundAfter = (harm: () => void): number => {
    const opened = HistoryStore.open(crashable.disk.files, 0, marks);
    harm();
    round(new FileScrub(crashable.disk.files, opened));
    return opened.damagedDays().length;
  };
  for (const [name, file] of crashable.storage.files) {
    for (let at = 0; at < file.length; at += 7) {
      const flip = (): void => void (file.data[at] = (file.data[at] as number) ^ 2);
      assert.equal(foundAfter(flip), 1, `byte ${at} of ${name}`);
      flip();
    }
  }
  assert.equal(foundAfter(() => undefined), 0);
  const [[, file] = assert.fail()] = crashable.storage.files;
  assert.equal(foundAfter(() => file.truncate(file.length - 1)), 1);
});

test("after a restart, a round goes on where it was and covers everything; a note that is wrong is ignored", () => {
  const crashable = new Crashable(3);
  const marks = written(crashable).marks();
  const { files } = crashable.disk;
  const isFound = (restarts: number, maxBytes: number): boolean => {
    const store = HistoryStore.open(files, 0, marks);
    const scrub = new FileScrub(files, store, 1);
    for (let steps = 0; steps < 3 && !scrub.step(maxBytes); ) steps++;
    return store.damagedDays().length > 0 || (restarts > 0 && isFound(restarts - 1, maxBytes));
  };
  for (const [name, file] of [...crashable.storage.files]) {
    for (let at = 0; at < file.length; at += 61) {
      const flip = (): void => void (file.data[at] = (file.data[at] as number) ^ 2);
      flip();
      assert.ok(isFound(20, 1), `byte ${at} of ${name}, in short lives`);
      flip();
      assert.equal(isFound(at % 3, 1), false);
      flip();
      assert.ok(isFound(0, Infinity), `byte ${at} of ${name}, in one round`);
      flip();
    }
    new ScrubNote(files, "history/scrubbed").write([name, 7, 123]);
    assert.equal(isFound(0, Infinity), false);
  }
});
