// Live statistics on jobs and runs that are held back or late. Jobs are counted only while somebody watches, and the result is cached.

import type { State } from "../../../jobs/state.ts";
import type { QueueRow } from "../../../jobs/tables/groups.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import type { WaitReason, Waits } from "../../../jobs/views.ts";
import { jobConditions, type HeldBackView, type JobCondition } from "../../../jobs/views/heldbackview.ts";
import { blockersOf, eligibleNodes } from "../../../jobs/views/waiting.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import type { Slices } from "../slices.ts";
import { lowestRow, standsAlone, type JobPartition, type TableCounts } from "./table-counts.ts";
import { countingEnds } from "../../../definition/spec.ts";
import { countedAs } from "../../../jobs/counted.ts";
import { endings } from "../../../jobs/history.ts";
import { isStopped } from "../../../jobs/schedules/refresh.ts";
import { pauseOf, type ShardClass } from "../../../jobs/tables/classes.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import { jobStatus } from "../../../jobs/views/show.ts";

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
    const lateMs = await this.lateIn(names);
    const found = await this.bySpace.within(this.system, PATIENCE);
    const visible = names?.flatMap((name) => found?.get(name) ?? []) ?? [...(found?.values() ?? [])];
    const jobs = visible
      .flatMap((each) => each.strandedJobs)
      .slice(0, LISTED_MAX)
      .flatMap((job) => this.named(job, names));
    return {
      reasons: waits && Object.fromEntries(reasons.map(([reason, count]) => [reason, Math.round(count)])),
      lateMs,
      conditions: found && sumOf(visible),
      sleeping: found && visible.reduce((sum, { sleeping }) => sum + sleeping, 0),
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

  private async lateIn(names: readonly string[] | undefined): Promise<number | undefined> {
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
    await this.slices.begin(Number.POSITIVE_INFINITY).each(state.groups.rows, (queue) => {
      if (queue.halt !== undefined) pausedAtMs.set(queue, untilMs);
      allFreeFromMs = Math.max(allFreeFromMs, freeFromMs(queue));
    });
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
    const partition = await tables.partition((tally) => void (census.tallyIn(tally.place.namespace).sleeping += tally.count("sleeping")));
    const steps = census.steps(partition);
    return { value: census.tallies, spentMs: await this.slices.whole(() => steps.next().done === true) };
  }
}

// Counts jobs by whether they can run on time. Ordinary jobs come from the kept counts (H42), and are judged by their class. Only the
// others are looked at, in short steps.

const LISTED_MAX = 10;
const OVERDUE_MS = 2_000;
/** The work allowed per step, and what an overdue job, any other job and a new class cost. The unit is a glance at one row. */
const STEP_ROWS = 8_192;
const OVERDUE_ROWS = 4;
const JOB_ROWS = 16;
const CLASS_ROWS = 256;
const STEP_FOLLOWERS = 64;
/** Only a job's newest runs are checked, because it can have millions. */
const RUNS_MAX = 8;
const RETRYING = ["retrying"] as const;
const ON_SUCCESS = countingEnds.indexOf("success");

/** `stranded` jobs are due and have no node. Unlike the other conditions except `paused`, this includes failing jobs. */
type Condition = JobCondition | "stranded" | "failing" | "idle";
type JobTally = Record<Condition | "sleeping", number> & { readonly strandedJobs: number[] };

class JobCensus {
  /** By namespace. */
  readonly tallies = new Map<string, JobTally>();
  private readonly state: State;
  private readonly nowMs: number;
  private readonly conditions = new Map<ShardClass, JobCondition>();
  /** Jobs that hold up their downstream jobs. */
  private readonly upstreams: number[] = [];
  private leftRows = STEP_ROWS;

  constructor(state: State, nowMs: number) {
    this.state = state;
    this.nowMs = nowMs;
  }

  *steps({ ordinary, others }: JobPartition): Generator<void> {
    for (const { tally: kept, shared, scheduled, paused } of ordinary) {
      const tally = this.tallyIn(kept.place.namespace);
      tally.paused += paused;
      tally[this.conditionOfClass(shared)] += scheduled;
      if (--this.leftRows <= 0) yield void (this.leftRows = STEP_ROWS);
    }
    for (let block = 0; block < others.length; block++) {
      for (let bits = others[block] as number; bits !== 0; bits &= bits - 1) this.countRow(lowestRow(block, bits));
      if (--this.leftRows <= 0) yield void (this.leftRows = STEP_ROWS);
    }
    if (this.upstreams.length > 0) yield* this.countBlocked();
  }

