// Counts each job type's runs and workers. The counts are kept by namespace, so that one cached scan serves every caller.

import { BUILT_IN_TYPES } from "../../../definition/job-types.ts";
import { SYSTEM_NAMESPACE } from "../../../definition/backup-job.ts";
import { acceptsJob, hasWithdrawn } from "../../../jobs/apply/admission.ts";
import type { State } from "../../../jobs/state.ts";
import { liveStateNames } from "../../../jobs/tables/livetable.ts";
import type { NodeRow } from "../../../jobs/tables/nodes.ts";
import { typeCountNames, type JobTypeView, type TypeCounts } from "../../../jobs/views/job-types.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import { CachedQuery, type TimedValue } from "../cachedquery.ts";
import type { FollowUps } from "../followups.ts";
import type { Slices, Step } from "../slices.ts";

const STEP_ROWS = 16_384;
const STEP_COUNTED = 512;
/** A run of an earlier revision costs as much as this many others, because its type is read from disk. */
const OLD_REVISION_COST = 64;
const WORKERS_NAMED = 3;

/** By job type, then by namespace. */
type Tally = Map<string, Map<string, TypeCounts>>;

export class JobTypeCounts {
  private readonly state: State;
  private readonly slices: Slices;
  private readonly followUps: FollowUps;
  private readonly unfinished: CachedQuery<Tally>;

  constructor(state: State, followUps: FollowUps, slices: Slices, system: Pick<System, "monotonicMs" | "wallMs">) {
    this.state = state;
    this.slices = slices;
    this.followUps = followUps;
    // The state's clock stands still while nothing can start.
    const nowMs = (): number => Math.max(state.clockMs, system.wallMs());
    this.unfinished = new CachedQuery(system, limits.countsRest, () => countUnfinished(state, slices, nowMs()));
  }

  /** The types of all unfinished jobs, and those that nodes offer. Unlike the counts, this is never cached. */
  async names(): Promise<string[]> {
    const tally: Tally = new Map();
    await this.slices.whole(scanClasses(this.state, tally));
    return [...new Set([...tally.keys(), ...this.state.nodes.rows.flatMap(({ offer }) => offer?.types ?? [])])];
  }

  /** Sorted by name. Without `namespaces`, counts all of them. */
  async list(namespaces: readonly string[] | undefined): Promise<JobTypeView[]> {
    if (namespaces?.length === 0) return [];
    const tallies = await Promise.all([this.unfinished.newest(), countFailed(this.followUps)]);
    const visible = namespaces && new Set(namespaces);
    const nodes = this.state.nodes.rows.filter(({ session, halt }) => session !== 0 && halt === undefined);
    const offered = nodes.flatMap(({ offer }) => offer?.types ?? []);
    const names = [...new Set([...tallies.flatMap((tally) => [...tally.keys()]), ...offered])].sort().reverse();
    const views: JobTypeView[] = [];
    await this.slices.whole(() => {
      const jobType = names.pop();
      if (jobType === undefined) return true;
      const used = tallies.flatMap((tally) => [...(tally.get(jobType) ?? [])]).filter(([space]) => visible?.has(space) ?? true);
      const spaces = used.length > 0 ? new Set(used.map(([space]) => space)) : visible;
      const ids = nodes.filter((node) => takesType(node, jobType, spaces)).map(({ id }) => id);
      // Nodes offer the built-in types by themselves, so those are listed only if a job uses them.
      if (used.length === 0 && (ids.length === 0 || BUILT_IN_TYPES.has(jobType))) return false;
      const sum = zeroCounts();
      for (const [, counts] of used) for (const name of typeCountNames) sum[name] += counts[name];
      views.push({ jobType, ...sum, workers: ids.length, workerIds: ids.sort().slice(0, WORKERS_NAMED) });
      return false;
    });
    return views;
  }
}

