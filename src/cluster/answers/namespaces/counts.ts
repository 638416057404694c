// Counts each namespace's running, retrying and failing jobs, for callers who can only see some namespaces. One scan of the table produces
// all the counts, which are then cached.

import type { State } from "../../../jobs/state.ts";
import { liveState, runKind } from "../../../jobs/tables/livetable.ts";
import { JobScan } from "../../../jobs/views/jobscan.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import { CachedQuery, type TimedValue } from "../cachedquery.ts";
import type { Slices, Step } from "../slices.ts";

const STEP_ROWS = 8_192;
const STEP_COUNTED = 512;

const summedFields = ["jobs", "running", "queued", "retrying", "sleeping", "failing"] as const;

/** `queues` has the number of running executions in each queue that the namespace uses. */
export type NamespaceCount = {
  jobs: number;
  running: number;
  queued: number;
  retrying: number;
  sleeping: number;
  /** Jobs whose last run failed or has an unknown outcome. */
  failing: number;
  readonly queues: Map<string, number>;
};

export class SpaceCounts {
  private readonly state: State;
  private readonly slices: Slices;
  private readonly rested: CachedQuery<ReadonlyMap<string, NamespaceCount>>;

  constructor(state: State, slices: Slices, system: Pick<System, "monotonicMs">) {
    this.state = state;
    this.slices = slices;
    this.rested = new CachedQuery(system, limits.countsRest, () => this.count());
  }

  async of(names: readonly string[]): Promise<NamespaceCount> {
    const found = await this.rested.newest();
    const { groups, hasFirstJobs } = this.state;
    const sum = emptyCount();
    // If there are no legacy (version 1) jobs, each namespace already keeps its own job count, so no scan is needed.
    if (!hasFirstJobs) for (const name of names) sum.jobs += groups.spaces.get(name)?.jobs ?? 0;
    for (const each of names.flatMap((name) => found.get(name) ?? [])) {
      for (const field of summedFields) sum[field] += each[field];
      for (const [queue, running] of each.queues) sum.queues.set(queue, (sum.queues.get(queue) ?? 0) + running);
    }
    return sum;
  }

  private async count(): Promise<TimedValue<ReadonlyMap<string, NamespaceCount>>> {
    const counts = new Map<string, NamespaceCount>();
    let spentMs = 0;
    const steps = [this.classes(counts), this.live(counts), this.failing("failed", counts), this.failing("unknown", counts)];
    if (this.state.hasFirstJobs) steps.push(this.jobs(counts));
    for (const step of steps) spentMs += await this.slices.whole(step);
    return { value: counts, spentMs };
  }

  /** Scans the job classes to find out which queues have jobs. */
  private classes(counts: Map<string, NamespaceCount>): Step {
    const { classes } = this.state;
    let ref = 1;
    return () => {
      for (const end = Math.min(ref + STEP_COUNTED, classes.end); ref < end; ref++) {
        if (classes.text(ref) === "") continue;
        const { space, queue } = classes.value(ref);
        countOf(counts, space.name).queues.set(queue.name, 0);
      }
      return ref >= classes.end;
    };
  }

  /** Scans every job for its namespace and queue. This is needed for version 1 jobs, whose classes don't record a namespace. */
  private jobs(counts: Map<string, NamespaceCount>): Step {
    const { state } = this;
    const { pool, rows } = state.jobs;
    let job = 1;
    return () => {
      for (const end = Math.min(job + STEP_COUNTED, rows.rowCount()); job < end; job++) {
        if (!pool.has(job)) continue;
        const count = countOf(counts, state.spaceOf(job).name);
        const queue = state.classOf(job).queue.name;
        count.jobs++;
        if (!count.queues.has(queue)) count.queues.set(queue, 0);
      }
      return job >= rows.rowCount();
    };
  }

  /**
   * Counts the live runs by state. The scan skips sleeping runs, because there can be millions of them. Their number is derived instead: it
   * is the number of runs that use steps, minus the ones that the scan finds awake.
   */
  private live(counts: Map<string, NamespaceCount>): Step {
    const { state } = this;
    const { live } = state;
    let slot = 1;
    return () => {
      const end = Math.min(slot + STEP_ROWS, live.rows.rowCount());
      for (let left = STEP_COUNTED; slot < end && left > 0; slot++) {
        const now = live.state[slot] as number;
        if (now === liveState.none || now === liveState.sleeping) continue;
        left--;
        const job = live.job[slot] as number;
        const count = countOf(counts, state.spaceOf(job).name);
        if (live.kindOf(slot) === runKind.durable) count.sleeping--;
        if (now === liveState.queued) count.queued++;
        else if (now === liveState.retrying) count.retrying++;
        else {
          const queue = state.classOf(job).queue.name;
          count.running++;
          count.queues.set(queue, (count.queues.get(queue) ?? 0) + 1);
        }
      }
      if (slot < live.rows.rowCount()) return false;
      for (const [name, count] of counts) count.sleeping = Math.max(0, count.sleeping + state.steps.usageOf(name).runs);
      return true;
    };
  }

  private failing(lastStatus: "failed" | "unknown", counts: Map<string, NamespaceCount>): Step {
    const { state } = this;
    const { rows } = state.jobs;
    const scan = new JobScan(state, { lastStatus });
    let job = 1;
    return () => {
      job = scan.skip(job, rows.rowCount());
      const end = Math.min(job + STEP_ROWS, rows.rowCount());
      for (let left = STEP_COUNTED; left > 0 && (job = scan.next(job, end)) < end; job++, left--) {
        countOf(counts, state.spaceOf(job).name).failing++;
      }
      return job >= rows.rowCount();
    };
  }
}

function emptyCount(): NamespaceCount {
  return { jobs: 0, running: 0, queued: 0, retrying: 0, sleeping: 0, failing: 0, queues: new Map() };
}

function countOf(counts: Map<string, NamespaceCount>, name: string): NamespaceCount {
  const known = counts.get(name) ?? emptyCount();
  counts.set(name, known);
  return known;
}
