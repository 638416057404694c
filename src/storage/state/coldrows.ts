// Owns: cold rows: what is stored but not needed to fire a job, by text keys. What changed since the last finished checkpoint is in
// memory here; state.ts writes it. Which rows there are is the business of src/jobs.
// (X1) Reads go through the active set, then the frozen one, then what was read or stored lately and was not changed since, then the
//      database; deletions are kept in the sets (H10b, c).
// (X2) The frozen set is dropped only when its checkpoint is durable, so a row is never in neither place.
// (X3) Stored values are sealed over key and value; every read checks it.
// (X4) Each checkpoint tells the sum over the seals of all rows that are stored with it, so that one that is lost or stale is found by
//      reading them all (scrub.ts). It is kept up to date by the seal of what a change replaces: it is known if that was read lately,
//      else it is read just before the change is written.
// (X5) A row that was added, by whoever knows that there is none, replaces nothing: a look for it costs as much as the rest of its way.
//      One that goes again before a checkpoint leaves no trace. A row of the frozen set is stored before the active one is frozen.
//      To add is one push onto a list (addedrows.ts): each job that ends does it twice.
// (X6) Rows that were added are given back when they are stored (release), unless they were read: a reader may still have them.

import { isReleasable, release } from "../../base/bytes.ts";
import { assert } from "../../base/errors.ts";
import { Kept } from "../../base/kept.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { HashSum } from "../../jobs/tables/hashsum.ts";
import { limits } from "../../limits.ts";
import { spaceLimits } from "../../limits/space.ts";
import { AddedRows } from "./addedrows.ts";
import { DeadRanges } from "./deadranges.ts";
import { compareUtf8 } from "../key-order.ts";
import { quarantined, sealIn, sealed, unsealed } from "../quarantine.ts";
import type { Kv, KvOp, KvRange } from "../disk.ts";
import type { KeyFilter } from "../filter/key-filter.ts";

export type ColdRange = Omit<KvRange, "reverse">;

/** What is said of a row that is removed. */
const REMOVED = null;
type Change = Uint8Array | typeof REMOVED;

type StoredRow = { readonly row: Uint8Array; readonly seal: number };

/** A key is in at most one of `added` and `changed`. */
class Changes {
  /** Rows of keys that the database has none for (X5). */
  readonly added = new AddedRows();
  readonly changed = new Map<string, Change>();
  /** Seals of the stored rows that these changes replace, as far as they are known (X4). */
  readonly replaces = new Map<string, number>();
  /** How much of this set has asked for room in the cache. */
  wantedBytes = 0;

  /** Stored rows that these changes remove. */
  readonly dead = new DeadRanges();
  readonly oldCopies = new DeadRanges(0);

  /** The files of values count their own. */
  noteOldCopy(key: string, { length }: Uint8Array): void {
    if (length < spaceLimits.oldCopyMinBytes || (length >= limits.valueApartBytes && key.startsWith(coldKeys.definitionBlocks))) return;
    this.oldCopies.add(PREFIX + key, length);
  }

  of(key: string): Change | undefined {
    return this.added.get(key) ?? this.changed.get(key);
  }
}

const PREFIX = "x/";
/** Keys of values that are large, many and written once: definitions of jobs that came in lists. */
export const APART = PREFIX + coldKeys.definitionBlocks;
/** Sorts behind every key with the prefix. */
const END = "x0";
const STORE = "state";
const WELL_FORMED = "a key must have a UTF-8 form";
/** So many keys more than are asked for are gathered before those behind are left out. */
const CUT_EVERY = 1_024;
/** What a cached row takes in objects, however small it is. */
const RECENT_ROW_BYTES = 384;

export class ColdRows {
  private readonly kv: Kv;
  private active = new Changes();
  private frozen = new Changes();
  private readonly lent = new WeakSet<ArrayBufferLike>();
  /** Read or stored lately, and not changed since: a one-shot's definition is read when it starts and when it ends. */
  private readonly recent = new Kept<string, StoredRow>(limits.recentRowsMaxBytes, ({ row }) => weightOf(row));
  /** A new job's id is looked up twice in a row, and LevelDB answers misses by compacting. */
  private lastMiss: string | undefined;
  /** Bytes of keys and values put since the last freeze; at least 1 for each change. */
  changedBytes = 0;
  /** The part of those that a checkpoint won't write, because the rows came and went (X5). */
  private passedBytes = 0;
  /** Of the rows of the newest durable checkpoint, and of the one that is being written (X4). */
  sum = new HashSum();
  nextSum = new HashSum();
  /** Seals of the stored values that the newest checkpoint replaced or deleted, by their keys. */
  readonly replaced = new Map<string, number>();

