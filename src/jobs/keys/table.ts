// What the state knows about concurrency keys (H36). A job's row has its key's id. The key itself takes memory only while it has running
// attempts, a rate to remember, or a turn in a fair queue that still matters. The leader says when to forget those (planner/keys.ts).

import { limits } from "../../limits.ts";
import { nextFreeAtMs, opensAtMs, type RateRules } from "../../definition/rate.ts";
import type { KeyRate, ShardClass } from "../tables/classes.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import type { Space } from "../tables/groups.ts";
import { KeyColumn, wordOf, type KeyId } from "./ids.ts";
import { PagedColumns } from "../tables/paged-columns.ts";
import { sparseColumn } from "../../base/sparse.ts";
import { NumberIndex } from "../tables/numberindex.ts";
import { NumberPool } from "../tables/numberpool.ts";

const PAGE_JOBS = 64;
const FREED_KEPT = 16_384;
/** Orders the starts of one millisecond. A power of two, so that adding it to a time is exact. */
const TURN_STEP_MS = 2 ** -10;

/** The turn of a start at `nowMs`: later than every earlier turn, and than every run that is due by then. */
export function turnAfter(lastTurnMs: number, nowMs: number): number {
  return Math.max(lastTurnMs, nowMs) + TURN_STEP_MS;
}

/** How many rates, and how many turns, a cluster with this job limit remembers. */
export function keyTimesMax(jobsMax: number): number {
  return jobsMax + limits.keyTimesSpare;
}

export class ConcurrencyKeys {
  /** Derived: how many attempts are running with each key that has any. */
  readonly running = new Map<KeyId, number>();
  /** By key and rate: when the next run would start if runs were evenly spaced. */
  readonly rates: KeyTimes;
  /** By key, fair queue and priority: the turn of the last start. */
  readonly turns: KeyTimes;
  lastTurnMs = 0;
  /** Numbers the jobs with keys as they are created or changed, to order those that are due together (H46). 0 before state version 6. */
  readonly arrivals: Float64Array;
  lastArrival = 0;
  /** From state version 6, "60/1m" and "1/1s" are one rate. */
  comparesRatesByValue = false;
  readonly rateRules: RateRules = { hasSlack: false };
  /** Derived: how many classes still include a key, as before state version 5 (apply/reclass.ts). */
  interned = 0;
  /** How often a key has had an attempt end in this process, and the latest such keys. Not state. */
  freedCount = 0;
  /** For each namespace, the last start whose key was also limited by another rate. For the health check; not state. */
  readonly mixedRates = new WeakMap<Space, { readonly jobType: string; readonly rate: string; readonly atMs: number }>();
  private readonly freed: KeyId[] = [];
  private readonly ofJob: KeyColumn;
  private readonly pages: PagedColumns;
  private readonly arrivalPages: PagedColumns;

  constructor(cold: ColdRows, jobRoom: number, jobRows: number) {
    this.ofJob = new KeyColumn(jobRows);
    this.pages = new PagedColumns(cold, coldKeys.jobKeys, PAGE_JOBS, this.ofJob.words);
    this.arrivals = sparseColumn<Float64Array>(Float64Array, jobRows);
    this.arrivalPages = new PagedColumns(cold, coldKeys.keyArrivals, PAGE_JOBS, [this.arrivals]);
    this.rates = new KeyTimes(cold, coldKeys.keyRates, keyTimesMax(jobRoom));
    this.turns = new KeyTimes(cold, coldKeys.keyTurns, keyTimesMax(jobRoom));
  }

  /** `shared` is the job's class. */
  of(job: number, shared: ShardClass): KeyId | undefined {
    return shared.hasKey ? (shared.key ?? this.ofJob.get(job)) : undefined;
  }

  /** The id stays in the row after the job has left, which saves a write. Only a class with `hasKey` makes it count. */
  assign(job: number, key: KeyId): void {
    if (this.ofJob.is(job, key)) return;
    this.ofJob.set(job, key);
    this.pages.touch(job);
  }

  /** The first row from `from` and before `to` that may have this key, or 0. Check it with `of`. */
  firstRowWith(key: KeyId, from: number, to: number): number {
    const at = this.ofJob.hashes.subarray(from, to).indexOf(wordOf(key, 0));
    return at < 0 ? 0 : from + at;
  }

