// Live statistics on jobs and runs that are held back or late. Jobs are counted only while somebody watches, and the result is cached.

import type { State } from "../../../jobs/state.ts";
import type { QueueRow } from "../../../jobs/tables/groups.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import type { WaitReason, Waits } from "../../../jobs/views.ts";
import type { HeldBackView } from "../../../jobs/views/heldbackview.ts";
import { blockersOf } from "../../../jobs/views/waiting.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import { CachedQuery, type TimedValue } from "../cachedquery.ts";
import type { Slices } from "../slices.ts";
import { JobCensus, LISTED_MAX, sumOf, type JobTally } from "./job-census.ts";
import type { TableCounts } from "./table-counts.ts";

/** A busy node can take seconds to count millions of jobs. Frames must keep coming, or the dashboard reports a lost connection. */
const PATIENCE = { waitMs: limits.liveStepMs / 2, graceMs: 30_000 };

export class HeldBack {
  private readonly state: State;
  private readonly slices: Slices;
  private readonly system: Pick<System, "wallMs" | "after">;
  private readonly bySpace: CachedQuery<ReadonlyMap<string, JobTally>>;
  /** When the cluster or a queue was last seen paused. Tracked here because the state doesn't record when a pause ended. */
  private readonly pausedAtMs = new WeakMap<QueueRow | State, number>();

  constructor(state: State, tables: TableCounts, slices: Slices, system: Pick<System, "monotonicMs" | "wallMs" | "after">) {
    this.state = state;
    this.slices = slices;
    this.system = system;
    this.bySpace = new CachedQuery(system, limits.censusRest, () => this.count(tables));
  }

  /** `names` lists the caller's namespaces, and `waits` covers only those. `waits` is undefined while the leader is unreachable. */
  async of(waits: Pick<Waits, "reasons"> | undefined, names: readonly string[] | undefined): Promise<HeldBackView> {
    const reasons = Object.entries(waits?.reasons ?? {}).filter(([, count]) => count > 0) as [WaitReason, number][];
    const found = await this.bySpace.within(this.system, PATIENCE);
    const visible = names?.flatMap((name) => found?.get(name) ?? []) ?? [...(found?.values() ?? [])];
    const jobs = visible
      .flatMap((each) => each.strandedJobs)
      .slice(0, LISTED_MAX)
      .flatMap((job) => this.named(job, names));
    return {
      reasons: waits && Object.fromEntries(reasons.map(([reason, count]) => [reason, Math.round(count)])),
      lateMs: this.lateIn(names),
      conditions: found && sumOf(visible),
      stranded: { count: visible.reduce((sum, { stranded }) => sum + stranded, 0), jobs },
    };
  }

  /** Rechecks the job, because its row may have been reused since the scan. */
  private named(job: number, names: readonly string[] | undefined): HeldBackView["stranded"]["jobs"] {
    const { state } = this;
    if (!state.jobs.pool.has(job) || names?.includes(state.spaceOf(job).name) === false) return [];
    const blocker = blockersOf(state, job).find(({ kind }) => kind === "placement");
    return blocker === undefined ? [] : [{ jobId: definitionOf(state, job).jobId, text: blocker.text }];
  }

  private lateIn(names: readonly string[] | undefined): number | undefined {
    const { state, pausedAtMs } = this;
    const nowMs = Math.max(state.clockMs, this.system.wallMs());
    // If the cluster or a queue is paused now, assume that it stays paused until the next poll.
    const untilMs = nowMs + limits.liveStepMs;
    if (state.settings.halt !== undefined) pausedAtMs.set(state, untilMs);
    const pausedUntilMs = pausedAtMs.get(state) ?? 0;
    const freeFromMs = (queue: QueueRow): number => {
      const isLimited = queue.settings?.maxConcurrent !== undefined || queue.settings?.rate !== undefined;
      return isLimited ? Number.POSITIVE_INFINITY : Math.max(pausedUntilMs, pausedAtMs.get(queue) ?? 0);
    };
    let allFreeFromMs = pausedUntilMs;
    for (const queue of state.groups.rows) {
      if (queue.halt !== undefined) pausedAtMs.set(queue, untilMs);
      allFreeFromMs = Math.max(allFreeFromMs, freeFromMs(queue));
    }
    const isFree = (job: number, dueMs: number): boolean => {
      // If the job has ended, its queue is unknown. In that case, count the run only if no queue could have delayed it.
      if (!state.jobs.pool.has(job)) return dueMs > allFreeFromMs;
      const { queue, own = queue, hasKey, spec } = state.classOf(job);
      return !hasKey && spec.overlap !== "queue" && dueMs > Math.max(freeFromMs(queue), freeFromMs(own));
    };
    const spaces = names && new Set(names.flatMap((name) => state.groups.spaces.get(name)?.number ?? []));
    const lateness = state.events.lateness(nowMs - 60_000, limits.latenessLookedAt, spaces, isFree);
    return lateness.sort()[Math.ceil(lateness.length * 0.99) - 1];
  }

  private async count(tables: TableCounts): Promise<TimedValue<ReadonlyMap<string, JobTally>>> {
    await tables.catchUp();
    const census = new JobCensus(this.state, tables.nowMs());
    const steps = census.steps(tables.partition());
    return { value: census.tallies, spentMs: await this.slices.whole(() => steps.next().done === true) };
  }
}