  /** What was removed by the checkpoints that are durable. */
  readonly dead = new DeadRanges();
  /** The large rows that they removed or replaced, by kind, for a disk that is low. */
  readonly oldCopies = new DeadRanges(0);
  private frozenBytes = 0;

  readonly filters: readonly KeyFilter[];
  private prefetched: Promise<void> = Promise.resolve();

  constructor(kv: Kv, filters: readonly KeyFilter[] = []) {
    this.filters = filters;
    this.kv = kv;
  }

  /** The row, or undefined. Throws PawlError("quarantined") when the stored value is damaged. */
  get(key: string, often?: "once"): Uint8Array | undefined {
    const change = this.changeOf(key);
    if (change === REMOVED) return undefined;
    if (change !== undefined) return this.lend(change);
    const recent = this.recent.get(key);
    if (recent !== undefined) return recent.row;
    if (key === this.lastMiss) return undefined;
    const value = this.lookUp(key);
    if (value === undefined) return void (this.lastMiss = key);
    const row = unsealed(STORE, PREFIX + key, value);
    if (often !== "once") this.recent.add(key, { row, seal: sealIn(value) });
    return row;
  }

  private lookUp(key: string): Uint8Array | undefined {
    const filter = this.filterOf(key);
    // These rows keep ids and idempotency keys taken (H60).
    return filter?.mayHave(key) === false ? undefined : this.kv.get(PREFIX + key, filter !== undefined);
  }

  private filterOf(key: string): KeyFilter | undefined {
    for (const filter of this.filters) if (key.startsWith(filter.prefix)) return filter;
    return undefined;
  }

  /** The keys that the database has, whatever has changed since. */
  async storedKeys(range: ColdRange): Promise<string[]> {
    const rows = await this.kv.page({ ...stored(range), limit: range.limit, maxBytes: limits.agingPageBytes });
    for (const [key, value] of rows) unsealed(STORE, key, value);
    return rows.map(([key]) => keyOf(key));
  }

  /** Brings these rows into the cache, as far as they fit. Unlike `get`, that neither blocks the loop nor makes LevelDB compact. */
  prefetch(keys: readonly string[]): Promise<void> {
    const read = async (): Promise<void> => {
      for (let at = 0, bytes = 0; at < keys.length && bytes < limits.recentRowsMaxBytes / 4; at += limits.prefetchRowsAtOnce) {
        const some = keys.slice(at, at + limits.prefetchRowsAtOnce);
        // A checkpoint can spoil one attempt.
        if (!(await this.cache(some))) await this.cache(some);
        for (const key of some) bytes += this.recent.get(key)?.row.length ?? 0;
      }
    };
    return (this.prefetched = this.prefetched.then(read, read));
  }

  /** Returns false if a checkpoint ended meanwhile, since the values may then be stale (X1). */
  private async cache(keys: readonly string[]): Promise<boolean> {
    const { sum } = this;
    const lacking = keys.filter((key) => this.recent.get(key) === undefined && this.changeOf(key) === undefined);
    const values = lacking.length === 0 ? [] : await this.kv.getMany(lacking.map((key) => PREFIX + key));
    if (sum !== this.sum) return false;
    for (const [at, key] of lacking.entries()) {
      const value = values[at];
      if (value === undefined || this.changeOf(key) !== undefined) continue;
      this.recent.add(key, { row: unsealed(STORE, PREFIX + key, value), seal: sealIn(value) });
    }
    return true;
  }

  /** (X6) */
  private lend(row: Uint8Array): Uint8Array {
    if (isReleasable(row)) this.lent.add(row.buffer);
    return row;
  }

  /** What the sets say of a row, the newer one first. */
  private changeOf(key: string): Change | undefined {
    const { active, frozen } = this;
    const change = active.of(key);
    return change === undefined ? frozen.of(key) : change;
  }

  /** Takes `value` over, with its memory: nobody else may change it or look at it from now on (X6). */
  put(key: string, value: Uint8Array): void {
    if (!this.active.added.replace(key, value)) this.changed(key, value);
    this.changedBytes += key.length + value.length + 1;
  }

