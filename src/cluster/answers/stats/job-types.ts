// Lists each job type with its counts and workers.

import { utf8Text } from "../../../base/bytes.ts";
import { executionId } from "../../../base/token.ts";
import { BUILT_IN_TYPES } from "../../../definition/job-types.ts";
import { SYSTEM_NAMESPACE } from "../../../definition/backup-job.ts";
import { acceptsJob, hasWithdrawn } from "../../../jobs/apply/admission.ts";
import { addTo, percentilesOf, type Durations } from "../../../jobs/durations.ts";
import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { isAt, placeKey, placeOfKey, type CountPlace, type PlaceFilter } from "../../../jobs/places.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import type { NodeRow } from "../../../jobs/tables/nodes.ts";
import type { JobTypeView, TypeCounts, TypeDurations } from "../../../jobs/views/job-types.ts";
import { limits } from "../../../limits.ts";
import { ascending } from "../search/shortlist.ts";
import type { Caller, Read, Slices } from "../slices.ts";
import type { DeadLetterCounts } from "./dead-letter-counts.ts";
import type { PlaceTally, Ranking, TableCounts } from "./table-counts.ts";
import { MINUTE_MS } from "../../../base/duration.ts";
import { PawlError } from "../../../base/errors.ts";
import { DEFAULT_QUEUE } from "../../../definition/spec.ts";
import { endings, type HistoryRow } from "../../../jobs/history.ts";
import { COUNTED_MINUTES, type Counter } from "../../../jobs/tables/completions.ts";
import { findSpec } from "../namespaces/visibility.ts";
import type { Owners } from "../owners.ts";
import type { HistoryReader } from "../stores.ts";

const WORKERS_NAMED = 3;

export type KeptCounts = { readonly tables: TableCounts; readonly letters: DeadLetterCounts; readonly completed: CompletedCounts };

/** `runsIn` has the namespaces in which the caller may read runs, and so their errors. By default, that is all of them. */
type TypeFilter = PlaceFilter & { readonly runsIn?: ReadonlySet<string> | undefined };

type Usage = {
  readonly spaces: Set<string>;
  readonly tallies: PlaceTally[];
  readonly durations: Durations[];
  failed: number;
  completed: number;
};

export class JobTypeCounts {
  private readonly state: State;
  private readonly slices: Slices;
  private readonly kept: KeptCounts;

  constructor(state: State, kept: KeptCounts, slices: Slices) {
    this.state = state;
    this.slices = slices;
    this.kept = kept;
  }

  /** The types of all unfinished jobs, and those that nodes offer. */
  names(): string[] {
    const { groups, nodes } = this.state;
    const used = [...groups.spaces.values()].flatMap(({ types }) => [...types.keys()]);
    return [...new Set([...used, ...nodes.rows.flatMap(({ offer }) => offer?.types ?? [])])];
  }

  /** The queues of dead letters, and of runs that completed in the last hour. Somebody may want to limit one before they run more. */
  async queuesOfFinished(namespaces: readonly string[] | undefined): Promise<string[]> {
    const { tables, letters, completed } = this.kept;
    const read = this.slices.begin(Number.POSITIVE_INFINITY);
    await letters.catchUp(read);
    await completed.sumUp(read, () => tables.nowMs());
    const places = [...letters.places().map(({ place }) => place), ...completed.lastHour(tables.nowMs()).map(([key]) => placeOfKey(key))];
    return places.filter((place) => isAt(place, { namespaces })).map(({ queue }) => queue);
  }

  /** Sorted by name. */
  async list(filter: TypeFilter, caller?: Caller): Promise<JobTypeView[]> {
    if (filter.namespaces?.length === 0) return [];
    const { tables, letters, completed } = this.kept;
    const read = this.slices.begin(Number.POSITIVE_INFINITY, caller);
    await letters.catchUp(read);
    await completed.catchUp(this.slices.begin(limits.surveySpendMs, caller), tables.nowMs());
    await completed.sumUp(read, () => tables.nowMs());
    await tables.catchUp(read);
    const counted = this.countAll(filter);
    const nodes = this.state.nodes.rows.filter(({ session, halt }) => session !== 0 && halt === undefined);
    const offered = filter.queue === undefined ? nodes.flatMap(({ offer }) => offer?.types ?? []) : [];
    const names = [...new Set([...counted.keys(), ...offered])].filter((name) => name === (filter.jobType ?? name));
    const left = names.sort().values();
    const views: JobTypeView[] = [];
    await read.run(() => {
      const jobType = left.next().value;
      if (jobType === undefined) return true;
      const used = counted.get(jobType);
      const spaces = used?.spaces ?? (filter.namespaces && new Set(filter.namespaces));
      const ids = nodes.filter((node) => takesType(node, jobType, spaces)).map(({ id }) => id);
      // Nodes offer the built-in types by themselves, so those are listed only if a job uses them.
      if (used === undefined && (ids.length === 0 || BUILT_IN_TYPES.has(jobType))) return false;
      const counts = used?.counts ?? this.countsOf(unused(), true, filter);
      const took = percentilesOf(used?.durations ?? []);
      views.push({ jobType, ...counts, took, workers: ids.length, workerIds: ids.sort().slice(0, WORKERS_NAMED) });
      return false;
    });
    return views;
  }