/** Whether the node takes jobs of this type in one of the namespaces, by default in any. */
function takesType(node: NodeRow, jobType: string, spaces: ReadonlySet<string> | undefined): boolean {
  const served = node.worker?.offer.namespaces ?? [];
  const fallback = spaces?.size === 1 && spaces.has(SYSTEM_NAMESPACE) ? SYSTEM_NAMESPACE : "default";
  const namespace = served.length === 0 ? fallback : served.find((name) => spaces?.has(name) ?? true);
  return namespace !== undefined && acceptsJob(node, { jobType, namespace }) && !hasWithdrawn(node, { jobType });
}

async function countUnfinished(state: State, slices: Slices, nowMs: number): Promise<TimedValue<Tally>> {
  const tally: Tally = new Map();
  let spentMs = 0;
  for (const scan of [scanClasses, scanDueJobs, scanLiveRuns]) spentMs += await slices.whole(scan(state, tally, nowMs));
  return { value: tally, spentMs };
}

/** Finds the types that have jobs, even if all of them are idle. */
function scanClasses(state: State, tally: Tally): Step {
  const { classes } = state;
  let ref = 1;
  return () => {
    for (const end = Math.min(ref + STEP_COUNTED, classes.end); ref < end; ref++) {
      const shared = classes.text(ref) === "" ? undefined : classes.value(ref);
      if (shared !== undefined && state.tellsSpace(shared)) countsIn(tally, shared.spec.jobType, shared.space.name);
    }
    return ref >= classes.end;
  };
}

/** Also visits idle jobs if some are from state version 1, whose classes don't record a namespace. */
function scanDueJobs(state: State, tally: Tally, nowMs: number): Step {
  let from = 1;
  return () => {
    const { jobs, hasFirstJobs } = state;
    const { dueAtMs } = jobs;
    const end = Math.min(from + STEP_ROWS, jobs.rows.rowCount());
    let job = from;
    for (let left = STEP_COUNTED; job < end && left > 0; job++) {
      const dueMs = dueAtMs[job] as number;
      const isDue = dueMs <= nowMs && dueMs !== 0;
      if (!(isDue || hasFirstJobs) || !jobs.pool.has(job)) continue;
      left--;
      const counts = countsIn(tally, state.classOf(job).spec.jobType, state.spaceOf(job).name);
      if (isDue && jobs.enabled(job)) counts.due++;
    }
    from = job;
    return job >= jobs.rows.rowCount();
  };
}

function scanLiveRuns(state: State, tally: Tally): Step {
  const { live, jobs } = state;
  let slot = 1;
  return () => {
    const end = Math.min(slot + STEP_ROWS, live.rows.rowCount());
    for (let left = STEP_COUNTED; slot < end && left > 0; slot++) {
      const status = liveStateNames[live.state[slot] as number] ?? "none";
      if (status === "none") continue;
      const job = live.job[slot] as number;
      left -= live.version[slot] === jobs.revision[job] ? 1 : OLD_REVISION_COST;
      countsIn(tally, state.classOfLive(slot).jobType, state.spaceOf(job).name)[status === "cancelling" ? "running" : status]++;
    }
    return slot >= live.rows.rowCount();
  };
}

async function countFailed(followUps: FollowUps): Promise<Tally> {
  const tally: Tally = new Map();
  for (const [namespace, types] of await followUps.lettersByType()) {
    for (const [jobType, count] of types) countsIn(tally, jobType, namespace).failed = count;
  }
  return tally;
}

function zeroCounts(): TypeCounts {
  return { due: 0, queued: 0, running: 0, retrying: 0, sleeping: 0, failed: 0 };
}

function countsIn(tally: Tally, jobType: string, namespace: string): TypeCounts {
  let spaces = tally.get(jobType);
  if (spaces === undefined) tally.set(jobType, (spaces = new Map<string, TypeCounts>()));
  let counts = spaces.get(namespace);
  if (counts === undefined) spaces.set(namespace, (counts = zeroCounts()));
  return counts;
}
