// A key filter against the set of keys that it stands for (H51).

import assert from "node:assert/strict";
import { test } from "node:test";
import { allAtOnce } from "../../src/base/parts.ts";
import { limits } from "../../src/limits.ts";
import type { Files } from "../../src/storage/disk.ts";
import { KeyFilter } from "../../src/storage/filter/key-filter.ts";
import type { FilterSizes } from "../../src/storage/filter/ranges.ts";
import { noHistory } from "../../src/storage/history/historymarks.ts";
import { compareUtf8 } from "../../src/storage/key-order.ts";
import { StateStore } from "../../src/storage/state.ts";
import { ColdRows } from "../../src/storage/state/coldrows.ts";
import { seeds } from "../support/seeds.ts";
import { atOnce, Crashable, finished, options, randomOf } from "./bench.ts";
import { momentAt, Tables } from "./tables.ts";

const TINY: FilterSizes = { filterShardKeys: 8, filterMaxBytes: 1e6, filterFileMinBytes: 6_000 };

/** A table with its filter and that filter's files. */
class Table {
  keys: string[] = [];
  files = new Map<string, Uint8Array>();
  checkpoint = 0;
  isDiskFailing = false;
  filter: KeyFilter;
  private readonly sizes: FilterSizes;
  private numbers = 0;

  constructor(sizes: FilterSizes) {
    this.sizes = sizes;
    this.filter = this.restart();
  }

  restart(): KeyFilter {
    const content = (name: string): Uint8Array => this.files.get(name) ?? new Uint8Array(0);
    const files: Partial<Files> = {
      append: (name, data) => {
        this.files.set(name, new Uint8Array(Buffer.concat([content(name), this.isDiskFailing ? data.subarray(0, 9) : data])));
        if (this.isDiskFailing) throw new Error("EIO");
      },
      read: (name, offset, length) => {
        if (this.isDiskFailing) throw new Error("EIO");
        return content(name).slice(offset, offset + length);
      },
      size: (name) => content(name).length,
      truncate: (name, length) => void this.files.set(name, content(name).slice(0, length)),
      list: () => [...this.files.keys()].toSorted(),
      remove: (name) => void this.files.delete(name),
    };
    this.filter = new KeyFilter("t/", files as Files, "filters/", this.sizes);
    allAtOnce(this.filter.load(String(this.checkpoint)));
    return this.filter;
  }

  /** Writes a checkpoint, and yields wherever something else can happen. */
  *write(added: readonly string[], removed: ReadonlySet<string> = new Set()): Generator<void, void> {
    for (const key of added) yield this.filter.add(key);
    for (const key of removed) this.filter.remove(key);
    yield this.filter.save(String(++this.numbers));
    this.keys = [...this.keys.filter((key) => !removed.has(key)), ...added].toSorted(compareUtf8);
    this.checkpoint = this.numbers;
    yield;
    this.filter.written();
  }

  step(duringRead?: () => void): Promise<boolean> {
    return this.filter.step(async ({ gte, lt, limit }) => {
      const first = this.keys.findIndex((key) => compareUtf8(key, gte) >= 0);
      const page = first < 0 ? [] : this.keys.slice(first, first + limit).filter((key) => compareUtf8(key, lt) < 0);
      duringRead?.();
      return page;
    });
  }

  async build(): Promise<void> {
    for (let steps = 0; await this.step(); steps++) assert.ok(steps < 10_000, "the building ends");
  }
}

function damage(table: Table, earlier: Table["files"], below: (count: number) => number): void {
  const [name, bytes] = [...table.files][below(table.files.size)] ?? [];
  if (name === undefined || bytes === undefined) return;
  const at = below(bytes.length);
  const kinds = [
    () => table.files.set(name, bytes.slice(0, at)),
    () => table.files.set(name, bytes.slice().fill(0, at, at + 2)),
    () => table.files.delete(name),
    () => (table.files = new Map(earlier)),
    () => (table.files = new Map([...earlier, ...table.files])),
  ];
  kinds[below(kinds.length)]?.();
}

