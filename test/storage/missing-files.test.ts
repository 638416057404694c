// Files that are deleted or emptied, under a closed database and under an open one, and the note of the log's end (H8).

import assert from "node:assert/strict";
import { existsSync, globSync, mkdirSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test, type TestContext } from "node:test";
import { limits } from "../../src/limits.ts";
import type { LogEnd } from "../../src/storage/disk.ts";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { LogEndKeeper } from "../../src/storage/log/log-end.ts";
import { LogSegments } from "../../src/storage/log/logsegments.ts";
import { temporaryFolder } from "../support/processes.ts";
import { atOnce, finished, options, put, write } from "./bench.ts";
import { small } from "./entries.ts";

const harms = {
  deleted: (path: string): void => rmSync(path),
  emptied: (path: string): void => truncateSync(path),
  rotated: (path: string): void => {
    renameSync(path, `${path}.1`);
    writeFileSync(path, "");
  },
};

/** `open` is a new process's view of the folder. */
function place(t: TestContext): { root: string; open: () => LevelDisk; only: (pattern: string) => string } {
  const disks: LevelDisk[] = [];
  const root = temporaryFolder(t, () => Promise.all(disks.map((disk) => disk.close())));
  let noted: LogEnd | undefined;
  const note = { read: () => noted, write: async (end: LogEnd) => void (noted = end) };
  return {
    root,
    open: () => disks[disks.push(new LevelDisk(root, atOnce, Infinity, note)) - 1] as LevelDisk,
    only: (pattern) => globSync(join(root, pattern)).toSorted().at(-1) ?? assert.fail(`no ${pattern}`),
  };
}

async function append(segments: LogSegments, from: number, to: number): Promise<void> {
  for (let number = from; number <= to; number++) {
    await finished((done) => segments.write(number, new Uint8Array(250), done));
    await segments.idle();
  }
}

test("H8g: a database that lacks a file is refused by that file's name, with or without tables", async (t) => {
  for (const pattern of ["*.log", "*.ldb", "MANIFEST-*", "CURRENT"]) {
    for (const harm of pattern === "*.log" ? [harms.deleted] : [harms.deleted, harms.emptied]) {
      for (const starts of pattern === "*.ldb" ? [2] : [1, 2]) {
        const { open, only } = place(t);
        for (let start = 0; start < starts; start++) {
          const disk = open();
          await write(await disk.open("state-1", options), [put("a", start)]);
          await disk.close();
        }
        const path = only(`state-1/${pattern}`);
        harm(path);
        await assert.rejects(open().open("state-1", options), { code: "quarantined", message: new RegExp(`its file ${basename(path)}`) });
      }
    }
  }
});

test("a database that a power cut left half made opens as a new one", async (t) => {
  const { root, open } = place(t);
  const leftovers = [{}, { "MANIFEST-000001": "" }, { "MANIFEST-000001": "", CURRENT: "MANIFEST-000001\n", "000003.log": "" }];
  for (const [at, files] of leftovers.entries()) {
    mkdirSync(join(root, `log-${at}`));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(root, `log-${at}`, name), text);
    await write(await open().open(`log-${at}`, options), [put("a", 1)]);
  }
});

for (const [how, harm] of Object.entries(harms)) {
  test(`H8h: no write succeeds on a file that was ${how}, and every database saves its rows first`, async (t) => {
    const { root, open } = place(t);
    const disk = open();
    const [segments, state] = [await LogSegments.open(disk, small), await disk.open("state-1", options)];
    await write(state, [put("a", 1)]);
    // The last write may begin a segment, or not.
    const last = how === "emptied" ? 9 : 10;
    await append(segments, 1, last - 1);
    assert.ok(segments.span.newest > 1, "a segment is retired");
    // A retired segment is read from its file, so nothing is left of it once that is emptied.
    const files = globSync(join(root, how === "emptied" ? `{state-1,log-${segments.span.newest}}/*.log` : "*/*.log"));
    for (const path of files) harm(path);
    await assert.rejects(append(segments, last, last), {
      code: "io",
      outcome: "unknown",
      message: /\d\.log was \w+ while the node was using it/,
    });
    assert.equal(globSync(join(root, "state-1/*.ldb")).length, 1, "before the process ends");
    await disk.close();

    const next = open();
    const rows = await Array.fromAsync((await LogSegments.open(next, small)).from(1));
    assert.equal(rows.flat().length, last);
    assert.ok((await next.open("state-1", options)).get("a"));
  });
}

