// Counts the runs that completed in the last hour, by namespace, type and queue. The state has these counts since version 5. Those of runs
// before the upgrade are read from the history, without their durations.

import { MINUTE_MS } from "../../../base/duration.ts";
import { PawlError } from "../../../base/errors.ts";
import { DEFAULT_QUEUE } from "../../../definition/spec.ts";
import { addTo } from "../../../jobs/durations.ts";
import { endings, type HistoryRow } from "../../../jobs/history.ts";
import type { State } from "../../../jobs/state.ts";
import { COUNTED_MINUTES, type Counter } from "../../../jobs/tables/completions.ts";
import { limits } from "../../../limits.ts";
import { findSpec } from "../namespaces/visibility.ts";
import type { Owners } from "../owners.ts";
import type { Read } from "../slices.ts";
import type { HistoryReader } from "../stores.ts";
import { placeKey } from "../../../jobs/places.ts";

const COMPLETED = endings.indexOf("completed");
const STEP_RECORDS = 64;
/** Records are in the order in which their results arrived, which can be a while after they ended. */
const LATE_MINUTES = 10;

/** By `placeKey`. */
type Counts = Map<string, Counter>;
/** The minutes in `left` haven't been added yet. */
type StoredSum = { readonly stored: readonly number[]; readonly minute: number; readonly left: number[]; readonly counts: Counts };

export class CompletedCounts {
  private readonly state: State;
  private readonly history: HistoryReader;
  private readonly owners: Owners;
  private storedSum: StoredSum | undefined;
  /** What was read from the history, by minute. It covers the records up to `readUpTo`. */
  private readonly earlier = new Map<number, Counts>();
  private readUpTo = 0;
  /** The records up to `upTo` are being read, newest first. */
  private reading: { readonly upTo: number; below: number | undefined; records: HistoryRow[] } | undefined;

  constructor(state: State, history: HistoryReader, owners: Owners) {
    this.state = state;
    this.history = history;
    this.owners = owners;
  }

  /** Reads the history for as long as `read` allows. */
  async catchUp(read: Read, nowMs: number): Promise<void> {
    try {
      while (this.isBehind && read.leftMs > 0 && (await read.run(() => this.step(nowMs)))) {
        const record = this.reading?.records.at(-1);
        if (record === undefined) continue;
        const jobId = await this.owners.at(record);
        if (record === this.reading?.records.at(-1)) this.count(record, jobId);
        read.leftMs -= limits.readSliceMs / 10;
      }
    } catch (error) {
      // This node is still fetching that part of the history.
      if (!(error instanceof PawlError) || error.code !== "history_incomplete") throw error;
    }
  }

  /** Does most of the work of the next `lastHour` in short steps. */
  async sumUp(read: Read, nowMs: () => number): Promise<void> {
    await read.runToEnd(() => this.addStored(nowMs()).left.length === 0);
  }

  /** A place can come several times. While `isBehind`, runs from before the upgrade are missing. */
  lastHour(nowMs: number): [key: string, counter: Counter][] {
    const { completions } = this.state;
    let sum = this.addStored(nowMs);
    while (sum.left.length > 0) sum = this.addStored(nowMs);
    for (const each of this.earlier.keys()) if (!isRecent(each, nowMs)) this.earlier.delete(each);
    const current = isRecent(completions.minute, nowMs) ? completions.countsIn(completions.minute) : [];
    return [sum.counts, current, ...this.earlier.values()].flatMap((counts) => [...counts]);
  }

  /** Adds one more minute. */
  private addStored(nowMs: number): StoredSum {
    const { completions } = this.state;
    const [{ stored }, minute] = [completions, Math.floor(nowMs / MINUTE_MS)];
    if (this.storedSum?.stored !== stored || this.storedSum.minute !== minute) {
      this.storedSum = { stored, minute, left: stored.filter((each) => isRecent(each, nowMs)), counts: new Map() };
    }
    const { left, counts } = this.storedSum;
    const next = left.at(-1);
    for (const [key, { count, durations }] of next === undefined ? [] : completions.countsIn(next)) {
      const sum = counterIn(counts, key);
      sum.count += count;
      for (const [bucket, runs] of durations) addTo(sum.durations, bucket, runs);
    }
    left.pop();
    return this.storedSum;
  }

  private get uncountedOrdinal(): number {
    return this.state.completions.uncountedOrdinal ?? this.state.lastOrdinal;
  }

  get isBehind(): boolean {
    return this.readUpTo < this.uncountedOrdinal;
  }

  /** Returns true when all is read, or when the next record's job must be looked for. */
  private step(nowMs: number): boolean {
    if (!this.isBehind) return true;
    const reading = (this.reading ??= { upTo: this.uncountedOrdinal, below: this.uncountedOrdinal + 1, records: [] });
    const record = reading.records.at(-1);
    if (record !== undefined) {
      const jobId = this.owners.known(record);
      if (jobId !== undefined) this.count(record, jobId);
      return jobId === undefined;
    }
    if (reading.below === undefined) {
      [this.readUpTo, this.reading] = [reading.upTo, undefined];
      return false;
    }
    const { rows, next } = this.history.scan({ beforeOrdinal: reading.below, limit: STEP_RECORDS });
    const fromMs = nowMs - COUNTED_MINUTES * MINUTE_MS;
    const unread = rows.filter(({ ordinal }) => ordinal > this.readUpTo);
    const isEnd =
      unread.length < rows.length || (rows.length > 0 && rows.every(({ endAtMs }) => endAtMs < fromMs - LATE_MINUTES * MINUTE_MS));
    reading.records = unread.filter(({ ending, endAtMs }) => ending === COMPLETED && endAtMs >= fromMs);
    reading.below = isEnd ? undefined : next;
    return false;
  }

  private count({ jobType, endAtMs }: HistoryRow, jobId: string): void {
    this.reading?.records.pop();
    const spec = findSpec(this.state, jobId);
    const key = placeKey({ namespace: spec?.namespace ?? "", jobType, queue: spec?.class.queue ?? DEFAULT_QUEUE });
    const minute = Math.floor(endAtMs / MINUTE_MS);
    const counts = this.earlier.get(minute) ?? new Map<string, Counter>();
    this.earlier.set(minute, counts);
    counterIn(counts, key).count++;
  }
}

function isRecent(minute: number, nowMs: number): boolean {
  return minute > Math.floor(nowMs / MINUTE_MS) - COUNTED_MINUTES;
}

function counterIn(counts: Counts, key: string): Counter {
  return counts.getOrInsertComputed(key, () => ({ count: 0, durations: new Map() }));
}
