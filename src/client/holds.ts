// Client calls for jobs that `hold: true` has put on hold.

import type { ClientCall } from "./caller.ts";
import type { Changed } from "./types.ts";

export type HoldCalls = {
  /** Returns the ids of up to `limit` jobs that are on hold. */
  onHold(limit?: number): Promise<readonly string[]>;
  /** Ends a job's hold. Unlike `resume`, it leaves a paused job paused. */
  release(jobId: string): Promise<Changed<"changed">>;
};

export function holdCalls(json: <T>(call: ClientCall) => Promise<T>): HoldCalls {
  return {
    onHold: async (limit = 100) => (await json<{ job_ids: string[] }>({ method: "GET", path: `/api/v1/holds?limit=${limit}` })).job_ids,
    release: (jobId) => json({ method: "POST", path: `/api/v1/jobs/${encodeURIComponent(jobId)}/release`, change: true }),
  };
}
