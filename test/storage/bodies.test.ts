// The files of bodies against a map in memory (H34): appends, holes that are filled in any order, indexes, power cuts and damage.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { allAtOnce } from "../../src/base/parts.ts";
import { difference, intersection, sizeOf, union, type Range } from "../../src/base/ranges.ts";
import { firstPlaceOf, MemoryBodies, segmentOf, type Body } from "../../src/jobs/finished/bodies.ts";
import { rangeOf, Segments } from "../../src/jobs/finished/segments.ts";
import { BodyStore } from "../../src/storage/bodies.ts";
import { FileScrub } from "../../src/storage/file-scrub.ts";
import { limits } from "../../src/limits.ts";
import { encodeFrame } from "../../src/storage/bodies/bodyframe.ts";
import { HistoryStore } from "../../src/storage/history.ts";
import { noHistory, type BodyMark, type HistoryMarks } from "../../src/storage/history/historymarks.ts";
import { seeded } from "../../src/testing/clock.ts";
import { MemoryRows } from "../../src/testing/cluster.ts";
import { sized } from "../support/depth.ts";
import { SimStorage, type SimDisk } from "../support/simdisk.ts";
import { seeds } from "../support/seeds.ts";

const NOW = { clockMs: 0, lastSequence: 0 };

function bodyOf(number: number, bytes = 300): Body {
  return {
    jobId: `job-${number}`,
    terms: [7, 1_000 + (number % 50), 2 ** 32 - 1 - number],
    definition: new Uint8Array(randomBytes(bytes)),
    details: Uint8Array.of(number),
  };
}

class Node {
  readonly storage = new SimStorage(seeded(1));
  disk: SimDisk = this.storage.disk((_, run) => run());
  store = new BodyStore(this.disk.files);
  marks: BodyMark[] = [];

  async checkpoint(): Promise<void> {
    const names = this.store.flush();
    this.marks = this.store.marks();
    await new Promise((resolve) => this.disk.files.sync(names, resolve));
    this.store.checkpointed();
  }

  restart(segments: Segments): void {
    this.storage.crash();
    this.disk = this.storage.disk((_, run) => run());
    this.store = new BodyStore(this.disk.files, this.marks);
    this.store.attach(segments);
  }

  seal(): void {
    for (let parts = this.store.sealNext(); parts !== undefined; parts = this.store.sealNext()) allAtOnce(parts);
  }
}

/** A node that has applied `count` bodies, and the same in memory. */
function filled(count: number, segmentJobs: number): { node: Node; segments: Segments; model: MemoryBodies } {
  const [node, segments, model] = [new Node(), new Segments(new MemoryRows(), segmentJobs), new MemoryBodies()];
  node.store.attach(segments);
  segments.sink = node.store;
  for (let number = 0; number < count; number++) {
    const body = bodyOf(number, number % 97 === 0 ? 40_000 : 300);
    model.append(segments.add(0, body, NOW), body);
  }
  return { node, segments, model };
}

function assertSame({ store }: Node, model: MemoryBodies): void {
  for (const [place, body] of model.bodies) assert.deepEqual(store.body(place), body);
  for (const [place, { terms }] of [...model.bodies].filter((_, at) => at % 61 === 0)) {
    for (const term of [...terms, 8])
      assert.deepEqual(Array.from(store.placesWith(segmentOf(place), term) ?? []), model.placesWith(segmentOf(place), term));
  }
}

test("ranges are sets of numbers", () => {
  const random = seeded(5);
  const draw = (): Range[] =>
    union(
      Array.from({ length: 4 }, () => Math.floor(random() * 30)).map((from) => ({ from, to: from + Math.floor(random() * 6) })),
      [],
    );
  const numbers = (ranges: readonly Range[]): number[] =>
    ranges.flatMap(({ from, to }) => Array.from({ length: to - from }, (_, at) => from + at));
  for (let round = 0; round < 300; round++) {
    const [a, b] = [draw(), draw()];
    assert.deepEqual(
      numbers(difference(a, b)),
      numbers(a).filter((each) => !numbers(b).includes(each)),
    );
    assert.deepEqual(
      numbers(intersection(a, b)),
      numbers(a).filter((each) => numbers(b).includes(each)),
    );
    assert.equal(sizeOf(union(a, b)), new Set([...numbers(a), ...numbers(b)]).size);
  }
});

test("bodies are found by place and by term: in memory, in a growing file, in a sealed one, and after a restart", async () => {
  const { node, segments, model } = filled(sized(700, 5_000), 300);
  assertSame(node, model);
  await node.checkpoint();
  node.restart(segments);
  assertSame(node, model);
  node.seal();
  await node.checkpoint();
  assert.deepEqual(
    node.marks.map(({ indexAt }) => indexAt > 0),
    segments.list().map(({ number }) => !segments.isOpen(number)),
  );
  node.restart(segments);
  assertSame(node, model);
});

