// The upstream runs that an execution depends on, as its handler sees them.

import type { UpstreamRun } from "../jobs/about.ts";

/** An upstream execution that the current one depends on. */
export type FollowedRun = {
  readonly jobId: string;
  /** Absent when the upstream run's record has aged out of the history. */
  readonly executionId?: string | undefined;
  readonly status: string;
  /** What the upstream run returned, if its job has `keep_result`. Reading this property throws if the result was omitted. */
  readonly result?: unknown;
  /** Why the result is unavailable even though the run returned one, for example because it exceeded 256 KiB. */
  readonly resultOmitted?: string | undefined;
  /** Why the upstream run didn't complete. */
  readonly error?: string | undefined;
};

export function followedRun({ jobId, executionId, status, result, resultOmitted, error }: UpstreamRun): FollowedRun {
  const run = { jobId, ...(executionId !== undefined && { executionId }), status, ...(error !== undefined && { error }) };
  if (resultOmitted === undefined) return result === undefined ? run : { ...run, result: JSON.parse(result) as unknown };
  const get = (): never => {
    throw new Error(`the result of ${jobId} was omitted: ${resultOmitted}. To go on without it, check resultOmitted first`);
  };
  // The property isn't enumerable, so logging or copying the run doesn't read it.
  return Object.defineProperty({ ...run, resultOmitted }, "result", { get, configurable: true });
}