  /** The types with the longest 95th percentiles, over all namespaces. This needs no count of the tables. */
  async slowest(most: number): Promise<TypeDurations[]> {
    const { tables, completed } = this.kept;
    const read = this.slices.begin(Number.POSITIVE_INFINITY);
    await completed.sumUp(read, () => tables.nowMs());
    const left = Map.groupBy(completed.lastHour(tables.nowMs()), ([key]) => placeOfKey(key).jobType).entries();
    const found: TypeDurations[] = [];
    await read.run(() => {
      const [jobType, counters = []] = left.next().value ?? [];
      const took = percentilesOf(counters.map(([, { durations }]) => durations));
      if (jobType !== undefined && took !== undefined) found.push({ jobType, ...took });
      return jobType === undefined;
    });
    return found.sort((a, b) => b.p95Ms - a.p95Ms || ascending(a.jobType, b.jobType)).slice(0, most);
  }

  /** Takes all counts between the same two entries, so that a job which moves from one to another is counted once. */
  private countAll(filter: TypeFilter): Map<string, Usage & { readonly counts: TypeCounts }> {
    const { tables, letters, completed } = this.kept;
    const byType = new Map<string, Usage>();
    const usageAt = (place: CountPlace): Usage => {
      if (!isAt(place, filter)) return unused();
      const usage = byType.get(place.jobType) ?? unused();
      byType.set(place.jobType, usage);
      usage.spaces.add(place.namespace);
      return usage;
    };
    for (const tally of tables.tallies()) usageAt(tally.place).tallies.push(tally);
    for (const { place, count } of letters.places()) usageAt(place).failed += count;
    for (const [key, { count, durations }] of completed.lastHour(tables.nowMs())) {
      const usage = usageAt(placeOfKey(key));
      usage.completed += count;
      usage.durations.push(durations);
    }
    return new Map([...byType].map(([name, usage]) => [name, { ...usage, counts: this.countsOf(usage, !completed.isBehind, filter) }]));
  }

  private countsOf({ tallies, failed, completed }: Usage, isCompletedKnown: boolean, { runsIn }: TypeFilter): TypeCounts {
    const sum = (kind: Parameters<PlaceTally["count"]>[0]): number => tallies.reduce((total, tally) => total + tally.count(kind), 0);
    const first = (heapOf: (tally: PlaceTally) => Ranking | undefined): ReturnType<Ranking["first"]> =>
      tallies.flatMap((tally) => heapOf(tally)?.first() ?? []).sort((a, b) => a.key - b.key)[0];
    const latest = first(({ place, latestRetries }) => (runsIn?.has(place.namespace) === false ? undefined : latestRetries));
    return {
      scheduled: sum("scheduled"),
      due: sum("due"),
      queued: sum("queued"),
      running: sum("running"),
      retrying: sum("retrying"),
      sleeping: sum("sleeping"),
      paused: sum("paused"),
      failed,
      completed: isCompletedKnown ? completed : undefined,
      waitingSinceMs: first(({ waitingSince }) => waitingSince)?.key,
      retryingSinceMs: first(({ retryingSince }) => retryingSince)?.key,
      lastRetry: latest && retryOf(this.state, latest.row),
    };
  }
}

function unused(): Usage {
  return { spaces: new Set(), tallies: [], durations: [], failed: 0, completed: 0 };
}

function retryOf(state: State, slot: number): TypeCounts["lastRetry"] {
  const sequence = state.live.sequence[slot] as number;
  const note = state.cold.get(coldKeys.note(sequence));
  const { jobId } = definitionOf(state, state.live.job[slot] as number);
  return { jobId, executionId: executionId(state.idSpace, sequence), error: note && utf8Text(note) };
}

/** Whether the node takes jobs of this type in one of the namespaces, by default in any. */
function takesType(node: NodeRow, jobType: string, spaces: ReadonlySet<string> | undefined): boolean {
  const served = node.worker?.offer.namespaces ?? [];
  const fallback = spaces?.size === 1 && spaces.has(SYSTEM_NAMESPACE) ? SYSTEM_NAMESPACE : "default";
  const namespace = served.length === 0 ? fallback : served.find((name) => spaces?.has(name) ?? true);
  return namespace !== undefined && acceptsJob(node, { jobType, namespace }) && !hasWithdrawn(node, { jobType });
}

// Counts the runs that completed in the last hour, by namespace, type and queue. The state has these counts since version 5. Those of runs
// before the upgrade are read from the history, without their durations.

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