  /** (X5) */
  add(key: string, value: Uint8Array): void {
    if (this.active.changed.has(key)) return this.put(key, value);
    assert(key.isWellFormed(), WELL_FORMED);
    this.active.added.add(key, value);
    this.changedBytes += key.length + value.length + 1;
  }

  del(key: string): void {
    this.changedBytes += key.length + 1;
    const added = this.active.added.get(key);
    if (added !== undefined && this.active.added.delete(key)) return void (this.passedBytes += added.length + 2 * (key.length + 1));
    this.active.dead.add(PREFIX + key, this.recent.get(key)?.row.length ?? 0);
    this.changed(key, REMOVED);
    this.changedBytes += key.length + 1;
  }

  private changed(key: string, change: Change): void {
    assert(key.isWellFormed(), WELL_FORMED);
    const stored = this.recent.get(key);
    if (stored !== undefined) {
      this.recent.forget(key);
      this.active.replaces.set(key, stored.seal);
      this.active.noteOldCopy(key, stored.row);
    }
    this.active.changed.set(key, change);
  }

  /** Up to `limit` rows, or about `maxBytes`, in order of their UTF-8 bytes. Each is as it is at some moment between call and answer. */
  async page(range: ColdRange): Promise<[string, Uint8Array][]> {
    const out: [string, Uint8Array][] = [];
    let from: ColdRange = range;
    const { maxBytes = Number.POSITIVE_INFINITY } = range;
    while (out.length < range.limit && out.reduce((bytes, [, row]) => bytes + row.length, 0) < maxBytes) {
      const asked = range.limit - out.length;
      const rows = await this.kv.page({ ...stored(from), limit: asked, maxBytes: range.maxBytes });
      const isEnd = rows.length < asked && rows.reduce((bytes, [key, value]) => bytes + key.length + value.length, 0) < maxBytes;
      const last = isEnd ? undefined : (rows.at(-1) as [string, Uint8Array])[0].slice(PREFIX.length);
      // From here to the end of the turn the sets cannot change, so rows and sets fit together (X2).
      out.push(...this.merged(rows, from, last, asked));
      if (last === undefined) break;
      from = { ...range, gte: undefined, gt: last };
    }
    return out.slice(0, range.limit);
  }

  /** Rows put or removed since the last freeze. */
  changedRows(): number {
    return this.active.added.size + this.active.changed.size;
  }

  /** What the changes since the last freeze will cost a checkpoint. */
  get pendingBytes(): number {
    return this.changedBytes - this.passedBytes + this.changedRows() * limits.storageRowCostBytes;
  }

  /** `changedBytes` since these rows were opened. */
  get totalBytes(): number {
    return this.frozenBytes + this.changedBytes;
  }

  /** The active set becomes the frozen one. */
  freeze(): void {
    assert(this.frozen.added.size + this.frozen.changed.size === 0, "one checkpoint at a time");
    this.frozen = this.active;
    this.active = new Changes();
    this.frozenBytes += this.changedBytes;
    this.changedBytes = this.passedBytes = 0;
    this.nextSum = this.sum.copy();
    this.replaced.clear();
  }

  /** What the checkpoint must write, one by one; each value is sealed when it is asked for. To be read to its end, once. */
  *frozenOps(): Generator<KvOp> {
    const { added, changed } = this.frozen;
    for (const [key, value] of added) yield this.sealedPut(key, value, true);
    for (const [key, value] of changed) {
      const storedKey = PREFIX + key;
      const old = this.sealReplaced(key);
      if (old !== undefined) {
        this.replaced.set(storedKey, old);
        this.nextSum.remove(old);
        if (value === REMOVED) this.filterOf(key)?.remove(key);
      }
      yield value === REMOVED ? { del: storedKey } : this.sealedPut(key, value, old === undefined);
    }
  }

  private sealedPut(key: string, row: Uint8Array, isNew: boolean): KvOp {
    if (isNew) this.filterOf(key)?.add(key);
    const storedKey = PREFIX + key;
    const value = sealed(storedKey, row);
    this.nextSum.add(sealIn(value));
    this.keepIfWantedSoon(key, row, sealIn(value));
    return { put: storedKey, value, isNew };
  }

