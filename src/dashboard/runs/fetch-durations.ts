// Fetches recent run durations for one job, or for the jobs in a list or graph.

import { useAnswer } from "../app/use-query.ts";
import { tookMs } from "../jobs/last-run.ts";
import type { Execution, ListedJob } from "../app/types.ts";
import { USUAL_RUNS, type TimedRun } from "./usual-duration.ts";

const EVERY_MS = 30_000;
/** Small enough that even the longest ids fit in one URL. */
const IDS_IN_REQUEST = 50;

/** Fetches only completed runs, because a hung run fills the recent history with skips. */
export function useTimesOf(jobId: string): readonly TimedRun[] | undefined {
  const { body } = useAnswer<Execution[]>(`/jobs/${encodeURIComponent(jobId)}/executions?status=completed&limit=${USUAL_RUNS}`, EVERY_MS);
  return body?.map((run) => ({ ...run, took_ms: tookMs(run, 0) ?? null }));
}

/** Fetches the first 200 jobs with their latest runs, in up to four requests. */
export function useTimedJobs(ids: readonly string[], everyMs = EVERY_MS): ReadonlyMap<string, ListedJob> {
  const jobs = [useBatch(ids, 0, everyMs), useBatch(ids, 1, everyMs), useBatch(ids, 2, everyMs), useBatch(ids, 3, everyMs)].flat();
  return new Map(jobs.map((job) => [job.job_id, job]));
}

function useBatch(ids: readonly string[], batch: number, everyMs: number): readonly ListedJob[] {
  const own = ids.slice(batch * IDS_IN_REQUEST, (batch + 1) * IDS_IN_REQUEST).map(encodeURIComponent);
  const path = own.length === 0 ? undefined : `/jobs?job_ids=${own.join()}&recent=${USUAL_RUNS}&limit=${IDS_IN_REQUEST}`;
  const { body = [] } = useAnswer<ListedJob[]>(path, everyMs, true);
  return path === undefined ? [] : body;
}
