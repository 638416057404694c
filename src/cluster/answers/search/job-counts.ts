// Counts the jobs of a list: first those in the table, then those that had left it before, so that a job that moves counts once (H42e).

import { hasExactCounts } from "../../../migrations/recount.ts";
import { countOfJob, countOfRun, type CountOfJob, type CountOfRun } from "../../../jobs/counted.ts";
import { endings } from "../../../jobs/history.ts";
import { isAt } from "../../../jobs/places.ts";
import type { State } from "../../../jobs/state.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import type { Deletion } from "../../../jobs/tables/recent-deletions.ts";
import type { JobFilter, Query } from "../../../jobs/views.ts";
import type { StatusCounts, SurveyAnswer } from "../../../jobs/views/filters.ts";
import { limits } from "../../../limits.ts";
import { mayHaveEnded, type JobList } from "../joblist.ts";
import type { Owners } from "../owners.ts";
import type { Read } from "../slices.ts";
import type { TableCounts } from "../stats/table-counts.ts";
import type { HistoryReader } from "../stores.ts";
import { countByLabel } from "./label-counts.ts";

export type JobCountSources = {
  readonly state: State;
  readonly jobs: JobList;
  readonly tables: TableCounts;
  readonly history: HistoryReader;
  readonly owners: Owners;
};
type Counts = Record<"total" | "finished" | "paused" | "failed" | "unknown", number>;
type Counting = JobCountSources & {
  readonly read: Read;
  readonly filter: JobFilter;
  readonly counts: Counts;
  readonly byStatus: StatusCounts | undefined;
};

/** Bounds the work for a cursor that was left lying. */
const RECORDS_MAX = 100_000;
const KEPT_FILTERS: ReadonlySet<string> = new Set<keyof JobFilter>(["namespaces", "jobType", "queue"]);
/** Stands for the cursor of the finished jobs, if they were counted at the start. */
const COUNTED = "f:0";

export async function countJobs(
  sources: JobCountSources,
  read: Read,
  query: Extract<Query, { kind: "job_counts" }>,
): Promise<SurveyAnswer> {
  const { kind, filter, cursor } = query;
  const counts = { total: 0, finished: 0, paused: 0, failed: 0, unknown: 0 };
  const byStatus = query.byStatus && {};
  const counting = { ...sources, read, filter, counts, byStatus };
  const next = await (query.byStatus === "unfinished" ? scanTable(counting, cursor ?? "n:0", new Uint8Array(0)) : count(counting, cursor));
  return { kind, counts: { ...counts, total: counts.total + counts.finished }, byStatus, cursor: next };
}

async function count(counting: Counting, cursor: string | undefined): Promise<string | undefined> {
  const { state, jobs, tables, filter, counts } = counting;
  if (cursor?.startsWith("n:") === false) {
    const [, position = cursor, asOfMs = Number.POSITIVE_INFINITY] = /^(.+)\/(\d+)$/s.exec(cursor) ?? [];
    return scanFinished(counting, position, Number(asOfMs));
  }
  const given = Object.entries(filter).flatMap(([name, value]) => (value === undefined ? [] : [name]));
  // The namespaces of jobs from state version 1 may not have been read yet.
  const isKept = given.every((name) => KEPT_FILTERS.has(name)) && !(state.hasFirstJobs && filter.namespaces !== undefined);
  const isFiltered = given.length > 0 || counting.byStatus !== undefined;
  if (!isKept || cursor !== undefined) return countByScan(counting, cursor, isFiltered);
  await tables.catchUp();
  if (!isFiltered) counts.finished = state.endedJobs + state.jobs.pool.parkedCount;
  const isFinishedKept = isFiltered && hasKeptFinished(counting);
  // Both begin between the same two entries.
  const [finished, asOfMs] = [jobs.finishedCursor(filter), state.clockMs];
  await Promise.all([addKept(counting), isFinishedKept && addKeptFinished(counting)]);
  return isFiltered && !isFinishedKept ? scanFinished(counting, finished, asOfMs) : undefined;
}

/**
 * The cursor has the last row scanned, the last record and time looked at, and the cursor for the jobs that had finished before the scan.
 */
async function countByScan(counting: Counting, cursor: string | undefined, isFiltered: boolean): Promise<string | undefined> {
  const { state, jobs, filter } = counting;
  const parts = /^(n:\d+)\/(\d{1,16})\/(\d{1,16})\/(f:[\d.]+)\/(\d{1,16})$/.exec(cursor ?? "") ?? [];
  const [, position = cursor ?? "n:0", ordinal = state.lastOrdinal, lookedAtMs = state.clockMs] = parts;
  const isKept = cursor === undefined && isFiltered && hasKeptFinished(counting);
  const [finished = isKept ? COUNTED : jobs.finishedCursor(filter), beganAtMs = state.clockMs] = parts.slice(4);
  if (isKept) await addKeptFinished(counting);
  const passed = new Uint8Array(state.jobs.rows.rowCount()).fill(1, 0, Number(position.slice("n:".length)) + 1);
  const next = await scanTable(counting, position, passed);
  if (!isFiltered || !mayHaveEnded(filter)) return next;
  const [upTo, nowMs] = [Math.max(Number(ordinal), state.lastOrdinal), Math.max(Number(lookedAtMs), state.clockMs)];
  const deletions = state.recentDeletions.after(Number(beganAtMs));
  const ahead = deletions.filter(({ job, atMs }) => atMs > Number(lookedAtMs) && passed[job] === 0);
  await addDeleted(counting, ahead);
  await addDeparted(counting, passed, Number(ordinal), upTo, new Set(deletions.map(({ jobId }) => jobId)));
  if (next !== undefined) return [next, upTo, nowMs, finished, beganAtMs].join("/");
  return finished === COUNTED ? undefined : scanFinished(counting, finished, Number(beganAtMs));
}

