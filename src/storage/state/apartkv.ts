// Owns: a database that keeps the values of some keys apart, in files that are written once (valuefiles.ts). To those who use it, it is a
// database as any other. The idea is that of WiscKey (Lu et al., 2016): LevelDB writes a value three times on its way through write-ahead
// file and levels, and most of what it costs goes with the bytes.
// (A1) A value is durable before the batch is written that names it, so that a batch is still a whole (disk.ts, D1).
// (A2) Pages and batches keep apart: a file goes only when nobody has a place in it that was not read yet. What a write does before its
//      batch takes most of its time, changes nothing that a page reads, and keeps none waiting.
// (A3) A batch may let thousands of values go, each of which is looked up: that takes several turns of the loop.

import { assert } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { BEHIND_OWN, OWN, ValueFiles, placeIn } from "./valuefiles.ts";
import type { Disk, Kv, KvOp, KvOptions, KvRange, KvTables, ShrinkBounds, Soon } from "../disk.ts";
import type { Place, ValueRecord, ValueSizes } from "./valuefiles.ts";

/** More files than a node has room for on its disk. */
const FILES_MAX = 1_000_000;

export class ApartKv implements Kv {
  private readonly kv: Kv;
  private readonly prefix: string;
  private readonly values: ValueFiles;
  private readonly soon: Soon;
  private last: Promise<unknown> = Promise.resolve();
  private written: Promise<unknown> = Promise.resolve();
  private writing = false;
  private isPurgeDue = false;
  private shrinking: ShrinkBounds | undefined;

  private constructor(kv: Kv, prefix: string, values: ValueFiles, soon: Soon) {
    this.kv = kv;
    this.soon = soon;
    this.prefix = prefix;
    this.values = values;
  }

  /** Values of keys with this prefix are kept apart, but for small ones. The rest is as Disk.open() says. */
  static async open(
    disk: Disk, name: string, options: KvOptions, prefix: string, soon: Soon, sizes: ValueSizes = limits,
  ): Promise<ApartKv> {
    const kv = await disk.open(name, options);
    const rows = await kv.page({ gte: OWN, lt: BEHIND_OWN, limit: FILES_MAX });
    return new ApartKv(kv, prefix, new ValueFiles(disk.files, `${name}/values/`, rows, sizes), soon);
  }

  get(key: string, reverify?: boolean): Uint8Array | undefined {
    const row = this.kv.get(key, reverify);
    return row === undefined || !key.startsWith(this.prefix) ? row : this.values.read(key, row);
  }

  getMany(keys: readonly string[]): Promise<(Uint8Array | undefined)[]> {
    assert(!keys.some((key) => key.startsWith(this.prefix)), "values that are kept apart are read one by one");
    return this.kv.getMany(keys);
  }

  page(range: KvRange): Promise<[string, Uint8Array][]> {
    return this.locked(() => this.readPage(range));
  }

  private async readPage(range: KvRange): Promise<[string, Uint8Array][]> {
    // Reading verifies the blocks, and a scrub, which begins here, must reach them all.
    if (range.gt === "") await this.kv.page({ lt: BEHIND_OWN, limit: FILES_MAX });
    const rows = await this.kv.page(behindOwn(range));
    const places: (Place | undefined)[] = [];
    const { maxBytes = Number.POSITIVE_INFINITY } = range;
    for (let bytes = 0; places.length < rows.length && bytes < maxBytes; ) {
      const [key, row] = rows[places.length] as [string, Uint8Array];
      const place = key.startsWith(this.prefix) ? placeIn(key, row) : undefined;
      places.push(place);
      bytes += key.length + (place ?? row).length;
    }
    const values = await this.values.readAll(places);
    return values.map((value, i) => {
      const [key, row] = rows[i] as [string, Uint8Array];
      return [key, value ?? (key.startsWith(this.prefix) ? row.subarray(1) : row)];
    });
  }

  write(ops: readonly KvOp[], done: (error?: Error) => void): void {
    assert(!this.writing, "one write per database is in flight (D1)");
    this.writing = true;
    const over = (error?: Error): void => {
      this.writing = false;
      done(error);
    };
    this.written = this.prepare(ops).then((batch) => this.locked(() => this.store(batch, over))).catch(over);
  }

