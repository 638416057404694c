// Error messages for attempts that were handed back without counting as failures. This happens if the node's disk is full, if the
// cluster can't store the run's steps yet, or if an HTTP job's target is unreachable.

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

/** Starts the error of an attempt that its worker hands back, so that one with newer code can take it (H16.17). */
export const UNREADABLE = "can't read the payload";

const UNSENT = "request not sent: ";
/** Why else a node hands back a request: its circuit breaker is open, or it is a worker that is too old. */
const HELD_BACK = [/^\S+ not attempted because \d+ connections in a row failed; /, /^the worker \S+ runs an older version of Pawl /];
/** A worker hands these back only for a while, and then fails them with the same text. */
const REFUSED_BY_WORKER = /^on the worker \S+ (?:\S+ has an address that )?HTTP jobs may not reach/;

export function unsentError(error: string): string {
  return UNSENT + error;
}

/** If the run's error is about a request that was never sent and used no attempt, returns the reason. */
export function whyUnsent({ attempt, losses, error = "" }: RunCounts): string | undefined {
  if (losses === undefined) return undefined;
  if (error.startsWith(UNSENT)) return error.slice(UNSENT.length);
  if (attempt === losses && REFUSED_BY_WORKER.test(error)) return error;
  return HELD_BACK.some((form) => form.test(error)) ? error : undefined;
}

const REFUSED_BY_GUARD = /^(?:on the worker \S+ )?(?:\S+ has an address that )?HTTP jobs may not reach/;

/** Whether an HTTP job's attempt ended with this error because its node didn't even try to connect. */
export function wasNeverTried(error: string): boolean {
  return REFUSED_BY_GUARD.test(error) || HELD_BACK.some((form) => form.test(error));
}

/** Whether an HTTP job's error is what a proxy answers while the application behind it restarts. */
export function isUnavailable(error: string): boolean {
  return /^HTTP 50[23]\b/.test(error);
}

export const NODE_LEFT = "its node left; it may have done part of its work";

/** Whether an attempt was handed back only because its worker stopped, as in a deployment. */
export function wasWorkerStopping(error: string): boolean {
  return error === NODE_LEFT || /^(?:declined|interrupted) by its worker$/.test(error);
}