/** Jobs that aren't archived yet are read one by one, and in one request. */
function hasKeptFinished({ state, filter }: Counting): boolean {
  const isKept = Object.entries(filter).every(([name, value]) => value === undefined || name === "status" || KEPT_FILTERS.has(name));
  return isKept && mayHaveEnded(filter) && hasExactCounts(state) && state.jobs.pool.parkedCount <= limits.lookupSortedMax;
}

/** Adds the jobs that are finished at the moment of the call (H54). */
async function addKeptFinished({ state, jobs, read, filter, counts, byStatus = {} }: Counting): Promise<void> {
  const archived = state.endedCounts.of(filter);
  const completed = state.endedCounts.of({ ...filter, status: "completed" });
  byStatus.cancelled = state.endedCounts.of({ ...filter, status: "cancelled" });
  const others = (filter.status ?? "completed") === "completed" ? await jobs.unarchived(read, filter) : [];
  counts.finished += archived + others.length;
  byStatus.completed = completed + others.length;
}

/** Adds the jobs that were deleted before the scan came to their rows. */
async function addDeleted(counting: Counting, deletions: Deletion[]): Promise<void> {
  const { jobs, read, filter } = counting;
  if (deletions.length === 0) return;
  await read.runToEnd(() => {
    const { jobId } = deletions.pop() as Deletion;
    if (jobs.endedWith(jobId, undefined, filter)) addFinished(counting, findEnded(counting.state, jobId));
    return deletions.length === 0;
  });
}

/** Adds the other jobs that finished with one of these records, before the scan came to their rows. */
async function addDeparted(counting: Counting, passed: Uint8Array, after: number, upTo: number, deleted: Set<string>): Promise<void> {
  const { state, jobs, history, owners, read, filter } = counting;
  let ordinal = Math.max(after, upTo - RECORDS_MAX);
  if (ordinal === upTo) return;
  await read.runToEnd(() => {
    const record = history.record(++ordinal);
    const jobId = record !== undefined && passed[record.job] === 0 ? owners.known(record) : undefined;
    if (jobId !== undefined && !deleted.has(jobId) && jobs.endedWith(jobId, ordinal, filter))
      addFinished(counting, findEnded(state, jobId));
    return ordinal >= upTo;
  });
}

function addKept({ tables, filter, counts }: Counting): Promise<void> {
  return tables.visit((tally) => {
    if (!isAt(tally.place, filter)) return;
    counts.total += tally.jobs - tally.deleted;
    counts.paused += tally.paused;
    counts.failed += tally.failing - tally.unknown;
    counts.unknown += tally.unknown;
  });
}

function addFinished({ counts, byStatus }: Counting, ended: { readonly status: string } | undefined): void {
  counts.finished++;
  const status = ended?.status;
  if (byStatus !== undefined && (status === "completed" || status === "cancelled")) byStatus[status] = (byStatus[status] ?? 0) + 1;
}

/** As in the counts of job types, a job counts, and so does each of its unfinished runs. */
function addUnfinished(state: State, byStatus: StatusCounts, job: number, nowMs: number): void {
  const add = (name: CountOfJob | CountOfRun | undefined): void => {
    const status = name === "due" || name === "queued" ? "waiting" : name;
    if (status !== undefined) byStatus[status] = (byStatus[status] ?? 0) + 1;
  };
  add(countOfJob(state, job, nowMs));
  for (let slot = state.jobs.liveHead[job] as number; slot !== 0; slot = state.live.nextOfJob[slot] as number)
    add(countOfRun(state, slot, nowMs));
}

function scanTable(counting: Counting, cursor: string, passed: Uint8Array): Promise<string | undefined> {
  const { state, jobs, tables, read, filter, counts, byStatus } = counting;
  const nowMs = tables.nowMs();
  return jobs.scan(read, byStatus === undefined ? filter : { ...filter, withDeleted: true }, cursor, {
    active: (job) => {
      if (byStatus !== undefined) addUnfinished(state, byStatus, job, nowMs);
      if (state.jobs.has(job, jobFlags.deleted)) return "quick";
      const last = state.jobs.lastEnding(job);
      const ending = last < 0 ? undefined : endings[last];
      passed[job] = 1;
      counts.total++;
      if (ending === "failed" || ending === "unknown") counts[ending]++;
      if (state.jobs.has(job, jobFlags.paused)) counts.paused++;
      return "quick";
    },
  });
}

/** A cancellation may leave no record, so only its time tells that it came after `asOfMs`. */
async function scanFinished(counting: Counting, cursor: string, asOfMs: number): Promise<string | undefined> {
  const { state, jobs, read, filter, byStatus } = counting;
  const counts = byStatus && Object.assign(byStatus, { completed: byStatus.completed ?? 0, cancelled: byStatus.cancelled ?? 0 });
  const isIndexed = filter.label !== undefined && state.segments.unplaced === 0;
  const next = await jobs.scan(read, filter, cursor, {
    active: () => undefined,
    archived:
      counts === undefined || !isIndexed
        ? undefined
        : async (after, take, ordinal) => {
            const count = { state, read, filter, counts, take, settled: { ordinal, endedAtMs: asOfMs } };
            return (await countByLabel(count, Number(after) || 0))?.toString();
          },
    ended: ({ status, endedAtMs = 0 }) => {
      // A time ahead of the clock is from before the clock was set back.
      if (status !== "cancelled" || endedAtMs <= asOfMs || endedAtMs > state.clockMs) addFinished(counting, { status });
    },
    skipsLater: true,
  });
  return next !== undefined && Number.isFinite(asOfMs) ? `${next}/${asOfMs}` : next;
}
