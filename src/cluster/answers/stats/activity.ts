// Counts the executions that started and ended in each minute of the last few days, based on the log entries that this process applied.
// (A1) This module stores only how much the event counters grew in each minute. The cost is constant, and the history is never read.
// (A2) Entries are assigned to minutes by the cluster clock. A restart resets the counts; `sinceMs` says when counting began.

import { DAY_MS, MINUTE_MS } from "../../../base/duration.ts";
import { eventCode } from "../../../jobs/tables/eventlog.ts";
import type { Space } from "../../../jobs/tables/groups.ts";
import type { ActivityCounts, ActivityView, Query } from "../../../jobs/views.ts";
import { limits } from "../../../limits.ts";
import type { System, Timer } from "../../../system.ts";
import type { Slices, Step } from "../slices.ts";
import { PawlError } from "../../../base/errors.ts";
import { endings, type HistoryRow } from "../../../jobs/history.ts";
import type { State } from "../../../jobs/state.ts";
import type { Owners } from "../owners.ts";
import { namespaceOf } from "../namespaces/visibility.ts";
import type { HistoryReader } from "../stores.ts";

// oxfmt-ignore
const activityKinds = ["started", "completed", "failed", "cancelled", "missed", "skipped", "unknown"] as const satisfies
  readonly (keyof ActivityCounts)[];

const MINUTES = 8 * 1_440;

const codes = activityKinds.map((kind) => eventCode[`execution.${kind}`]);

export class ActivityRing {
  private readonly counts: Float64Array;
  private readonly spaces: ReadonlyMap<string, Space>;
  private readonly bySpace: NamespaceActivity;
  private readonly system: System;
  private readonly clockMs: () => number;
  private timer: Timer | undefined;
  private readonly seen = new Float64Array(codes.length);
  /** A ring buffer indexed by minute. */
  private readonly kept = new Uint32Array(MINUTES * codes.length);
  private sinceMinute = 0;
  private minute = 0;

  /** `counts` holds the cumulative event counters, indexed by event code. */
  constructor(counts: Float64Array, system: System, clockMs: () => number, spaces: ReadonlyMap<string, Space> = new Map()) {
    this.counts = counts;
    this.spaces = spaces;
    this.bySpace = new NamespaceActivity(spaces, codes);
    this.system = system;
    this.clockMs = clockMs;
  }

  start(): void {
    this.note();
    this.timer = this.system.after(limits.activityStepMs, () => this.start(), "roughly");
  }

  stop(): void {
    this.timer?.cancel();
  }

  get beganMs(): number {
    return this.sinceMinute * MINUTE_MS;
  }

  /** Call before applying a minute's first entry, so that earlier counts go to the previous minute (A2). */
  turn(atMs: number): void {
    this.note(atMs);
  }

  private note(atMs = this.clockMs()): void {
    const minute = Math.floor(atMs / MINUTE_MS);
    if (this.minute === 0) this.sinceMinute = minute;
    else if (minute > this.minute) this.bySpace.end(this.minute, minute - MINUTES + 1);
    // If the clock moves backward, keep counting in the latest minute reached.
    for (let next = Math.max(this.minute + 1, minute - MINUTES + 1); next <= minute; next++) {
      if (next === this.minute + 1) this.take();
      this.minute = next;
      this.kept.fill(0, this.at(next), this.at(next) + codes.length);
    }
    if (this.minute !== 0) this.take();
  }

  private at(minute: number): number {
    return (minute % MINUTES) * codes.length;
  }

  private take(): void {
    if (this.minute === 0) return;
    const at = this.at(this.minute);
    codes.forEach((code, i) => {
      const count = this.counts[code] as number;
      this.kept[at + i] = (this.kept[at + i] as number) + count - (this.seen[i] as number);
      this.seen[i] = count;
    });
  }

  /** Sums the counts in [fromMs, toMs) into buckets of `stepMs` (whole minutes), omitting empty buckets. */
  between(fromMs: number, toMs: number, stepMs: number): ActivityView {
    const scan = this.look(fromMs, toMs, stepMs);
    while (!scan.step());
    return scan.view;
  }

