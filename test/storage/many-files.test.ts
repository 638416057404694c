// What a checkpoint, a start and a lookup cost with the 23,000 files of three billion jobs, counted in operations on a disk in memory.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allAtOnce } from "../../src/base/parts.ts";
import { firstPlaceOf, indexEntry } from "../../src/jobs/finished/bodies.ts";
import { Segments } from "../../src/jobs/finished/segments.ts";
import { BodyFile } from "../../src/storage/bodies/bodyfile.ts";
import { DamageLog } from "../../src/storage/damage.ts";
import type { Files, KvOp } from "../../src/storage/disk.ts";
import { HistoryStore } from "../../src/storage/history.ts";
import { noHistory } from "../../src/storage/history/historymarks.ts";
import { openState, type StateStore } from "../../src/storage/state.ts";
import { takeCheckpoint } from "../../src/storage/state/checkpoint.ts";
import { decodeSummary } from "../../src/storage/state/checkpointformat.ts";
import { StateScrub } from "../../src/storage/state/scrub.ts";
import { seeded } from "../../src/testing/clock.ts";
import { MemoryRows } from "../../src/testing/cluster.ts";
import { BodyPlay } from "../jobs/bodyplay.ts";
import { SimStorage } from "../support/simdisk.ts";
import { momentAt, Replica } from "./tables.ts";

const FILES = 23_000;
const NOW = { clockMs: 0, lastSequence: 0 };

function newFile(files: Files, segment: number): BodyFile {
  return new BodyFile(files, new DamageLog(), { segment, generation: 0, length: 0, indexAt: 0, held: [] });
}

/** The length of each read that `act` makes. */
function readsOf(files: Files, act: () => void): number[] {
  const [read, lengths] = [files.read.bind(files), [] as number[]];
  files.read = (name, offset, length) => {
    lengths.push(length);
    return read(name, offset, length);
  };
  act();
  files.read = read;
  return lengths;
}

/** Returns what it wrote about files. */
async function checkpoint(store: StateStore, history: HistoryStore, version: number): Promise<{ key: string; value: Uint8Array }[]> {
  const written: { key: string; value: Uint8Array }[] = [];
  const wrote = (ops: readonly KvOp[]): void => {
    for (const op of ops) if ("put" in op && /^(s|marks)\//.test(op.put)) written.push({ key: op.put, value: op.value.slice() });
  };
  store.followers.add({ wrote });
  const scalars = new BodyPlay(version).machine.state.encodeScalars();
  assert.ifError(await new Promise((resolve) => takeCheckpoint(store, history, { ...momentAt(1), scalars }, resolve)));
  store.followers.clear();
  return written;
}

test("among 23,000 files, a checkpoint writes only what changed, a start reads none, and a lookup reads no head again", async () => {
  const storage = new SimStorage(seeded(1));
  const disk = storage.disk((_, run) => void setImmediate(run));
  const [{ files }, kv, segments] = [disk, await openState(disk, 1), new Segments(new MemoryRows(), 1)];
  const open = async (): Promise<StateStore> => (await Replica.open(kv, setImmediate)).store;
  const bodies = Array.from({ length: FILES }, (_, at) => {
    const [file, body] = [newFile(files, at + 1), indexEntry(`job-${at}`, [at % 1_000])];
    file.append(segments.add(0, body, NOW), body);
    allAtOnce(file.seal());
    return file.mark;
  });
  const history = HistoryStore.open(files, 0, { ...noHistory, bodies });
  history.bodies.attach(segments);
  segments.sink = history.bodies;
  const [summary = assert.fail(), ...pages] = await checkpoint(await open(), history, 5);
  assert.deepEqual([decodeSummary(summary.key, summary.value).marks.bodies?.length, pages], [FILES, []], "as 0.5.0 reads it");
  await checkpoint(await open(), history, 6);

  segments.add(0, indexEntry("new", [7]), NOW);
  for (let number = 1; number < 128; number++) segments.drop(number);
  Array.from(history.bodies.erase(1_008, new Map([[firstPlaceOf(1_008), [8]]])));
  const written = await checkpoint(await open(), history, 6);
  assert.deepEqual([written.length, kv.get("marks/00000000")], [3, undefined]);
  assert.ok(written.reduce((bytes, { value }) => bytes + value.length, 0) < 11_000);

  const store = await open();
  const marks = store.restored?.historyMarks ?? assert.fail();
  assert.deepEqual(marks, history.marks());
  for (const scrub = new StateScrub(store); !(await scrub.step(1e9)););
  assert.deepEqual(
    readsOf(files, () => HistoryStore.open(files, 0, marks).bodies.attach(segments)),
    [],
  );
  const lookUp = (): void => assert.equal(segments.list().filter(({ number }) => history.bodies.placesWith(number, 7)?.length).length, 22);
  lookUp();
  assert.equal(readsOf(files, lookUp).length, segments.size - 2);

  await new Promise((resolve) => kv.write([{ del: "marks/00000009" }], resolve));
  await assert.rejects(open(), { code: "quarantined" });
});

test("a large index answers with a few kilobytes of reads, and notices damage to its head after it was opened", () => {
  const storage = new SimStorage(seeded(1));
  const { files } = storage.disk((_, run) => run());
  const [file, first, count] = [newFile(files, 1), firstPlaceOf(1), 40_000];
  for (let at = 0; at < count; at++) file.append(first + at, indexEntry("", [2 * at, count + 1]));
  allAtOnce(file.seal());
  assert.deepEqual(
    [count + 1, 3, 2 * count].map((term) => file.placesWith(term)?.length),
    [count, 0, 0],
  );
  for (let edge = 32; edge < count; edge += 32) {
    for (const at of [edge - 1, edge]) {
      const reads = readsOf(files, () => assert.deepEqual(file.placesWith(2 * at), Float64Array.of(first + at)));
      assert.ok(reads.length <= 3 && Math.max(...reads) < 2_100);
    }
  }
  storage.files.get(file.name)!.data[file.mark.indexAt + 100]! ^= 1;
  assert.deepEqual([file.placesWith(2), file.health.isDamaged], [undefined, true]);
});
