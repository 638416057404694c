// Records late runs when they expire, wherever they wait (H62). Its items aren't tracked as in flight: a duplicate is ignored as stale, and
// a lost one is written again.

import { RowHeap, type HeapColumns } from "../../base/row-heap.ts";
import { sparseColumn } from "../../base/sparse.ts";
import { dueExpiresAtMs, runExpiresAtMs } from "../../jobs/schedules/expiry.ts";
import type { State } from "../../jobs/state.ts";
import { limits } from "../../limits.ts";
import { planLimits } from "../../limits/planning.ts";

export class LateRuns {
  private readonly state: State;
  private readonly isDue: (item: number) => boolean;
  /** An item's `order` is when to look at it, or 0 if it isn't in the heap. */
  private readonly columns: HeapColumns;
  private readonly heap: RowHeap;

  constructor(state: State, isDue: (item: number) => boolean) {
    const { items } = state.memory;
    this.state = state;
    this.isDue = isDue;
    this.columns = { order: sparseColumn<Float64Array>(Float64Array, items), heapIndex: sparseColumn<Uint32Array>(Uint32Array, items) };
    this.heap = new RowHeap(this.columns);
  }

  /** Call this for every job and run that becomes due. */
  watch(item: number): void {
    const atMs = this.expiresAtMs(item);
    if (atMs !== Number.POSITIVE_INFINITY) this.lookAfter(item, atMs);
  }

  /** Calls `expire` for each item that has expired, until there are enough. Returns how many there were. */
  plan(nowMs: number, expire: (item: number) => void, isEnough: (count: number) => boolean): number {
    const { heap, columns } = this;
    let count = 0;
    for (let scans = 0; this.nextAtMs <= nowMs && scans < planLimits.scans && !isEnough(count); scans++) {
      const item = heap.first;
      heap.remove(item);
      columns.order[item] = 0;
      if (!this.isDue(item)) continue;
      if (this.expiresAtMs(item) >= nowMs) {
        this.watch(item);
        continue;
      }
      expire(item);
      this.lookAfter(item, nowMs + limits.expiryRepeatMs);
      count++;
    }
    return count;
  }

  /** When the next item may have expired. */
  get nextAtMs(): number {
    return this.heap.size === 0 ? Number.POSITIVE_INFINITY : (this.columns.order[this.heap.first] as number) + 1;
  }

  private lookAfter(item: number, atMs: number): void {
    const isNew = this.columns.order[item] === 0;
    this.columns.order[item] = atMs;
    if (isNew) this.heap.add(item);
    else this.heap.move(item);
  }

  private expiresAtMs(item: number): number {
    const { state } = this;
    const slot = state.liveOfItem(item);
    if (slot === 0) return dueExpiresAtMs(state, item);
    return state.live.awaitsAttempt(slot) ? runExpiresAtMs(state, slot) : Number.POSITIVE_INFINITY;
  }
}