  /** Like `between`, but computes one bucket per step, because filtering by namespace (`names`) is slower. */
  look(fromMs: number, toMs: number, stepMs: number, names?: readonly string[]): { readonly view: ActivityView; readonly step: Step } {
    this.note();
    const known = names === undefined ? this.sinceMinute : Math.max(this.sinceMinute, this.bySpace.since);
    const since = Math.max(known, this.minute - MINUTES + 1);
    const steps: (ActivityCounts & { atMs: number })[] = [];
    const sums = new Float64Array(codes.length);
    const add = names === undefined ? this.addAll : this.addOf(names);
    const end = Math.min(Math.ceil(toMs / MINUTE_MS), this.minute + 1);
    let atMs = fromMs;
    const step = (): boolean => {
      if (atMs >= toMs) return true;
      const last = Math.min(Math.floor((atMs + stepMs) / MINUTE_MS), end);
      sums.fill(0);
      for (let minute = Math.max(Math.floor(atMs / MINUTE_MS), since); minute < last; minute++) add(minute, sums);
      if (sums.some((sum) => sum > 0)) steps.push(countsOf(atMs, sums));
      return (atMs += stepMs) >= toMs;
    };
    return { view: { sinceMs: since * MINUTE_MS, steps }, step };
  }

  private readonly addAll = (minute: number, sums: Float64Array): void => {
    const at = this.at(minute);
    for (let i = 0; i < sums.length; i++) sums[i] = (sums[i] as number) + (this.kept[at + i] as number);
  };

  private addOf(names: readonly string[]): (minute: number, sums: Float64Array) => void {
    const spaces = names.flatMap((name) => this.spaces.get(name) ?? []);
    const numbers = new Set(spaces.map(({ number }) => number));
    return (minute, sums) => {
      if (minute === this.minute) this.bySpace.addPresent(spaces, sums);
      else this.bySpace.add(minute, numbers, sums);
    };
  }
}

/** `sums` is in `activityKinds` order. Unrolled for speed, since there can be thousands of buckets. */
function countsOf(atMs: number, sums: Float64Array | readonly number[]): ActivityCounts & { atMs: number } {
  const [started = 0, completed = 0, failed = 0, cancelled = 0, missed = 0, skipped = 0, unknown = 0] = sums;
  return { atMs, started, completed, failed, cancelled, missed, skipped, unknown };
}

// Counts how many executions start and end per minute in each active namespace, for callers who can only see some namespaces.
// (S2) Total storage is bounded, so the more namespaces are active, the shorter the history.

class NamespaceActivity {
  private readonly spaces: ReadonlyMap<string, Space>;
  private readonly codes: readonly number[];
  /** Each namespace's counters at the start of the current minute, indexed by namespace number. */
  private before = new Float64Array(0);
  /** For each minute, a flat array of rows: a namespace number followed by its counts. */
  private readonly kept = new Map<number, Uint32Array>();
  private rows = 0;
  /** The first minute with complete data. */
  since = 0;

  constructor(spaces: ReadonlyMap<string, Space>, codes: readonly number[]) {
    this.spaces = spaces;
    this.codes = codes;
  }

  private get width(): number {
    return this.codes.length + 1;
  }

  /** Records how much the counts grew during `minute`, and drops the minutes before `oldest`. */
  end(minute: number, oldest: number): void {
    this.grow();
    const { before, codes, width } = this;
    const rows = new Uint32Array(this.spaces.size * width);
    let length = 0;
    for (const { number, counts } of this.spaces.values()) {
      let total = 0;
      for (let i = 0; i < codes.length; i++) {
        const count = counts[codes[i] as number] as number;
        const added = count - (before[number * codes.length + i] as number);
        before[number * codes.length + i] = count;
        rows[length + 1 + i] = added;
        total += added;
      }
      rows[length] = number;
      if (total > 0) length += width;
    }
    if (length > 0) this.kept.set(minute, rows.slice(0, length));
    this.rows += length / width;
    this.forget(oldest);
  }

  /** Drops the oldest minutes to stay within the age and size limits (S2). */
  private forget(oldest: number): void {
    for (const [first, { length }] of this.kept) {
      if (first >= oldest && this.rows <= limits.spaceMinutesMax) return;
      this.kept.delete(first);
      this.rows -= length / this.width;
      this.since = first + 1;
    }
  }

  /** Makes room for every namespace's counters, plus one unused slot, since namespace numbers start at 1. */
  private grow(): void {
    const needed = (this.spaces.size + 1) * this.codes.length;
    if (needed <= this.before.length) return;
    const grown = new Float64Array(2 * needed);
    grown.set(this.before);
    this.before = grown;
  }

  add(minute: number, numbers: ReadonlySet<number>, sums: Float64Array): void {
    const rows = this.kept.get(minute);
    if (rows === undefined) return;
    for (let at = 0; at < rows.length; at += this.width) {
      if (!numbers.has(rows[at] as number)) continue;
      for (let i = 0; i < sums.length; i++) sums[i] = (sums[i] as number) + (rows[at + 1 + i] as number);
    }
  }

