// Follows one run until it ends, and fetches a job's dead letter.

import { useEffect, useState } from "preact/hooks";
import type { DeadLetter, Execution } from "../app/types.ts";
import { to } from "../app/url.ts";
import { abortableAfter, useQuery, type QueryResult } from "../app/use-query.ts";
import { isOpen } from "../jobs/last-run.ts";

/** A run with more steps than this is polled less often, because every response includes all of its steps. */
const FEW_STEPS = 100;
const SETTLE_MS = 1_500;

/** A finished run can still be set aside, and its hook and children can change. */
function pollMsOf(run: Execution): number {
  const { steps = [], waits = [], hook, children } = run;
  if (isOpen(run)) return steps.length + waits.length > FEW_STEPS ? 5_000 : 1_000;
  if (hook?.status === "queued" || hook?.status === "running") return 1_000;
  return children !== undefined || (hook !== undefined && hook.status !== "completed") ? 5_000 : 60_000;
}

export function useRun(id: string | null | undefined): QueryResult<Execution> {
  const [[slowId, slowMs], slowDown] = useState<readonly [typeof id, number]>([undefined, 0]);
  const pollMs = slowId === id ? slowMs : 1_000;
  const result = useQuery<Execution>(id ? `/executions/${encodeURIComponent(id)}` : undefined, pollMs, true);
  const run = result.body?.execution_id === id ? result.body : undefined;
  const wantedMs = run === undefined ? pollMs : pollMsOf(run);
  if (wantedMs !== pollMs) slowDown([id, wantedMs]);
  return { ...result, body: run };
}

/** Returns why buttons are disabled just after a run has ended, so that a late click on Cancel can't start another run. */
export function useJustEnded(isLive: boolean): string | undefined {
  const [wasLive, setWasLive] = useState(isLive);
  useEffect(() => (isLive ? setWasLive(true) : abortableAfter(SETTLE_MS, () => setWasLive(false))), [isLive]);
  return wasLive && !isLive ? "This run has finished" : undefined;
}

export function useDeadLetter(jobId: string | undefined): Omit<QueryResult<DeadLetter>, "next"> & { readonly isLoading: boolean } {
  // One result is enough for this prefix search, because an exact id match sorts first.
  const result = useQuery<DeadLetter[]>(jobId && to(["dead-letters"], { prefix: jobId, limit: 1 }));
  const isLoading = jobId !== undefined && (result.body ?? result.error) === undefined;
  return { ...result, body: result.body?.find(({ job_id: id }) => id === jobId), isLoading };
}
