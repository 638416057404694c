// Error messages for attempts that were handed back without counting as failures. This happens if the node's disk is full, or if the
// cluster can't store the run's steps yet.

type RunCounts = { readonly attempt: number; readonly losses?: number | undefined; readonly error?: string | undefined };

/** Includes the attempt number, because the run keeps showing this error if a later attempt is lost. */
export function notStartedError(attempt: number): string {
  return `attempt ${attempt} didn't start, because its node's disk was full`;
}

/** True if a full disk kept the run's only attempt from starting. Always false after a retry, as earlier errors aren't kept. */
export function wasNeverStarted({ attempt, losses, error }: RunCounts): boolean {
  return attempt === 1 && losses === 1 && error === notStartedError(1);
}

export const NO_ROOM_FOR_STEPS = "no room for its steps yet";

/**
 * Whether a worker handed the attempt back because the cluster must be upgraded before it supports steps. The only way to tell is to match
 * the worker's error message.
 */
export function awaitsUpgrade({ losses, error = "" }: Omit<RunCounts, "attempt">): boolean {
  return losses !== undefined && /\bmembers?\b.{0,40}\bupgraded\b/.test(error);
}
