// Exponential backoff for Pawl's own retries and polls. A job's retry policy is in planner/retry.ts.

/**
 * The delay after `retries` earlier delays: it starts at `minMs` and doubles up to `maxMs`. A `random` number from 0 to 1 shortens it by up
 * to half, so that callers that failed together don't retry together.
 */
export function backoffMs(retries: number, minMs: number, maxMs: number, random = 1): number {
  return Math.min(maxMs, minMs * 2 ** retries) * (0.5 + random / 2);
}
