// A stale read is a read that one node answers alone, without a majority. This module knows which routes support stale reads, and how old a
// response is.

import type { TransportResponse } from "./transport.ts";

/** `ageMs` is null if the node hasn't caught up with a leader since it started. */
export type StaleAnswer = { readonly node: string; readonly ageMs: number | null };

/** Lets a client accept stale responses for all its reads. */
export type StaleReads = {
  /** Whether to request a stale read on the first attempt. */
  isWanted(): boolean;
  /** Called when a read fails because the cluster has no majority. Return true to retry it as a stale read. */
  fallBack(): boolean;
  /** Called for each stale response. */
  received(answer: StaleAnswer): void;
};

const COLLECTIONS =
  "apply|erasures|jobs|executions|nodes|queues|operations|secrets|calendars|alerts|dead-letters|namespaces|users|groups|tokens|audit|" +
  "counts|suggestions|job-types|job-groups|holds";
const TAKES_CONSISTENCY = new RegExp(`^/api/v1/(?:(?:${COLLECTIONS})(?:[/?]|$)|cluster(?:/backup/schedule|/bodies|/space)?(?:[?]|$))`);
/** A job's result is never read stale, because a lagging node could return the result of an earlier run. */
const RESULT = /^\/api\/v1\/jobs\/[^/?]+\/result(?:\?|$)/;

const NODE_SETTINGS = /^\/api\/v1\/nodes\/[^/?]+\/settings$/;

/** Returns undefined if the route doesn't support stale reads, or the path already sets `consistency`. */
export function stalePathOf(path: string): string | undefined {
  if (!TAKES_CONSISTENCY.test(path) || RESULT.test(path) || NODE_SETTINGS.test(path) || /[?&]consistency=/.test(path)) return undefined;
  return `${path}${path.includes("?") ? "&" : "?"}consistency=stale`;
}

export function staleAnswerOf(response: TransportResponse): StaleAnswer | undefined {
  const age = response.header("pawl-staleness-ms");
  if (age === undefined) return undefined;
  return { node: response.header("pawl-node") ?? "the node", ageMs: Number.isFinite(Number(age)) ? Number(age) : null };
}