  /** Makes what is kept apart durable; the batch that is left to write (A1). */
  private async prepare(ops: readonly KvOp[]): Promise<KvOp[]> {
    const { values } = this;
    values.tidy();
    if (this.isPurgeDue) values.condemn();
    this.isPurgeDue = false;
    const { shrinking } = this;
    this.shrinking = undefined;
    const isNeeded = ({ key, place }: ValueRecord): boolean => isSame(place, this.placeOf(key));
    const moved = shrinking === undefined ? (await values.salvage()).filter(isNeeded) : await values.cutEnd(shrinking, isNeeded);
    const batch = await this.withPlaces(moved.length === 0 ? ops : [...moved.map(({ key, value }) => ({ put: key, value })), ...ops]);
    await values.append();
    batch.push(...values.ownRows());
    return batch;
  }

  /** `over` is called by the write itself, before the next page is read: whoever follows what is written hears of it first. */
  private store(batch: readonly KvOp[], over: (error?: Error) => void): Promise<void> {
    return new Promise((release) => {
      this.kv.write(batch, (error) => {
        release();
        if (error === undefined) this.values.settled();
        over(error);
      });
    });
  }

  /** The batch, with the row that names it in place of each value that is kept apart; made in some turns (A3). */
  private async withPlaces(ops: readonly KvOp[]): Promise<KvOp[]> {
    const batch: KvOp[] = [];
    /** Rows of this batch, by key: one that comes later takes their place. */
    const rows = new Map<string, Uint8Array | undefined>();
    const perTurn = Math.max(limits.apartRowsPerTurn, Math.ceil(ops.length / limits.batchTurnsMax));
    for (let i = 0, apart = 0; i < ops.length; i++) {
      const op = ops[i] as KvOp;
      const key = "put" in op ? op.put : op.del;
      if (!key.startsWith(this.prefix)) {
        batch.push(op);
        continue;
      }
      if (++apart % perTurn === 0) await new Promise<void>(this.soon);
      batch.push(this.withPlace(op, key, rows));
    }
    return batch;
  }

  private withPlace(op: KvOp, key: string, rows: Map<string, Uint8Array | undefined>): KvOp {
    const isNew = "put" in op && op.isNew === true;
    const row = rows.has(key) || isNew ? rows.get(key) : this.kv.get(key);
    if (row !== undefined) this.values.free(key, row);
    const value = "put" in op ? this.values.put(key, op.value) : undefined;
    rows.set(key, value);
    return value === undefined ? op : { put: key, value };
  }

  private placeOf(key: string): Place | undefined {
    const row = this.kv.get(key);
    return row && placeIn(key, row);
  }

  /** One task after the other (A2). */
  private locked<T>(task: () => Promise<T>): Promise<T> {
    const result = this.last.then(task, task);
    this.last = result;
    return result;
  }

  async writeOut(): Promise<void> {
    await this.written;
    return this.locked(() => this.kv.writeOut());
  }

  purgeValues(): () => boolean {
    this.isPurgeDue = true;
    return () => !this.isPurgeDue && !this.values.hasCondemned;
  }

  tidyValues(): void {
    this.values.tidy();
  }

  shrinkValues(bounds: ShrinkBounds): boolean {
    this.shrinking = this.values.emptiest(bounds) === undefined ? undefined : bounds;
    return this.shrinking !== undefined;
  }

  tables(): KvTables {
    return this.kv.tables?.() ?? { folder: "", tables: [] };
  }

  reclaim(from: string, to: string, bytes: number): Promise<void> {
    return this.kv.reclaim(from, to, bytes);
  }

  async close(): Promise<void> {
    await this.written;
    return this.locked(() => this.kv.close());
  }
}

/** The range without the rows that say what the files hold. */
function behindOwn(range: KvRange): KvRange {
  const { gt, gte, ...rest } = range;
  return (gt ?? gte ?? "") < BEHIND_OWN ? { ...rest, gte: BEHIND_OWN } : range;
}

function isSame(a: Place, b: Place | undefined): boolean {
  return a.file === b?.file && a.offset === b.offset;
}