  private countRow(job: number): void {
    const { state } = this;
    const flags = state.jobs.flags[job] as number;
    this.leftRows -= OVERDUE_ROWS;
    if ((flags & (jobFlags.used | jobFlags.deleted)) !== jobFlags.used) return;
    const dueMs = state.jobs.dueAtMs[job] as number;
    // Millions of jobs can be overdue, so that case has a shortcut.
    const isLate = dueMs !== 0 && this.nowMs - dueMs > OVERDUE_MS && (flags & jobFlags.paused) === 0 && standsAlone(state, job);
    if (isLate && this.conditionOfClass(state.classOf(job)) === "on_time") this.tallyOf(job).overdue++;
    else this.countJob(job);
  }

  private conditionOfClass(shared: ShardClass): JobCondition {
    const known = this.conditions.get(shared);
    if (known !== undefined) return known;
    this.leftRows -= CLASS_ROWS;
    const hasNode = eligibleNodes(this.state, shared.spec).length > 0;
    const condition = !hasNode ? "without_node" : pauseOf(shared) === undefined ? "on_time" : "queue_paused";
    this.conditions.set(shared, condition);
    return condition;
  }

  private countJob(job: number): void {
    this.leftRows -= JOB_ROWS;
    const condition = this.conditionOf(job);
    const tally = this.tallyOf(job);
    const isRetrying = this.isRetrying(job);
    if (isRetrying) tally.retrying++;
    if (isRetrying && condition === "on_time") return;
    if (tally[condition]++ < LISTED_MAX && condition === "stranded") tally.strandedJobs.push(job);
    if (condition !== "on_time" && this.state.jobs.has(job, jobFlags.followed)) this.upstreams.push(job);
  }

  private conditionOf(job: number): Condition {
    const { jobs, everyNode, alerts } = this.state;
    const isPaused = jobs.has(job, jobFlags.paused) && !jobs.has(job, jobFlags.held);
    if (jobStatus(this.state, job) === "paused") return "paused";
    const condition = this.conditionOfClass(this.state.classOf(job));
    if (everyNode.isParent(job)) return condition === "without_node" && everyNode.countOf(job) === 0 ? condition : "idle";
    const waitedMs = this.nowMs - this.readyAtMs(job);
    // A per-node copy can only be waiting for its own node, which is already shown as down.
    if (condition === "without_node" && waitedMs >= 0 && !everyNode.copies.has(job)) return "stranded";
    // A paused one-off job's retries continue, so it can still lack a node.
    if (isPaused) return "paused";
    if (jobs.has(job, jobFlags.dead)) return "failing";
    if (jobs.has(job, jobFlags.held)) return "idle";
    if (isStopped(this.state, job)) return "never_due";
    if (jobs.has(job, jobFlags.follows) ? alerts.rows.has(job) : !this.hasRun(job)) return "idle";
    // A one-off job that is already running needs nothing more from its queue or from another node.
    if (jobs.has(job, jobFlags.oneShot) && !Number.isFinite(waitedMs)) return "on_time";
    return condition === "on_time" && waitedMs > OVERDUE_MS ? "overdue" : condition;
  }

  /** Uses the same rule as the list that the headline links to. */
  private isRetrying(job: number): boolean {
    this.leftRows -= this.state.jobs.liveCount[job] as number;
    return countedAs(this.state, job, RETRYING, this.nowMs) !== undefined;
  }

  private hasRun(job: number): boolean {
    return this.state.jobs.dueAtMs[job] !== 0 || this.state.jobs.liveHead[job] !== 0;
  }

  /** When the job's next attempt is or was due. */
  private readyAtMs(job: number): number {
    const { jobs, live } = this.state;
    let atMs = jobs.dueAtMs[job] || Number.POSITIVE_INFINITY;
    for (let slot = jobs.liveHead[job] as number, left = RUNS_MAX; slot !== 0 && left > 0; slot = live.nextOfJob[slot] as number, left--) {
      if (live.awaitsAttempt(slot)) atMs = Math.min(atMs, live.timerAtMs[slot] as number);
    }
    return atMs;
  }

