// Owns: which reads can be answered by one node alone, and how a client asks for that and learns how old the answer is.

import type { TransportResponse } from "./transport.ts";

/** `ageMs` is null if the node hasn't caught up with a leader since it started. */
export type StaleAnswer = { readonly node: string; readonly ageMs: number | null };

/** Lets a client accept stale answers for all its reads. */
export type StaleReads = {
  /** Whether to ask for a stale answer right away. */
  isWanted(): boolean;
  /** Called when no majority confirmed a read. Returns whether to ask for a stale answer instead. */
  fallBack(): boolean;
  /** Called for each stale answer. */
  received(answer: StaleAnswer): void;
};

const COLLECTIONS =
  "apply|jobs|executions|nodes|queues|operations|secrets|calendars|alerts|dead-letters|namespaces|users|groups|tokens|audit";
const TAKES_CONSISTENCY = new RegExp(`^/api/v1/(?:(?:${COLLECTIONS})(?:[/?]|$)|cluster(?:[?]|$))`);

/** Undefined if the route has no stale answers, or the path already names a consistency. */
export function stalePathOf(path: string): string | undefined {
  if (!TAKES_CONSISTENCY.test(path) || /[?&]consistency=/.test(path)) return undefined;
  return `${path}${path.includes("?") ? "&" : "?"}consistency=stale`;
}

export function staleAnswerOf(response: TransportResponse): StaleAnswer | undefined {
  const age = response.header("pawl-staleness-ms");
  if (age === undefined) return undefined;
  return { node: response.header("pawl-node") ?? "the node", ageMs: Number.isFinite(Number(age)) ? Number(age) : null };
}