test("a database whose file was deleted after its last write saves its rows when it closes", async (t) => {
  const { open, only } = place(t);
  const disk = open();
  await write(await disk.open("state-1", options), [put("a", 1)]);
  rmSync(only("state-1/*.log"));
  await disk.close();
  assert.ok((await open().open("state-1", options)).get("a"));
});

test("H8h: no write succeeds once another file that a start needs is gone", async (t) => {
  for (const pattern of ["*.ldb", "MANIFEST-*", "CURRENT"]) {
    const { open, only } = place(t);
    const kv = await open().open("state-1", options);
    await write(kv, [put("a", 1)]);
    await kv.writeOut();
    const path = only(`state-1/${pattern}`);
    rmSync(path);
    await assert.rejects(write(kv, [put("b", 1)]), { message: new RegExp(`${basename(path)} was deleted`) });
  }
  const { open, only } = place(t);
  const { files } = open();
  const addValue = (): Promise<void> => finished((done) => files.appendSynced("values/1", [Uint8Array.of(1)], done));
  await addValue();
  rmSync(only("values/1"));
  await assert.rejects(addValue(), { message: /values\/1 failed: it was deleted/ });
});

test("LevelDB's own changes of files are no loss", async (t) => {
  const kv = await place(t)
    .open()
    .open("state-1", { ...options, writeBufferBytes: 65_536 });
  const reclaims: Promise<void>[] = [];
  for (let at = 0; at < 60; at++) {
    if (at % 5 === 0) reclaims.push(kv.reclaim("a", "z", Infinity));
    await write(kv, [{ put: `k${at % 7}`, value: new Uint8Array(30_000) }]);
  }
  await Promise.all(reclaims);
  assert.equal((await kv.page({ limit: 99 })).length, 7);
});

test("H8g: after a crash, a log that has lost its newest file's writes is refused", async (t) => {
  for (const isWholeSegment of [false, true]) {
    const { root, open, only } = place(t);
    const disk = open();
    const segments = await LogSegments.open(disk, small);
    await append(segments, 1, 9);
    // Only the disk closes, so the log notes no more than it has by now.
    await disk.close();
    const { newest } = segments.span;
    if (isWholeSegment) for (const at of [newest, newest + 1]) rmSync(join(root, `log-${at}`), { recursive: true, force: true });
    else truncateSync(only(`log-${newest}/*.log`));
    await assert.rejects(LogSegments.open(open(), small), { code: "quarantined", message: new RegExp(`log-${newest}\\b`) });
    assert.equal(existsSync(join(root, `log-${newest}`)), !isWholeSegment, "no empty segment takes its place");
  }
});

test("a torn last write is a crash's, unless the log was closed after it", async (t) => {
  for (const isClosed of [false, true]) {
    const { open, only } = place(t);
    const disk = open();
    const segments = await LogSegments.open(disk, limits);
    await append(segments, 1, 3);
    await (isClosed ? segments : disk).close();
    truncateSync(only("log-1/*.log"), 700);
    const opened = LogSegments.open(open(), limits);
    if (isClosed) await assert.rejects(opened, { message: /ends at write 2, but write 3 was recorded/ });
    else assert.equal((await Array.fromAsync((await opened).from(1))).flat().length, 2);
  }
});

test("the log's end is noted rarely, one note at a time, and again after a failure", async () => {
  const noted: number[] = [];
  let inFlight = 0;
  const note = async ({ write: number }: LogEnd): Promise<void> => {
    noted.push(number * ++inFlight);
    await Promise.resolve();
    inFlight--;
    if (number === 7) throw new Error("too many open files");
  };
  const keeper = new LogEndKeeper({ read: () => undefined, write: note });
  const every = limits.logEndNoteWrites;
  for (let number = 7; number <= every + 30; number++) {
    keeper.wrote(number < every + 20 ? 1 : 2, number);
    await new Promise(setImmediate);
  }
  await keeper.close();
  await keeper.close();
  assert.deepEqual(noted, [7, 8, every + 8, every + 20, every + 30]);
});