  addPresent(spaces: readonly Space[], sums: Float64Array): void {
    for (const { number, counts } of spaces) {
      this.codes.forEach((code, i) => {
        sums[i] = (sums[i] as number) + (counts[code] as number) - (this.before[number * this.codes.length + i] ?? 0);
      });
    }
  }
}

// Rebuilds the activity counts for the time before this node started. When a query needs them, the history is read backward, as far as the
// time and memory limits allow. Only the records that the node already had at startup are counted here. The ring buffer counts the later
// records.

const RETENTION_MS = 8 * DAY_MS;
/** Each row holds a minute, a namespace number and the counts. */
const WIDTH = 2 + activityKinds.length;
const STARTED = activityKinds.indexOf("started");
const kindOfEnding = endings.map((ending) => activityKinds.indexOf(ending));
/** Stands for an unknown namespace. Its counts are only shown to callers who can see all namespaces. */
const NO_SPACE = 0;
const STEP_RECORDS = 64;
const STEP_LOOKUPS = 4;
const STEP_ROWS = 1_024;
const CACHED_MAX = 2_048;
/** The time charged for one database lookup. It is an estimate, because the lookup runs on another thread. */
const SEARCH_MS = 0.1;

type Deps = {
  readonly state: State;
  readonly history: HistoryReader;
  readonly owners: Owners;
  readonly slices: Slices;
  readonly ring: Pick<ActivityRing, "beganMs">;
};
type ActivityQuery = Extract<Query, { kind: "activity" }>;

export class PastActivity {
  private readonly parts: Deps;
  /** Every run that ended at or after this time has been counted. */
  private sinceMs = 0;
  /** When the ring buffer started counting. */
  private readonly untilMs: number;
  /** History is read backwards, and the next read starts just before this ordinal. Undefined once reading has finished. */
  private below: number | undefined;
  private reading: Promise<void> | undefined;
  private spentMs = 0;
  private isStopped = false;
  private records: HistoryRow[] = [];
  private rows = new Uint32Array(0);
  private length = 0;
  /** The offset of the row for each minute and namespace. Clearing this map is safe, because duplicate rows are harmless. */
  private readonly places = new Map<number, number>();
  private readonly holders = new Map<number, { readonly space: number; readonly previous: number }>();

  /** Must be called before the node applies its first entry. */
  constructor(parts: Deps) {
    const { clockMs, lastOrdinal } = parts.state;
    this.parts = parts;
    this.untilMs = clockMs;
    if (lastOrdinal > 0) [this.sinceMs, this.below] = [clockMs, lastOrdinal + 1];
  }

  stop(): void {
    this.isStopped = true;
  }

  async addTo(view: ActivityView, { fromMs, toMs, stepMs, namespaces }: ActivityQuery): Promise<ActivityView> {
    const { state, slices, ring } = this.parts;
    // Once the ring buffer has dropped its oldest minutes, it no longer reaches back to startup. Adding the counts from before startup
    // would then leave a gap in the timeline.
    if (view.sinceMs > ring.beganMs) return view;
    if (fromMs < this.sinceMs) await this.readOn();
    const sinceMs = Math.max(Math.min(Math.ceil(this.sinceMs / MINUTE_MS) * MINUTE_MS, this.untilMs), state.clockMs - RETENTION_MS);
    if (this.length === 0 || fromMs > this.untilMs) return { ...view, sinceMs };
    const visible = namespaces && new Set(namespaces.flatMap((name) => state.groups.spaces.get(name)?.number ?? []));
    const sums = new Map(view.steps.map((step) => [step.atMs, activityKinds.map((kind) => step[kind])]));
    const { rows, length } = this;
    let at = 0;
    await slices.whole(() => {
      for (const end = Math.min(at + STEP_ROWS * WIDTH, length); at < end; at += WIDTH) {
        const atMs = (rows[at] as number) * MINUTE_MS;
        if (atMs < fromMs || atMs >= toMs || atMs + MINUTE_MS <= sinceMs || visible?.has(rows[at + 1] as number) === false) continue;
        const stepAtMs = atMs - ((atMs - fromMs) % stepMs);
        const sum = sums.get(stepAtMs) ?? activityKinds.map(() => 0);
        for (let i = 0; i < sum.length; i++) sum[i] = (sum[i] as number) + (rows[at + 2 + i] as number);
        sums.set(stepAtMs, sum);
      }
      return at >= length;
    });
    return { sinceMs, steps: [...sums].sort(([a], [b]) => a - b).map(([atMs, sum]) => countsOf(atMs, sum)) };
  }