  /** Recounts the downstream jobs of `upstreams` as blocked, all the way down each chain. */
  private *countBlocked(): Generator<void> {
    const { state, upstreams } = this;
    const blocked = new Uint8Array((state.jobs.rows.rowCount() >>> 3) + 1);
    let visited = 0;
    for (let upstream = upstreams.pop(); upstream !== undefined; upstream = upstreams.pop()) {
      for (let job = this.followerAfter(upstream, 0); job !== 0; job = this.followerAfter(upstream, job)) {
        const bits = blocked[job >>> 3] ?? 0xff;
        if ((bits & (1 << (job & 7))) === 0 && this.holdsUp(upstream, job)) {
          blocked[job >>> 3] = bits | (1 << (job & 7));
          const tally = this.tallyOf(job);
          // The job may have been created or resumed since its row was counted.
          tally.on_time = Math.max(0, tally.on_time - 1);
          tally.blocked++;
          if (state.jobs.has(job, jobFlags.followed)) upstreams.push(job);
        }
        if (++visited % STEP_FOLLOWERS === 0) yield;
      }
    }
  }

  private followerAfter(upstream: number, job: number): number {
    return this.state.links.followersOf(upstream).from(job + 1);
  }

  private holdsUp(upstream: number, job: number): boolean {
    const { jobs, links } = this.state;
    if (!jobs.has(upstream, jobFlags.used) || !jobs.enabled(job) || this.hasRun(job) || this.conditionOf(job) !== "on_time") return false;
    if (jobs.has(upstream, jobFlags.held) && endings[jobs.lastEnding(upstream)] === "completed") return false;
    const onlyFails = this.conditionOf(upstream) === "failing" && this.conditionOfClass(this.state.classOf(upstream)) === "on_time";
    return !onlyFails || links.edgesOf(job).some((edge) => edge.upstream === upstream && edge.on === ON_SUCCESS);
  }

  private tallyOf(job: number): JobTally {
    return this.tallyIn(this.state.spaceOf(job).name);
  }

  tallyIn(name: string): JobTally {
    let tally = this.tallies.get(name);
    if (tally === undefined)
      this.tallies.set(name, (tally = { ...sumOf([]), stranded: 0, failing: 0, idle: 0, sleeping: 0, strandedJobs: [] }));
    return tally;
  }
}

function sumOf(tallies: readonly JobTally[]): Record<JobCondition, number> {
  const sums = jobConditions.map((condition) => [condition, tallies.reduce((sum, tally) => sum + tally[condition], 0)]);
  return Object.fromEntries(sums) as Record<JobCondition, number>;
}

// Caches an expensive query's result. Slower queries are cached for longer, which limits their share of the core thread's time.

type TimedValue<T> = { readonly value: T; readonly spentMs: number };

export class CachedQuery<T> {
  private readonly system: Pick<System, "monotonicMs">;
  private readonly rest: number;
  private readonly find: () => Promise<TimedValue<T>>;
  private found: { readonly value: T; readonly untilMs: number } | undefined;
  private finding: Promise<T> | undefined;

  constructor(system: Pick<System, "monotonicMs">, ttlFactor: number, compute: () => Promise<TimedValue<T>>) {
    this.system = system;
    this.rest = ttlFactor;
    this.find = compute;
  }

  newest(): Promise<T> {
    if (this.found !== undefined && this.system.monotonicMs() < this.found.untilMs) return Promise.resolve(this.found.value);
    return (this.finding ??= this.anew().finally(() => (this.finding = undefined)));
  }

  /** Waits up to `waitMs` for the newest result. After that, returns the previous one if it expired less than `graceMs` ago. */
  within(
    timers: Pick<System, "after">,
    { waitMs, graceMs }: { readonly waitMs: number; readonly graceMs: number },
  ): Promise<T | undefined> {
    const { promise: previous, resolve } = Promise.withResolvers<T | undefined>();
    const timer = timers.after(waitMs, () => {
      resolve(this.found !== undefined && this.system.monotonicMs() < this.found.untilMs + graceMs ? this.found.value : undefined);
    });
    return Promise.race([this.newest(), previous]).finally(() => timer.cancel());
  }

  private async anew(): Promise<T> {
    const { value, spentMs } = await this.find();
    this.found = { value, untilMs: this.system.monotonicMs() + this.rest * spentMs };
    return value;
  }
}
