// Why an attempt failed or was handed back, where that changes what the cluster does, and the errors that say so to people.

/**
 * - `unavailable`: an HTTP job got what a proxy answers while the application behind it restarts.
 * - `forbidden`: the node may not reach the target's address, so it didn't try.
 * - `held_back`: the node didn't try either, because its circuit breaker is open or it is too old for the job.
 * - `unreadable`: the worker can't read the payload, and one with newer code may (H16.17).
 * - `stopping`: the worker stopped, as in a deployment.
 *
 * The order is part of the log's format.
 */
export const resultCauses = ["unavailable", "forbidden", "held_back", "unreadable", "stopping"] as const;
export type ResultCause = (typeof resultCauses)[number];

/** Includes the attempt number, because the run keeps showing this error if a later attempt is lost. */
export function notStartedError(attempt: number): string {
  return `attempt ${attempt} didn't start, because its node's disk was full`;
}

export const NO_ROOM_FOR_STEPS = "no room for its steps yet";

/** Workers that take jobs over HTTP start their error with this, as docs/http-workers.md tells them to. */
export const UNREADABLE = "can't read the payload";

export const UNSENT = "request not sent: ";

export const NODE_LEFT = "its node left; it may have done part of its work";
