// Encrypts the cursors that may name a job that the caller can't see. It uses the cluster key, so any member can continue the list.

import { PawlError } from "../../base/errors.ts";
import type { Answer, MarkedAnswer, Query } from "../../jobs/views.ts";
import type { Backend } from "../backend.ts";
import { seal, unseal } from "./sealing.ts";
import { Signers } from "./signers.ts";

/** No plain cursor starts like this, because job ids have no "*". */
const PREFIX = "x:*";
const PURPOSE = "key of cursors";
/** Padding hides the exact length of the id. */
const BLOCK_CHARS = 64;

export function withPlainCursor(backend: Backend, query: Query): Query {
  if (!("cursor" in query) || query.cursor?.startsWith(PREFIX) !== true) return query;
  const cursor = unseal(signersOf(backend), PURPOSE, query.cursor.slice(PREFIX.length))?.trimEnd();
  if (cursor === undefined) throw new PawlError("invalid", "cursor: invalid or expired; start again without it", { field: "cursor" });
  return { ...query, cursor };
}

export function withSealedCursor(backend: Backend, answer: MarkedAnswer): Answer {
  if (answer.privateCursor === undefined) return answer;
  const { privateCursor: plain, ...rest } = answer;
  const cursor = PREFIX + seal(signersOf(backend), PURPOSE, plain.padEnd(Math.ceil(plain.length / BLOCK_CHARS) * BLOCK_CHARS));
  return ("page" in rest ? { ...rest, page: { ...rest.page, cursor } } : { ...rest, cursor }) as Answer;
}

function signersOf(backend: Backend): Signers {
  const keys = backend.clusterKeys();
  if (keys.length === 0) throw new PawlError("unavailable", "this node doesn't have the cluster key yet; retry shortly");
  return new Signers(() => keys);
}
