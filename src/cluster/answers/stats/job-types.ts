// Lists each job type with its counts and workers.

import { utf8Text } from "../../../base/bytes.ts";
import { executionId } from "../../../base/token.ts";
import { BUILT_IN_TYPES } from "../../../definition/job-types.ts";
import { SYSTEM_NAMESPACE } from "../../../definition/backup-job.ts";
import { acceptsJob, hasWithdrawn } from "../../../jobs/apply/admission.ts";
import { percentilesOf, type Durations } from "../../../jobs/durations.ts";
import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { isAt, placeOfKey, type CountPlace, type PlaceFilter } from "../../../jobs/places.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import type { NodeRow } from "../../../jobs/tables/nodes.ts";
import type { JobTypeView, TypeCounts, TypeDurations } from "../../../jobs/views/job-types.ts";
import { limits } from "../../../limits.ts";
import { ascending } from "../search/shortlist.ts";
import type { Caller, Slices } from "../slices.ts";
import type { CompletedCounts } from "./completed-counts.ts";
import type { DeadLetterCounts } from "./dead-letter-counts.ts";
import type { PlaceTally, Ranking, TableCounts } from "./table-counts.ts";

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
