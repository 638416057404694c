// Owns: what credentials look like: tokens of users and programs, codes for a new password, and how what is kept of them is compared.
// - Only the hash of a token or a code is kept anywhere: who reads the state or a backup cannot come in by it.
// (K2) A token carries a checksum: one that was cut or mistyped is known as such without a look at anybody's.
// (K3) Hashes are compared in constant time.

import { hash, randomBytes, timingSafeEqual } from "node:crypto";
import { checksum } from "../../base/checksum.ts";

const DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const PREFIX = "pawl_t_";
const [ID_CHARS, SECRET_CHARS, SUM_CHARS, CODE_CHARS] = [12, 43, 6, 20] as const;
const TOKEN = new RegExp(`^(${PREFIX}([0-9A-Za-z]{${ID_CHARS}})_[0-9A-Za-z]{${SECRET_CHARS}})([0-9A-Za-z]{${SUM_CHARS}})$`);
const CODE = new RegExp(`^[0-9A-Za-z]{${CODE_CHARS}}$`);

export type NewToken = { readonly id: string; readonly token: string; readonly hash: string };

/** Each as likely as any other: bytes that would favour some are drawn again. */
function letters(count: number): string {
  let text = "";
  while (text.length < count) {
    for (const byte of randomBytes(count)) text += DIGITS[byte % 64] ?? "";
  }
  return text.slice(0, count);
}

/** Six digits of base 62, which hold 32 bits. */
function sumOf(text: string): string {
  let left = checksum(text);
  let sum = "";
  for (let at = 0; at < SUM_CHARS; at++) {
    sum = `${DIGITS[left % DIGITS.length]}${sum}`;
    left = Math.floor(left / DIGITS.length);
  }
  return sum;
}

export function newToken(): NewToken {
  const id = letters(ID_CHARS);
  const body = `${PREFIX}${id}_${letters(SECRET_CHARS)}`;
  const token = body + sumOf(body);
  return { id, token, hash: hashOf(token) };
}

/** The id by which a token is looked up; undefined for what is no token (K2). */
export function tokenIdIn(text: string): string | undefined {
  const [, body = "", id, sum] = TOKEN.exec(text) ?? [];
  return sum !== undefined && sum === sumOf(body) ? id : undefined;
}

/** `epoch`: see jobs/loginstate.ts. A backup holds the hashes of codes that may have been used since. */
export function newCode(epoch: string): { readonly code: string; readonly hash: string } {
  const code = letters(CODE_CHARS);
  return { code, hash: hashOf(code + epoch) };
}

export function isCode(text: string): boolean {
  return CODE.test(text);
}

export function hashOf(text: string): string {
  return hash("sha256", text);
}

/** (K3) `kept`: as hashOf() made it; undefined is nobody's. */
export function fits(text: string, kept: string | undefined): boolean {
  const given = hashOf(text);
  return timingSafeEqual(Buffer.from(given), Buffer.from(kept?.length === given.length ? kept : hashOf(""))) && kept !== undefined;
}
