// Owns: the log against a plain model: what is in it, what is durable, what a write carries, with a cache too small for anything.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import type { Entry } from "../../src/raft/types.ts";
import { limits } from "../../src/limits.ts";
import { nobody } from "../../src/raft/membership.ts";
import { RaftLog } from "../../src/raft/log.ts";
import { seeds } from "../support/seeds.ts";
import { generator } from "./cluster.ts";
import { SimDisk } from "./sim-disk.ts";

class Model {
  readonly disk = new SimDisk(nobody);
  readonly log: RaftLog;
  readonly expected: Entry[] = [];
  readonly random: () => number;
  term = 1;
  number = 0;

  constructor(seed: number) {
    this.random = generator(seed);
    this.log = new RaftLog(this.disk, Math.floor(this.random() * 200));
  }

  step(): void {
    const dice = this.random();
    if (dice < 0.4) this.append();
    else if (dice < 0.55) this.truncate();
    else if (dice < 0.75) this.submit();
    else if (dice < 0.93) this.persist();
    else if (dice < 0.95) this.compact();
    else this.term++;
    this.check();
  }

  private append(): void {
    const count = 1 + Math.floor(this.random() * 3);
    for (let i = 0; i < count; i++) {
      const data = new Uint8Array(Math.floor(this.random() * 30));
      const entry: Entry = { index: this.expected.length + 1, term: this.term, kind: "command", data };
      this.expected.push(entry);
      this.log.append([entry]);
    }
  }

  private truncate(): void {
    if (this.expected.length === this.disk.base.index) return;
    const from = Math.max(this.disk.firstIndex, this.expected.length - Math.floor(this.random() * 6));
    this.term++;
    this.log.truncate(from);
    this.expected.length = from - 1;
  }

  private submit(): void {
    if (this.disk.pending !== undefined || !this.log.unsubmitted) return;
    const { truncateFrom, entries } = this.log.submit();
    this.disk.start({ number: ++this.number, truncateFrom, entries, hardState: { term: this.term, vote: "", commit: 0 } });
  }

  private persist(): void {
    if (this.disk.pending === undefined) return;
    this.disk.land();
    this.log.persisted();
  }

  private compact(): void {
    const { disk, log } = this;
    const to = Math.min(log.durableIndex, disk.base.index + Math.floor(this.random() * 8));
    disk.checkpoint(to, nobody);
    disk.compact(to);
  }

  private check(): void {
    const { log, expected, disk } = this;
    const last = expected.length;
    const { base } = disk;
    assert.equal(log.firstIndex, base.index + 1);
    assert.equal(log.lastIndex, last);
    assert.equal(log.lastTerm, expected.at(-1)?.term ?? 0);
    assert.ok(log.durableIndex <= disk.lastIndex && log.durableIndex <= last);
    for (let index = log.firstIndex; index <= log.durableIndex; index++) {
      assert.equal(disk.entriesStored[index - disk.firstIndex], expected[index - 1]);
    }
    if (!log.unsubmitted && disk.pending === undefined) assert.deepEqual(disk.entriesStored, expected.slice(base.index));
    for (let index = base.index; index <= last + 1; index++) {
      assert.equal(log.term(index), index === 0 ? 0 : expected[index - 1]?.term);
    }
    if (last === base.index) return;
    const from = log.firstIndex + Math.floor(this.random() * (last - base.index));
    const to = from + Math.floor(this.random() * (last - from + 1));
    const got = log.slice(from, to, Math.floor(this.random() * 100));
    assert.ok(got.length > 0);
    got.forEach((entry, i) => assert.equal(entry, expected[from - 1 + i]));
    const term = Math.floor(this.random() * (this.term + 2));
    const limit = Math.floor(this.random() * (last + 2));
    const matching = expected.findLastIndex((entry) => entry.index <= limit && entry.term <= term);
    assert.equal(log.lastWithTermAtMost(limit, term), Math.min(limit, Math.max(base.index, matching + 1)));
  }
}

test("the log equals its model after every step", () => {
  for (const seed of seeds(300)) {
    const model = new Model(seed);
    try {
      for (let step = 0; step < 150; step++) model.step();
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
});

test("a cut below what memory keeps is right about the term before it", () => {
  const disk = new SimDisk(nobody);
  disk.entriesStored = [1, 1, 2, 2, 3].map((term, i) => ({ index: i + 1, term, kind: "command", data: new Uint8Array(1) }));
  const log = new RaftLog(disk, 0);
  log.truncate(3);
  assert.deepEqual([log.lastIndex, log.lastTerm, log.durableIndex], [2, 1, 2]);
  assert.equal(log.term(3), undefined);
  assert.deepEqual(log.submit(), { truncateFrom: 3, entries: [] });
});

test("of small entries a disk is asked for few at once, whatever a message may hold", () => {
  const disk = new SimDisk(nobody);
  disk.entriesStored = Array.from({ length: 20_000 }, (_, i) => ({ index: i + 1, term: 1, kind: "command", data: new Uint8Array(100) }));
  const log = new RaftLog(disk, 0);
  const [first, ...others] = log.slice(1, 20_000, limits.appendMaxBytes);
  assert.equal(first?.index, 1);
  assert.ok(others.length > 100 && others.length < 1_000, `${others.length + 1} entries in one turn`);
});

test("entries that everybody has leave the cache early, but only durable ones", () => {
  const disk = new SimDisk(nobody);
  const log = new RaftLog(disk, limits.logCacheMaxBytes);
  const data = new Uint8Array(limits.logCacheMinBytes * 0.6);
  const add = (...indexes: number[]): void => log.append(indexes.map((index) => ({ index, term: 1, kind: "command", data })));
  add(1, 2, 3);
  disk.start({ number: 1, ...log.submit(), hardState: { term: 1, vote: "", commit: 0 } });
  disk.land();
  log.persisted();
  add(4, 5);
  const read = mock.method(disk, "entries");
  const fromDisk = (): number[] => {
    read.mock.resetCalls();
    for (let index = 1; index <= 5; index++) assert.equal(log.slice(index, index, 1)[0]?.index, index);
    return read.mock.calls.map(({ arguments: [from] }) => from);
  };
  assert.deepEqual(fromDisk(), []);
  log.served(2);
  assert.deepEqual(fromDisk(), [1, 2]);
  log.served(5);
  assert.deepEqual(fromDisk(), [1, 2, 3]);
});
