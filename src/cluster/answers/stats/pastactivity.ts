// Rebuilds the activity counts for the time before this node started. When a query needs them, the history is read backward, as far as the
// time and memory limits allow. Only the records that the node already had at startup are counted here. activity.ts counts the later
// records.

import { DAY_MS, MINUTE_MS } from "../../../base/duration.ts";
import { PawlError } from "../../../base/errors.ts";
import { endings, type HistoryRow } from "../../../jobs/history.ts";
import type { State } from "../../../jobs/state.ts";
import type { ActivityView, Query } from "../../../jobs/views.ts";
import { limits } from "../../../limits.ts";
import { activityKinds, countsOf, type ActivityRing } from "./activity.ts";
import type { Owners } from "../owners.ts";
import { namespaceOf } from "../namespaces/visibility.ts";
import type { Slices } from "../slices.ts";
import type { HistoryReader } from "../stores.ts";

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
  /** When the ring buffer in activity.ts started counting. */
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
