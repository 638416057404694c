// The error of an attempt that found its node's disk full, and so did no work. The state counts such attempts with the interrupted ones.

type RunCounts = { readonly attempt: number; readonly losses?: number | undefined; readonly error?: string | undefined };

/** It names the attempt, because a run still shows this error after a later attempt was lost. */
export function notStartedError(attempt: number): string {
  return `attempt ${attempt} didn't start, because its node's disk was full`;
}

/** A run keeps only its last error, so this is known only for a run with one attempt. */
export function wasNeverStarted({ attempt, losses, error }: RunCounts): boolean {
  return attempt === 1 && losses === 1 && error === notStartedError(1);
}
