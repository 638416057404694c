// Live statistics on runs that are waiting or late. Finding the due jobs that no node can run takes a scan of the job table. The scan
// happens only while the leader reports such a job, and its result is cached.

import type { State } from "../../../jobs/state.ts";
import type { QueueRow } from "../../../jobs/tables/groups.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import type { WaitReason, Waits } from "../../../jobs/views.ts";
import type { HeldBackView } from "../../../jobs/views/heldbackview.ts";
import { blockersOf, eligibleNodes } from "../../../jobs/views/waiting.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import { CachedQuery, type TimedValue } from "../cachedquery.ts";
import type { Slices } from "../slices.ts";

const STEP_CLASSES = 32;
const STEP_ROWS = 2_048;
const LISTED_MAX = 10;

type Stranded = { count: number; readonly jobs: number[] };

export class HeldBack {
  private readonly state: State;
  private readonly slices: Slices;
  private readonly system: Pick<System, "wallMs">;
  private readonly stranded: CachedQuery<ReadonlyMap<string, Stranded>>;
  /** When the cluster or a queue was last seen paused. Tracked here because the state doesn't record when a pause ended. */
  private readonly pausedAtMs = new WeakMap<QueueRow | State, number>();

  constructor(state: State, slices: Slices, system: Pick<System, "monotonicMs" | "wallMs">) {
    this.state = state;
    this.slices = slices;
    this.system = system;
    this.stranded = new CachedQuery(system, limits.strandedRest, () => this.search());
  }

  /** `names` lists the caller's namespaces, and `waits` covers only those. `waits` is undefined while the leader is unreachable. */
  async of(waits: Pick<Waits, "reasons"> | undefined, names: readonly string[] | undefined): Promise<HeldBackView> {
    const reasons = Object.entries(waits?.reasons ?? {}).filter(([, count]) => count > 0) as [WaitReason, number][];
    const found = (waits?.reasons.placement ?? 0) > 0 ? await this.stranded.newest() : new Map<string, Stranded>();
    const visible = names?.flatMap((name) => found.get(name) ?? []) ?? [...found.values()];
    const jobs = visible
      .slice(0, LISTED_MAX)
      .flatMap((each) => each.jobs)
      .slice(0, LISTED_MAX)
      .flatMap((job) => this.named(job, names));
    return {
      reasons: waits && Object.fromEntries(reasons.map(([reason, count]) => [reason, Math.round(count)])),
      lateMs: this.lateIn(names),
      stranded: { count: visible.reduce((sum, { count }) => sum + count, 0), jobs },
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
    for (const queue of state.groups.queues.values()) {
      if (queue.halt !== undefined) pausedAtMs.set(queue, untilMs);
      allFreeFromMs = Math.max(allFreeFromMs, freeFromMs(queue));
    }
    const isFree = (job: number, dueMs: number): boolean => {
      // If the job has ended, its queue is unknown. In that case, count the run only if no queue could have delayed it.
      if (!state.jobs.pool.has(job)) return dueMs > allFreeFromMs;
      const { queue, key, spec } = state.classOf(job);
      return key === undefined && spec.overlap !== "queue" && dueMs > freeFromMs(queue);
    };
    const spaces = names && new Set(names.flatMap((name) => state.groups.spaces.get(name)?.number ?? []));
    const lateness = state.events.lateness(nowMs - 60_000, limits.latenessLookedAt, spaces, isFree);
    return lateness.sort()[Math.ceil(lateness.length * 0.99) - 1];
  }

  private async search(): Promise<TimedValue<ReadonlyMap<string, Stranded>>> {
    const { state, slices } = this;
    const { classes, jobs, everyNode } = state;
    const hasNoNode = new Uint8Array(classes.end);
    const found = new Map<string, Stranded>();
    const nowMs = Math.max(state.clockMs, this.system.wallMs());
    let [ref, job] = [1, 1];
    const classesMs = await slices.whole(() => {
      for (const end = Math.min(ref + STEP_CLASSES, hasNoNode.length); ref < end; ref++) {
        if (classes.text(ref) !== "" && eligibleNodes(state, classes.value(ref).spec).length === 0) hasNoNode[ref] = 1;
      }
      return ref >= hasNoNode.length;
    });
    const jobsMs = await slices.whole(() => {
      const { class: classOf, dueAtMs, liveCount, running } = jobs;
      for (const end = Math.min(job + STEP_ROWS, jobs.rows.rowCount()); job < end; job++) {
        if (hasNoNode[classOf[job] as number] !== 1 || !jobs.pool.has(job) || !jobs.enabled(job)) continue;
        const dueMs = dueAtMs[job] as number;
        const isNewestDue = (state.live.timerAtMs[jobs.liveHead[job] as number] as number) <= nowMs;
        const asleep = isNewestDue ? 0 : state.live.sleepersOfJob.get(job);
        const waits = (dueMs !== 0 && dueMs <= nowMs) || (liveCount[job] as number) > (running[job] as number) + asleep;
        // Skip every-node jobs. Each per-node copy can only be waiting for its own node, and that node is already shown as down.
        if (!waits || everyNode.isParent(job) || everyNode.copies.has(job)) continue;
        const { name } = state.spaceOf(job);
        const stranded = found.get(name) ?? { count: 0, jobs: [] };
        if (stranded.count === 0) found.set(name, stranded);
        if (stranded.count++ < LISTED_MAX) stranded.jobs.push(job);
      }
      return job >= jobs.rows.rowCount();
    });
    return { value: found, spentMs: classesMs + jobsMs };
  }
}
