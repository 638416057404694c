// Encrypts text that a client holds for us but must not read or change. Each `purpose` has its own key.

import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { Signers, type Signer } from "./login-tokens.ts";
import { PawlError } from "../../base/errors.ts";
import type { Answer, MarkedAnswer, Query } from "../../jobs/views.ts";
import type { Backend } from "../backend.ts";

const CIPHER = "aes-256-gcm";
const [IV_BYTES, TAG_BYTES] = [12, 16] as const;

export function seal(signers: Signers, purpose: string, text: string): string {
  const iv = randomBytes(IV_BYTES);
  const cipher = createCipheriv(CIPHER, deriveKey(signers.first(), purpose), iv);
  const content = Buffer.concat([cipher.update(text), cipher.final()]);
  return Buffer.concat([iv, cipher.getAuthTag(), content]).toString("base64url");
}

/** Returns undefined if none of the signers sealed the text for this purpose. */
export function unseal(signers: Signers, purpose: string, sealed: string): string | undefined {
  const bytes = Buffer.from(sealed, "base64url");
  return signers
    .all()
    .map((signer) => decrypt(deriveKey(signer, purpose), bytes))
    .find((each) => each !== undefined);
}

function deriveKey(signer: Signer, purpose: string): Buffer {
  return Buffer.from(signer.sign(purpose), "base64url");
}

function decrypt(key: Buffer, bytes: Buffer): string | undefined {
  try {
    const decipher = createDecipheriv(CIPHER, key, bytes.subarray(0, IV_BYTES), { authTagLength: TAG_BYTES });
    decipher.setAuthTag(bytes.subarray(IV_BYTES, IV_BYTES + TAG_BYTES));
    return Buffer.concat([decipher.update(bytes.subarray(IV_BYTES + TAG_BYTES)), decipher.final()]).toString();
  } catch {
    return undefined;
  }
}

// Encrypts the cursors that may name a job that the caller can't see. It uses the cluster key, so any member can continue the list.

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