  /** A job that is under way during a checkpoint soon reads or changes these rows. Each is copied, as the row may be released. */
  private keepIfWantedSoon(key: string, row: Uint8Array, seal: number): void {
    if (!key.startsWith(coldKeys.definitions) && !key.startsWith(coldKeys.notes) && !key.startsWith(coldKeys.failedNodes)) return;
    this.frozen.wantedBytes += weightOf(row);
    if (this.frozen.wantedBytes > limits.recentRowsMaxBytes / 2 || this.active.of(key) !== undefined) return;
    this.recent.add(key, { row: new Uint8Array(row), seal });
  }

  /** Of the stored row that the frozen set replaces; undefined when there is none. */
  private sealReplaced(key: string): number | undefined {
    const known = this.frozen.replaces.get(key);
    if (known !== undefined) return known;
    const old = this.lookUp(key);
    if (old !== undefined) this.frozen.noteOldCopy(key, old);
    return old && sealIn(old);
  }

  /** The checkpoint that holds the frozen set is durable. */
  thaw(): void {
    for (const row of this.frozen.added.rows()) if (isReleasable(row) && !this.lent.has(row.buffer)) release(row);
    this.dead.take(this.frozen.dead);
    this.oldCopies.take(this.frozen.oldCopies);
    this.frozen = new Changes();
    this.lastMiss = undefined;
    this.sum = this.nextSum;
    for (const filter of this.filters) filter.written();
  }

  /** Stored rows with the sets laid over them, up to and including `last`. Of more than `limit` rows some behind the first ones lack. */
  private merged(
    rows: readonly [string, Uint8Array][], range: ColdRange, last: string | undefined, limit: number,
  ): [string, Uint8Array][] {
    const found = new Map<string, Uint8Array>();
    for (const [storedKey, value] of rows) {
      const key = keyOf(storedKey);
      const whole = unsealed(STORE, storedKey, value);
      if (this.changeOf(key) === undefined) found.set(key, whole);
    }
    for (const key of this.firstPut(range, last, limit)) found.set(key, (this.changeOf(key) as Uint8Array).slice());
    return [...found].sort(([a], [b]) => compareUtf8(a, b));
  }

  /**
   * The first keys of a range up to `last` that the sets put. They may hold a hundred thousand in the range: what lies behind the first
   * ones is left out as they are gone through, since to sort them all took 50 ms and more of one turn.
   */
  private firstPut(range: ColdRange, last: string | undefined, limit: number): string[] {
    let first: string[] = [];
    let bound = last;
    const prefix = sharedPrefix(range);
    const cut = (): void => {
      first = first.sort(compareUtf8).slice(0, limit);
      if (first.length === limit) bound = first[limit - 1];
    };
    const { active, frozen } = this;
    for (const changes of [frozen.added, frozen.changed, active.added, active.changed]) {
      const isFrozen = changes === frozen.added || changes === frozen.changed;
      for (const [key, value] of changes) {
        if (value === REMOVED || !key.startsWith(prefix)) continue;
        if (!within(key, range) || (bound !== undefined && compareUtf8(key, bound) > 0)) continue;
        if (isFrozen && active.of(key) !== undefined) continue;
        first.push(key);
        if (first.length >= limit + CUT_EVERY) cut();
      }
    }
    cut();
    return first;
  }
}

function weightOf(row: Uint8Array): number {
  return Math.max(row.length, RECENT_ROW_BYTES);
}

function keyOf(storedKey: string): string {
  if (!storedKey.startsWith(PREFIX)) throw quarantined(STORE, `unknown key ${JSON.stringify(storedKey)}`);
  return storedKey.slice(PREFIX.length);
}

function stored({ gt, gte, lt }: ColdRange): Omit<KvRange, "limit"> {
  const lower = gt !== undefined ? { gt: PREFIX + gt } : { gte: PREFIX + (gte ?? "") };
  return { ...lower, lt: lt === undefined ? END : PREFIX + lt };
}

function within(key: string, { gt, gte, lt }: ColdRange): boolean {
  if (gt !== undefined ? compareUtf8(key, gt) <= 0 : gte !== undefined && compareUtf8(key, gte) < 0) return false;
  return lt === undefined || compareUtf8(key, lt) < 0;
}

/** What every key of the range begins with. */
function sharedPrefix({ gt, gte, lt = "" }: ColdRange): string {
  const lower = gt ?? gte ?? "";
  let length = 0;
  while (length < lower.length && lower[length] === lt[length]) length++;
  return lower.slice(0, length);
}
