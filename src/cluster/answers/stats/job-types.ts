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

const kinds = ["scheduled", "due", "queued", "running", "retrying", "sleeping", "paused"] as const;

type Usage = {
  readonly spaces: Set<string>;
  readonly counts: Record<(typeof kinds)[number], number>;
  readonly durations: Durations;
  failed: number;
  completed: number;
  waitingSince?: First;
  retryingSince?: First;
  latestRetry?: First;
};
type First = ReturnType<Ranking["first"]>;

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
    const queues: string[] = [];
    const add = (place: CountPlace): unknown => isAt(place, { namespaces }) && queues.push(place.queue);
    await read.each(completed.lastHour(tables.nowMs()), ([key]) => add(placeOfKey(key)));
    await read.each(letters.places(), ({ place }) => add(place));
    return queues;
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
    // A minute may have ended meanwhile.
    if (!completed.isSummed(tables.nowMs())) await completed.sumUp(read, () => tables.nowMs());
    const isCompletedKnown = !completed.isBehind;
    const counted = await this.countAll(read, filter);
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
      const counts = this.countsOf(used ?? unused(), used === undefined || isCompletedKnown);
      const took = percentilesOf(used === undefined ? [] : [used.durations]);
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
    const byType = new Map<string, Durations>();
    await read.each(completed.lastHour(tables.nowMs()), ([key, { durations }]) => {
      addAll(byType.getOrInsert(placeOfKey(key).jobType, new Map()), durations);
    });
    const found: TypeDurations[] = [];
    await read.each(byType, ([jobType, durations]) => {
      const took = percentilesOf([durations]);
      if (took !== undefined) found.push({ jobType, ...took });
    });
    return found.sort((a, b) => b.p95Ms - a.p95Ms || ascending(a.jobType, b.jobType)).slice(0, most);
  }

  /** Takes all counts between the same two entries, so that a job which moves from one to another is counted once. */
  private async countAll(read: Read, filter: TypeFilter): Promise<Map<string, Usage>> {
    const { tables, letters, completed } = this.kept;
    const byType = new Map<string, Usage>();
    const usageAt = (place: CountPlace): Usage | undefined => {
      const usage = isAt(place, filter) ? byType.getOrInsertComputed(place.jobType, unused) : undefined;
      usage?.spaces.add(place.namespace);
      return usage;
    };
    const [places, lastHour] = [letters.places(), completed.lastHour(tables.nowMs())];
    const failed = places.map(({ count }) => count);
    await tables.visit((tally) => addTally(usageAt(tally.place), tally, filter), read);
    await read.each(places.entries(), ([at, { place }]) => {
      const usage = usageAt(place);
      if (usage !== undefined) usage.failed += failed[at] as number;
    });
    await read.each(lastHour, ([key, { count, durations }]) => {
      const usage = usageAt(placeOfKey(key));
      if (usage === undefined) return;
      usage.completed += count;
      addAll(usage.durations, durations);
    });
    return byType;
  }

  private countsOf({ counts, failed, completed, waitingSince, retryingSince, latestRetry }: Usage, isCompletedKnown: boolean): TypeCounts {
    return {
      ...counts,
      failed,
      completed: isCompletedKnown ? completed : undefined,
      waitingSinceMs: waitingSince?.key,
      retryingSinceMs: retryingSince?.key,
      lastRetry: latestRetry && retryOf(this.state, latestRetry),
    };
  }
}

function unused(): Usage {
  const counts = { scheduled: 0, due: 0, queued: 0, running: 0, retrying: 0, sleeping: 0, paused: 0 };
  return { spaces: new Set(), counts, durations: new Map(), failed: 0, completed: 0 };
}

function addTally(usage: Usage | undefined, tally: PlaceTally, { runsIn }: TypeFilter): void {
  if (usage === undefined) return;
  for (const kind of kinds) usage.counts[kind] += tally.count(kind);
  usage.waitingSince = earlier(usage.waitingSince, tally.waitingSince.first());
  usage.retryingSince = earlier(usage.retryingSince, tally.retryingSince.first());
  if (runsIn?.has(tally.place.namespace) !== false) usage.latestRetry = earlier(usage.latestRetry, tally.latestRetries.first());
}

function earlier(one: First, other: First): First {
  return one === undefined || (other !== undefined && other.key < one.key) ? other : one;
}

function addAll(sum: Durations, durations: Durations): void {
  for (const [bucket, runs] of durations) addTo(sum, bucket, runs);
}

/** Its key is the negative token of its last attempt, which tells whether the row still has that run. */
function retryOf(state: State, { row: slot, key }: NonNullable<First>): TypeCounts["lastRetry"] {
  if (!state.live.pool.has(slot) || state.live.token[slot] !== -key) return undefined;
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
const STEP_PLACES = 256;
/** Records are in the order in which their results arrived, which can be a while after they ended. */
const LATE_MINUTES = 10;

/** By `placeKey`. */
type Counts = Map<string, Counter>;
/** `left` has the stored counts that haven't been added yet. */
type StoredSum = {
  readonly stored: readonly number[];
  readonly minute: number;
  readonly counts: Counts;
  left: Iterator<Counted> | undefined;
};
type Counted = readonly [key: string, counter: Counter];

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
    await read.runToEnd(() => this.addStored(nowMs()).left === undefined);
  }

  isSummed(nowMs: number): boolean {
    return this.sumAt(nowMs).left === undefined;
  }

  /** As of the call. A place can come several times. While `isBehind`, runs from before the upgrade are missing. */
  lastHour(nowMs: number): Iterable<Counted> {
    const { completions } = this.state;
    while (this.addStored(nowMs).left !== undefined);
    for (const each of this.earlier.keys()) if (!isRecent(each, nowMs)) this.earlier.delete(each);
    const current = isRecent(completions.minute, nowMs) ? completions.countsIn(completions.minute) : [];
    const copied = Array.from(current, ([key, counter]): Counted => [key, { ...counter }]);
    const parts: Iterable<Counted>[] = [this.sumAt(nowMs).counts, copied, ...this.earlier.values()];
    return parts.values().flatMap((part) => part);
  }

  private sumAt(nowMs: number): StoredSum {
    const { completions } = this.state;
    const [{ stored }, minute] = [completions, Math.floor(nowMs / MINUTE_MS)];
    if (this.storedSum?.stored !== stored || this.storedSum.minute !== minute) {
      const left = stored.values().flatMap((each) => (isRecent(each, nowMs) ? completions.countsIn(each) : []));
      this.storedSum = { stored, minute, left, counts: new Map() };
    }
    return this.storedSum;
  }

  /** Adds a few more places. */
  private addStored(nowMs: number): StoredSum {
    const stored = this.sumAt(nowMs);
    for (let count = 0; count < STEP_PLACES && stored.left !== undefined; count++) {
      const next = stored.left.next();
      if (next.done === true) stored.left = undefined;
      else {
        const [key, counter] = next.value;
        const sum = counterIn(stored.counts, key);
        sum.count += counter.count;
        addAll(sum.durations, counter.durations);
      }
    }
    return stored;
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
