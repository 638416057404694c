// Converts a request's caller and Idempotency-Key to the form that is stored in the log.

import { hash } from "node:crypto";
import { parseOutboxReceipt } from "../base/derived-ids.ts";
import type { Actor, KeyUse } from "../jobs/command.ts";
import type { ChangeOrigin } from "../jobs/views.ts";

const CALL_ID_CHARS = 32;

export function actorOf({ number = 0, principal, via, from, call }: ChangeOrigin, node: string): Actor {
  if (call === undefined) return { number, principal, via, from, node };
  // The name is part of the hash, so that nobody can stop another's call. The length differs from that of a key's scope.
  const id = hash("sha256", `${principal} ${call.id}`).slice(0, CALL_ID_CHARS);
  return { number, principal, via, from, node, call: { id, copy: call.copy } };
}

/** Scopes an idempotency key to its principal and route (H11), and hashes it to a fixed length for storage. */
export function keyOf(origin: ChangeOrigin): KeyUse | undefined {
  if (origin.key === undefined) return undefined;
  const scope = hash("sha256", JSON.stringify([origin.number || origin.principal, origin.route, origin.key]));
  const isShared = parseOutboxReceipt(origin.key)?.isKey === true;
  const key = { scope, bodyHash: origin.bodyHash ?? "", ...(isShared && { sharedScope: hash("sha256", `${origin.route} ${origin.key}`) }) };
  if (!origin.number) return key;
  // Renewing a token changes `origin.number`, so add a second scope that uses the caller's name. `via` tells a user's tokens apart.
  return { ...key, nameScope: hash("sha256", JSON.stringify([origin.principal, origin.via, origin.route, origin.key])) };
}