  arrive(job: number): void {
    this.arrivals[job] = ++this.lastArrival;
    this.arrivalPages.touch(job);
  }

  runningWith(key: KeyId): number {
    return this.running.get(key) ?? 0;
  }

  count(key: KeyId, by: number): void {
    const running = this.runningWith(key) + by;
    if (running === 0) this.running.delete(key);
    else this.running.set(key, running);
    if (by < 0) this.noteFreed(key);
  }

  /** Tells the planner to look again at the runs that wait for this key. */
  noteFreed(key: KeyId): void {
    this.freed[this.freedCount++ % FREED_KEPT] = key;
  }

  /** The keys that were freed since `freedCount` was `from`, or undefined if they are too many to remember. */
  freedSince(from: number): KeyId[] | undefined {
    const length = this.freedCount - from;
    return length > FREED_KEPT ? undefined : Array.from({ length }, (_, at) => this.freed[(from + at) % FREED_KEPT] as KeyId);
  }

  /** When the class's rate next allows a start with this key, after `before` others at `nowMs`. */
  opensAtMs(key: KeyId, { rate }: ShardClass, before = 0, nowMs = 0): number {
    return rate === undefined ? 0 : opensAtMs(rate, this.rateRules, this.freeAtMs(key, rate), before, nowMs);
  }

  private scopeOf(rate: KeyRate): number {
    return this.comparesRatesByValue ? rate.valueScope : rate.scope;
  }

  /** The key's last start may be from before the upgrade. */
  private freeAtMs(key: KeyId, rate: KeyRate): number {
    return this.rates.get(key, this.scopeOf(rate)) || this.rates.get(key, rate.scope);
  }

  /** Whether a start would need a row in `rates`, and none is free. */
  lacksRateRoom(key: KeyId, { rate }: ShardClass, jobsMax: number): boolean {
    return rate !== undefined && this.rates.size >= keyTimesMax(jobsMax) && this.rates.get(key, this.scopeOf(rate)) === 0;
  }

  /** Jobs without a key take their turns together. */
  turnOf(key: KeyId | undefined, { queue, lane }: ShardClass): number {
    return this.turns.get(key ?? queue.id, queue.turnScope(lane));
  }

  started(job: number, shared: ShardClass, { clockMs, jobsMax }: { readonly clockMs: number; readonly jobsMax: number }): void {
    const { rate, queue, lane } = shared;
    if (rate === undefined && !queue.isFair) return;
    const [key, max] = [this.of(job, shared), keyTimesMax(jobsMax)];
    if (rate !== undefined && key !== undefined) {
      this.rates.set(key, this.scopeOf(rate), nextFreeAtMs(rate, this.rateRules, this.freeAtMs(key, rate), clockMs), max);
      if (this.rates.hasOther(key, [rate.scope, rate.valueScope], clockMs)) {
        this.mixedRates.set(shared.space, { jobType: shared.spec.jobType, rate: shared.spec.rate as string, atMs: clockMs });
      }
    }
    if (!queue.isFair) return;
    this.lastTurnMs = turnAfter(this.lastTurnMs, clockMs);
    this.turns.set(key ?? queue.id, queue.turnScope(lane), this.lastTurnMs, max);
  }

  /** Times from a clock that was wrong would hold runs back (H13). */
  setBack(): void {
    this.rates.clear();
    this.turns.clear();
    this.lastTurnMs = 0;
  }

  flush(): void {
    this.pages.flush();
    this.arrivalPages.flush();
    this.rates.pages.flush();
    this.turns.pages.flush();
  }

  /** As `State.held`. */
  get held(): readonly (readonly [string, (name: string, value: Uint8Array) => void])[] {
    return [
      [coldKeys.jobKeys, (name, value) => this.pages.restore(name, value)],
      [coldKeys.keyArrivals, (name, value) => this.arrivalPages.restore(name, value)],
      [coldKeys.keyRates, (name, value) => this.rates.restore(name, value)],
      [coldKeys.keyTurns, (name, value) => this.turns.restore(name, value)],
    ];
  }
}

// A replicated map from a concurrency key and a scope to a time. It can have millions of rows, so it keeps them in columns. A new row gets
// the lowest free number, which makes the numbers equal on every replica (H2).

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
