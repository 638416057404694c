// What to tell an operator whose data is damaged. The storage advises a resync, since it can't know that a node has no other members.

import { PawlError } from "../base/errors.ts";
import type { Config } from "./config.ts";
import { isSoleMember } from "./known-members.ts";

export const PRICE_OF_DAMAGE = "finished jobs may run again, and you must repeat any erasures";
export const ACCEPT_DAMAGE = `--accept-damage to take the rows as they are. Then ${PRICE_OF_DAMAGE}`;

const RESYNC = /[;:] (run `pawl resync` to rebuild|resynchronize) this node( from the other members)?(; do not restart it on this data)?/g;

export function isDamage(error: unknown): error is PawlError {
  return error instanceof PawlError && error.code === "quarantined";
}

/** Gives an error about damage this advice instead. */
export function advised(error: unknown, next: string): unknown {
  return isDamage(error) ? new PawlError(error.code, `${error.message.replaceAll(RESYNC, "")}; ${next}`) : error;
}

export function advisedFor(config: Config, error: unknown): unknown {
  if (!isDamage(error) || error.message.search(RESYNC) < 0 || !isSoleMember(config)) return error;
  return advised(error, "run `pawl recover --force-new-cluster` to rebuild this node's database, or restore a backup");
}
