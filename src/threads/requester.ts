// Owns: who asks for a change, and under which key, in the form in which the log has both.

import { hash } from "node:crypto";
import type { Actor, KeyUse } from "../jobs/command.ts";
import type { ChangeOrigin } from "../jobs/views.ts";

export function actorOf({ number = 0, principal, via, from }: ChangeOrigin, node: string): Actor {
  return { number, principal, via, from, node };
}

/** The scope of a key is the principal, the route and the key itself (H11); stored as a hash of fixed length. */
export function keyOf(origin: ChangeOrigin): KeyUse | undefined {
  if (origin.key === undefined) return undefined;
  const scope = hash("sha256", JSON.stringify([origin.number || origin.principal, origin.route, origin.key]));
  const key = { scope, bodyHash: origin.bodyHash ?? "" };
  if (!origin.number) return key;
  // A renewed token has a new number, but the same name. `via` tells a user's own tokens apart.
  return { ...key, nameScope: hash("sha256", JSON.stringify([origin.principal, origin.via, origin.route, origin.key])) };
}
