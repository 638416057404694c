// Client calls for the results of jobs.

import type { outcomeResponse, resultsRequest, resultsResponse } from "../api/results/schemas.ts";
import { limits } from "../limits.ts";
import type { ClientCall } from "./caller.ts";
import type { Input, Shape } from "../protocol/derive.ts";

/** How a job's run ended or, while `done` is false, how far it has got. */
export type JobOutcome = Shape<typeof outcomeResponse>;
/** `index` is the job's position in the request. */
export type ListedOutcome = Shape<typeof resultsResponse>["results"][number];
export type OutcomeRequest = Input<Shape<typeof resultsRequest>["jobs"][number]>;

export type OutcomeOptions = {
  /** How long the server waits for an update, up to "30s". By default it responds at once. */
  readonly wait?: string | undefined;
  readonly signal?: AbortSignal | undefined;
};

export type ResultCalls = {
  /** Returns the outcome of the job's run. If `done` is false, call again. The promise resolves even if the run failed. */
  result(jobId: string, options?: OutcomeOptions & Omit<OutcomeRequest, "job_id">): Promise<JobOutcome>;
  /** Like `result` for up to 1,000 jobs. Returns as soon as any job has an update, and lists only the jobs that do. */
  results(jobs: readonly OutcomeRequest[], options?: OutcomeOptions): Promise<readonly ListedOutcome[]>;
};

export function resultCalls(
  json: <T>(call: ClientCall) => Promise<T>,
  queryOf: (fields: Readonly<Record<string, string | undefined>>) => string,
): ResultCalls {
  const patience = (wait: string | undefined): number => (wait === undefined ? 0 : limits.resultWaitMaxMs);
  return {
    result: (jobId, { signal, ...query } = {}) => {
      const path = `/api/v1/jobs/${encodeURIComponent(jobId)}/result${queryOf(query)}`;
      return json({ method: "GET", path, signal, waitMs: patience(query.wait) });
    },
    results: async (jobs, { wait, signal } = {}) => {
      const call = { method: "POST", path: "/api/v1/results", body: { jobs, wait }, signal, waitMs: patience(wait) } as const;
      return (await json<Shape<typeof resultsResponse>>(call)).results;
    },
  };
}
