// Generates and verifies API tokens and password reset codes.
// - Only hashes are stored, so reading the state or a backup doesn't reveal a usable token or code.
// (K2) A token includes a checksum, so a truncated or mistyped one is detected without a lookup.
// (K3) Hashes are compared in constant time.

import { randomBytes, timingSafeEqual } from "node:crypto";
import { checksum, digest } from "../../base/checksum.ts";

const DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const PREFIX = "pawl_t_";
const [ID_CHARS, SECRET_CHARS, SUM_CHARS, CODE_CHARS] = [12, 43, 6, 20] as const;
const TOKEN = new RegExp(`^(${PREFIX}([0-9A-Za-z]{${ID_CHARS}})_[0-9A-Za-z]{${SECRET_CHARS}})([0-9A-Za-z]{${SUM_CHARS}})$`);
const CODE = new RegExp(`^[0-9A-Za-z]{${CODE_CHARS}}$`);

export type NewToken = { readonly id: string; readonly token: string; readonly hash: string };

/** Returns random base-62 characters, using rejection sampling to avoid bias. */
function randomBase62(count: number): string {
  let text = "";
  while (text.length < count) {
    for (const byte of randomBytes(count)) text += DIGITS[byte % 64] ?? "";
  }
  return text.slice(0, count);
}

function encodeChecksum(text: string): string {
  let left = checksum(text);
  let sum = "";
  for (let at = 0; at < SUM_CHARS; at++) {
    sum = `${DIGITS[left % DIGITS.length]}${sum}`;
    left = Math.floor(left / DIGITS.length);
  }
  return sum;
}

export function newToken(): NewToken {
  const id = randomBase62(ID_CHARS);
  const body = `${PREFIX}${id}_${randomBase62(SECRET_CHARS)}`;
  const token = body + encodeChecksum(body);
  return { id, token, hash: digest(token) };
}

/** Returns the token's lookup id, or undefined if its format or checksum is wrong (K2). */
export function parseTokenId(text: string): string | undefined {
  const [, body = "", id, sum] = TOKEN.exec(text) ?? [];
  return sum !== undefined && sum === encodeChecksum(body) ? id : undefined;
}

/** Makes a reset code. Its hash includes the login epoch (jobs/access/logins.ts), so restoring a backup can't revive used codes. */
export function newCode(epoch: string): { readonly code: string; readonly hash: string } {
  const code = randomBase62(CODE_CHARS);
  return { code, hash: digest(code + epoch) };
}

export function isCode(text: string): boolean {
  return CODE.test(text);
}

export function matchesHash(text: string, stored: string | undefined): boolean {
  const given = digest(text);
  return timingSafeEqual(Buffer.from(given), Buffer.from(stored?.length === given.length ? stored : digest(""))) && stored !== undefined;
}
