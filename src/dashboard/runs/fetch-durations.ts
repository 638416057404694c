// Fetches recent run durations for one job, or for the jobs in a list or graph.

import { useQuery } from "../app/use-query.ts";
import { tookMs } from "../jobs/last-run.ts";
import type { Execution, ListedJob } from "../app/types.ts";
import { USUAL_RUNS, type TimedRun } from "./usual-duration.ts";

const POLL_MS = 30_000;
/** How many job ids go into one request. The limit keeps the URL short enough even when the ids are long. */
const IDS_IN_REQUEST = 50;

/** Fetches only completed runs. Otherwise, while a run hangs, the result could consist entirely of skipped runs. */
export function useRunTimes(jobId: string): readonly TimedRun[] | undefined {
  const { body } = useQuery<Execution[]>(`/jobs/${encodeURIComponent(jobId)}/executions?status=completed&limit=${USUAL_RUNS}`, POLL_MS);
  return body?.map((run) => ({ ...run, took_ms: tookMs(run, 0) ?? null }));
}

/** Fetches the first 200 jobs with their latest runs, in up to four requests. */
export function useTimedJobs(ids: readonly string[], pollMs = POLL_MS): ReadonlyMap<string, ListedJob> {
  const jobs = [useBatch(ids, 0, pollMs), useBatch(ids, 1, pollMs), useBatch(ids, 2, pollMs), useBatch(ids, 3, pollMs)].flat();
  return new Map(jobs.map((job) => [job.job_id, job]));
}

function useBatch(ids: readonly string[], batch: number, pollMs: number): readonly ListedJob[] {
  const own = ids.slice(batch * IDS_IN_REQUEST, (batch + 1) * IDS_IN_REQUEST).map(encodeURIComponent);
  const path = own.length === 0 ? undefined : `/jobs?job_ids=${own.join()}&recent=${USUAL_RUNS}&limit=${IDS_IN_REQUEST}`;
  return useQuery<ListedJob[]>(path, pollMs, true).body ?? [];
}
