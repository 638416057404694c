// A replicated map from a concurrency key and a scope to a time. It can have millions of rows, so it keeps them in columns. A new row gets
// the lowest free number, which makes the numbers equal on every replica (H2).

import type { ColdRows } from "./cold.ts";
import { KeyColumn, wordOf, type KeyId } from "./key-ids.ts";
import { NumberIndex } from "./numberindex.ts";
import { NumberPool } from "./numberpool.ts";
import { PagedColumns } from "./paged-columns.ts";
import { sparseColumn } from "../../base/sparse.ts";

/** Rows change in no order, and each change rewrites its page. */
const PAGE_ROWS = 16;

export class KeyTimes {
  readonly pool: NumberPool;
  readonly pages: PagedColumns;
  readonly scope: Uint32Array;
  /** 0 in a free row. */
  readonly atMs: Float64Array;
  private readonly keys: KeyColumn;
  private readonly index: NumberIndex;

  constructor(cold: ColdRows, prefix: string, capacity: number) {
    this.pool = new NumberPool(capacity);
    this.keys = new KeyColumn(capacity + 1);
    this.scope = sparseColumn<Uint32Array>(Uint32Array, capacity + 1);
    this.atMs = sparseColumn<Float64Array>(Float64Array, capacity + 1);
    this.index = new NumberIndex(this.keys.hashes);
    this.pages = new PagedColumns(cold, prefix, PAGE_ROWS, [...this.keys.words, this.scope, this.atMs]);
  }

  get size(): number {
    return this.pool.count;
  }

  /** Returns 0 if there is no such row. */
  get(key: KeyId, scope: number): number {
    return this.atMs[this.find(key, scope)] as number;
  }

  /** Whether the key has a time after `afterMs` in any but these scopes. */
  hasOther(key: KeyId, scopes: readonly number[], afterMs: number): boolean {
    const isOther = (row: number): boolean => !scopes.includes(this.scope[row] as number) && (this.atMs[row] as number) > afterMs;
    return this.index.find(wordOf(key, 0), (row) => isOther(row) && this.keys.is(row, key)) !== 0;
  }

  /** Adds a row only while the table has fewer than `max`. */
  set(key: KeyId, scope: number, atMs: number, max: number): void {
    let row = this.find(key, scope);
    if (row === 0) {
      if (this.size >= max) return;
      row = this.pool.take();
      this.keys.set(row, key);
      this.scope[row] = scope;
      this.index.add(row);
    }
    this.atMs[row] = atMs;
    this.pages.touch(row);
  }

  /** Removes the row if its time is `untilMs` or earlier. */
  forget(row: number, untilMs: number): void {
    if (!this.pool.has(row) || (this.atMs[row] as number) > untilMs) return;
    this.index.remove(row);
    this.pool.free(row);
    this.keys.clear(row);
    this.scope[row] = this.atMs[row] = 0;
    this.pages.touch(row);
  }

  clear(): void {
    for (let row = this.pool.nextUsed(0); row !== 0; row = this.pool.nextUsed(row)) this.forget(row, Number.POSITIVE_INFINITY);
  }

  restore(name: string, bytes: Uint8Array): void {
    this.pages.restore(name, bytes, (row) => {
      if (this.atMs[row] === 0) return;
      this.pool.add(row);
      this.index.add(row);
    });
  }

  private find(key: KeyId, scope: number): number {
    return this.size === 0 ? 0 : this.index.find(wordOf(key, 0), (row) => this.scope[row] === scope && this.keys.is(row, key));
  }
}
