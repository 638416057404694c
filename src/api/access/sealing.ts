// Encrypts text that a client holds for us but must not read or change. Each `purpose` has its own key.

import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import type { Signer, Signers } from "./signers.ts";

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