test("H34a: a power cut keeps what the checkpoint named, and what came later can be appended again", async () => {
  const { node, segments, model } = filled(50, 300);
  await node.checkpoint();
  const later = (): [number, Body][] => Array.from({ length: 200 }, (_, at) => [firstPlaceOf(1) + 50 + at, bodyOf(50 + at)]);
  for (const [place, body] of later()) node.store.append(place, body);
  await new Promise((resolve) => node.disk.files.sync(node.store.flush(), resolve));
  node.restart(segments);
  assert.equal(node.store.hasHoles, false);
  for (const [place, body] of later()) for (const sink of [node.store, model]) sink.append(place, body);
  assertSame(node, model);
});

test("H34a: the history's flush makes the bodies durable too", async () => {
  for (const seed of seeds(8)) {
    const storage = new SimStorage(seeded(seed));
    const open = (marks: HistoryMarks): HistoryStore => HistoryStore.open(storage.disk((_, run) => run()).files, 0, marks);
    const [history, body] = [open(noHistory), bodyOf(seed)];
    history.bodies.append(firstPlaceOf(1), body);
    const flushed = new Promise((resolve) => history.flush(resolve));
    const marks = history.marks();
    await flushed;
    storage.crash();
    assert.deepEqual(open(marks).bodies.body(firstPlaceOf(1))?.definition, body.definition);
  }
});

test("H34b: a node that lacks bodies says so, keeps new ones meanwhile, and fills its holes in any order", async () => {
  const { node: full, segments, model } = filled(500, 300);
  const joined = new Node();
  joined.store.attach(segments);
  segments.sink = {
    append: (place, body) => [full.store, joined.store, model].forEach((sink) => sink.append(place, body)),
    dropSegment: () => undefined,
  };
  for (let number = 500; number < 520; number++) segments.add(0, bodyOf(number), NOW);
  assert.equal(sizeOf(joined.store.missing()), 500);
  assert.equal(joined.store.body(firstPlaceOf(1) + 9), undefined);
  assert.deepEqual([...joined.store.wanted], [firstPlaceOf(1) + 9]);
  assert.equal(joined.store.placesWith(2, 7), undefined);
  assert.equal(joined.store.batch(rangeOf(segments.list()[0]!)), undefined);
  const random = seeded(3);
  for (let holes = joined.store.missing(), round = 0; holes.length > 0; holes = joined.store.missing(), round++) {
    const { from, to } = holes[Math.floor(random() * holes.length)]!;
    const { bytes } = full.store.batch({ from: from + Math.floor(random() * (to - from)), to }, 9_000)!;
    joined.store.fill(bytes);
    joined.store.fill(bytes);
    if (round % 7 === 3) await joined.checkpoint();
    if (round === 12) joined.restart(segments);
  }
  assert.notDeepEqual(joined.store.durable.missing, [], "it isn't a copy before its checkpoint");
  joined.seal();
  await joined.checkpoint();
  assert.deepEqual(joined.store.durable.missing, []);
  assertSame(joined, model);
});

test("H34c: a dropped segment's file goes after the next checkpoint, unless a backup has pinned it", async () => {
  const { node, segments } = filled(650, 300);
  await node.checkpoint();
  const names = (): string[] => node.disk.files.list("bodies/");
  segments.drop(1);
  assert.equal(names().length, 3);
  await node.checkpoint();
  assert.equal(names().length, 2);
  const unpin = node.store.pin();
  const range = rangeOf(segments.list()[0]!);
  segments.drop(2);
  await node.checkpoint();
  assert.equal(node.store.batch(range, Infinity)?.to, range.to);
  unpin();
  assert.equal(node.store.needsCheckpoint, true);
  await node.checkpoint();
  assert.equal(names().length, 1);
});

test("H8: any flipped bit of a file is found by the scrub, a short file at the start, and a bad batch is refused", async () => {
  const { node, segments } = filled(12, 10);
  node.seal();
  await node.checkpoint();
  const file = node.storage.files.get("bodies/0000000001.0")!;
  const random = seeded(9);
  for (let at = 0; at < file.length; at += at < 200 || at > file.length - 400 ? 3 : 499) {
    const bit = 1 << Math.floor(random() * 8);
    file.data[at]! ^= bit;
    const store = new BodyStore(node.disk.files, node.marks);
    new FileScrub(node.disk.files, store).step(Infinity);
    assert.deepEqual(store.damagedSegments(), [1], `byte ${at}`);
    file.data[at]! ^= bit;
  }
  assert.deepEqual([new FileScrub(node.disk.files, node.store).step(Infinity), node.store.damagedSegments()], [true, []]);
  const { bytes } = node.store.batch(rangeOf(segments.list()[0]!))!;
  assert.throws(() => node.store.fill(bytes.subarray(0, -1)), { code: "invalid" });
  node.disk.files.truncate("bodies/0000000001.0", file.length - 1);
  assert.deepEqual(new BodyStore(node.disk.files, node.marks).damagedSegments(), [1]);
});

test("a restore writes the index of each full segment", (t) => {
  t.mock.property(limits as { segmentJobsMax: number }, "segmentJobsMax", 2);
  const { store } = new Node();
  for (const place of [firstPlaceOf(1), firstPlaceOf(1) + 1, firstPlaceOf(2)]) store.lay(encodeFrame(place, [bodyOf(1)]));
  assert.deepEqual(
    store.marks().map(({ indexAt }) => indexAt > 0),
    [true, false],
  );
});