async function play(seed: number): Promise<void> {
  const random = randomOf(seed);
  const below = (count: number): number => Math.floor(random() * count);
  const table = new Table({ ...TINY, filterMaxBytes: seed % 3 === 0 ? 100 : 1e6 });
  let count = 0;
  const newKey = (): string => `t/${["a", "b", "\uffee", "😀", "😁"][below(5)]}${below(2) * below(1_000)}-${count++}`;
  const begin = (): Generator => table.write(Array.from({ length: below(6) }, newKey), new Set(table.keys.filter(() => below(40) === 0)));
  let [writing, earlier] = [begin(), { ...table, files: new Map(table.files) }];
  const write = (): void => {
    for (let left = below(5); left > 0; left--) if (writing.next().done) writing = begin();
  };
  for (let turn = 0; turn < 400; turn++) {
    table.isDiskFailing = below(100) === 0;
    write();
    for (let left = below(4); left > 0; left--) await table.step(below(3) === 0 ? write : undefined);
    if (below(20) === 0) earlier = { ...table, files: new Map(table.files) };
    if (below(12) === 0) {
      if (below(3) === 0) damage(table, earlier.files, below);
      if (below(10) === 0) [table.keys, table.checkpoint] = [earlier.keys, earlier.checkpoint];
      table.restart();
      writing = begin();
    }
    assert.deepEqual(
      table.keys.filter((key) => !table.filter.mayHave(key)),
      [],
      `PAWL_SEED=${seed}, turn ${turn}`,
    );
  }
  await table.build();
}

test("H51: no stored key is denied, through crashes, damage, rollbacks and a full memory budget", async () => {
  for (const seed of seeds(30)) await play(seed);
});

for (const order of ["random", "ascending"]) {
  test(`with ${order} keys, the filter stays small and sharp while keys come and go, and a restart keeps it`, async () => {
    const random = randomOf(1);
    const table = new Table({ ...limits, filterShardKeys: 1_024, filterFileMinBytes: 0 });
    let count = 1e6;
    const newKey = (): string => `t/${order === "random" ? random() : ""}${count++}`;
    const days: string[][] = [];
    let mistakes = 0;
    await table.build();
    for (let day = 0; day < 60; day++) {
      const added = Array.from({ length: 500 }, newKey);
      mistakes += added.filter((key) => table.filter.mayHave(key)).length;
      days.push(added);
      allAtOnce(table.write(added, new Set(days[day - 20])));
      await table.build();
      const fileBytes = [...table.files.values()].reduce((sum, { length }) => sum + length, 0);
      if (day >= 20) assert.ok(table.filter.bytes < 3.5 * 10_000 && fileBytes < 15 * 10_000, `${table.filter.bytes}, ${fileBytes} bytes`);
      if (day % 7 === 0) assert.ok(table.restart().isComplete);
    }
    assert.ok(mistakes < 30, `${mistakes} of 30,000 new keys would be looked up`);
  });
}

test("H51b: what precedes a gap in the files isn't used", async () => {
  const sizes = { ...TINY, filterFileMinBytes: Infinity };
  const table = new Table(sizes);
  allAtOnce(table.write(Array.from({ length: 100 }, (_, at) => `t/${at}`)));
  await table.build();
  const [name, shorter] = [...table.files][0] as [string, Uint8Array];
  allAtOnce(table.write(["t/lost"]));
  sizes.filterFileMinBytes = 0;
  allAtOnce(table.write([]));
  table.files.set(name, shorter);
  assert.deepEqual([table.files.size, table.restart().mayHave("t/lost")], [2, true]);
});

test("a large filter survives a power cut, and a small one isn't synced", async () => {
  const survives = async (seed: number, filterFileMinBytes: number): Promise<boolean> => {
    const machine = new Crashable(seed);
    const open = async (): Promise<{ store: StateStore; filter: KeyFilter }> => {
      const kv = await machine.disk.open("state", options);
      const filter = new KeyFilter("t/", machine.disk.files, "filters/", { ...limits, filterFileMinBytes });
      return { filter, store: await StateStore.open(kv, [new Tables().jobs], atOnce, new ColdRows(kv, [filter])) };
    };
    const { store, filter } = await open();
    await filter.step((range) => store.cold.storedKeys(range));
    for (let index = 1; index <= seed; index++) {
      store.cold.put(`t/${index}`, Uint8Array.of(1));
      store.freeze(momentAt(index), noHistory);
      await machine.finish(finished((done) => store.commit(done)));
    }
    machine.crash();
    return (await open()).filter.isComplete;
  };
  const cuts = [1, 2, 3, 4, 5, 6, 7, 8];
  assert.ok((await Promise.all(cuts.map((seed) => survives(seed, 100)))).every(Boolean));
  assert.ok((await Promise.all(cuts.map((seed) => survives(seed, 1e6)))).includes(false));
});