  /** Reads more history. The caller that starts the reading waits only for the first portion. The rest is read in the background. */
  private async readOn(): Promise<void> {
    if (this.reading !== undefined || this.below === undefined) return;
    const first = this.readShare();
    const rest = async (): Promise<void> => {
      for (let hasMore = await first; hasMore && !this.isStopped;) hasMore = await this.readShare();
    };
    // If some history is missing or unreadable, leave it out of the counts. The next query will try to read it again.
    this.reading = rest()
      .catch(() => undefined)
      .finally(() => (this.reading = undefined));
    await first.catch((error: unknown) => {
      if (!(error instanceof PawlError)) throw error;
    });
  }

  /** Returns false when there is nothing left to read. */
  private async readShare(): Promise<boolean> {
    const { slices, owners } = this.parts;
    const read = slices.begin();
    while (read.leftMs > 0 && (await read.run(() => this.isStopped || this.step()))) {
      const record = this.records.at(-1);
      if (record === undefined || this.isStopped) break;
      this.count(record, this.spaceNamed(await owners.at(record)));
      read.leftMs -= SEARCH_MS;
    }
    this.spentMs += limits.readSpendMs - read.leftMs;
    if (this.spentMs >= limits.pastActivitySpendMs) this.end(this.sinceMs);
    return this.below !== undefined;
  }

  /** Returns true when finished, or when the next record's job needs a database lookup. */
  private step(): boolean {
    const { state, history } = this.parts;
    if (this.below === undefined) return true;
    if (this.records.length === 0) {
      if (this.below === 0) return this.end(state.historyFromDay * DAY_MS);
      const { rows, next = 0 } = history.scan({ beforeOrdinal: this.below, limit: STEP_RECORDS });
      [this.records, this.below] = [rows.toReversed(), next];
      return false;
    }
    for (let lookups = 0, record = this.records.at(-1); record && lookups < STEP_LOOKUPS; record = this.records.at(-1)) {
      const cached = this.holders.get(record.job);
      let space = cached?.previous === record.ordinal ? cached.space : this.onlySpace();
      if (space === undefined) {
        lookups++;
        const jobId = this.parts.owners.known(record);
        if (jobId === undefined) return true;
        space = this.spaceNamed(jobId);
      }
      this.count(record, space);
    }
    return false;
  }

  private onlySpace(): number | undefined {
    const {
      groups: { spaces },
      hasFirstJobs,
    } = this.parts.state;
    return spaces.size === 1 && !hasFirstJobs ? spaces.values().next().value?.number : undefined;
  }

  private spaceNamed(jobId: string): number {
    const { state } = this.parts;
    return state.groups.spaces.get(namespaceOf(state, jobId) ?? "")?.number ?? NO_SPACE;
  }

  /** Counts `record`, which must be the last item in `records`, and removes it from that list. */
  private count(record: HistoryRow, space: number): void {
    this.records.pop();
    this.sinceMs = Math.min(this.sinceMs, record.endAtMs + 1);
    if (record.endAtMs < this.untilMs - RETENTION_MS || this.length / WIDTH + 2 > limits.pastActivityRowsMax)
      return void this.end(this.sinceMs);
    if (this.holders.size >= CACHED_MAX) this.holders.clear();
    this.holders.set(record.job, { space, previous: record.previous });
    this.add(record.endAtMs, space, kindOfEnding[record.ending] as number, 1);
    if (record.startAtMs !== 0) this.add(record.startAtMs, space, STARTED, Math.max(1, record.attempts));
  }

  private add(atMs: number, space: number, kind: number, count: number): void {
    if (this.rows.length === 0) this.rows = new Uint32Array(limits.pastActivityRowsMax * WIDTH);
    const { rows, places } = this;
    const minute = Math.floor(atMs / MINUTE_MS);
    const key = minute * 2 ** 24 + space;
    let at = places.get(key);
    if (at === undefined) {
      if (places.size >= CACHED_MAX) places.clear();
      places.set(key, (at = this.length));
      rows.set([minute, space], at);
      this.length += WIDTH;
    }
    rows[at + 2 + kind] = (rows[at + 2 + kind] as number) + count;
  }

  private end(sinceMs: number): true {
    [this.sinceMs, this.below, this.records] = [sinceMs, undefined, []];
    this.places.clear();
    this.holders.clear();
    return true;
  }
}
