// Exponential backoff for Pawl's own retries and polls. A job's retry policy is in planner/retry.ts.

import { SECOND_MS } from "./duration.ts";

/**
 * The delay after `retries` earlier delays: it starts at `minMs` and doubles up to `maxMs`. A `random` number from 0 to 1 shortens it by up
 * to half, so that callers that failed together don't retry together.
 */
export function backoffMs(retries: number, minMs: number, maxMs: number, random = 1): number {
  return Math.min(maxMs, minMs * 2 ** retries) * (0.5 + random / 2);
}

// Reads a Retry-After header.

/** Returns 0 if there is no delay. A date is measured against the response's own, because the two machines' clocks may differ. */
export function retryAfterMs(header: (name: string) => string | undefined, wallMs: number): number {
  const asked = header("retry-after")?.trim() ?? "";
  if (/^\d+$/.test(asked)) return Number(asked) * SECOND_MS;
  if (!asked.endsWith(" GMT")) return 0;
  return Date.parse(asked) - (Date.parse(header("date") ?? "") || wallMs) || 0;
}
