// Owns: how secrets are encrypted for the log, and decrypted for an attempt. Where they are kept is src/jobs/apply/applyaccess.ts's,
// which key the cluster has src/cluster/members/clusterkey.ts's.
// (V1) The log, answers and backups have only what is encrypted: AES-256-GCM by a key that is made from the cluster's. Namespace and name
//      are authenticated with it, so that no secret can be given out as another one.

import { createCipheriv, createDecipheriv, hkdfSync } from "node:crypto";
import { digest } from "../../base/checksum.ts";
import { PawlError } from "../../base/errors.ts";

const CIPHER = "aes-256-gcm";
export const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const FORM = "1";

/** `id`: what its fingerprint in the state begins with; apply takes no secret with another one. */
type Key = { readonly id: string; readonly bytes: Uint8Array };

export class Vault {
  private keys: readonly Key[] = [];
  /** The cluster's key, then those before it; none until this node has the one that counts. */
  clusterKeys: readonly string[] = [];

  take(clusterKeys: readonly string[]): void {
    this.clusterKeys = clusterKeys;
    this.keys = clusterKeys.map((key) => ({
      id: digest(key).slice(0, 8),
      bytes: new Uint8Array(hkdfSync("sha256", key, "", "pawl secrets", 32)),
    }));
  }

  get isOpen(): boolean {
    return this.keys.length > 0;
  }

  /** Throws upgrade_pending while there is none. */
  needKey(): Key {
    const [key] = this.keys;
    if (key !== undefined) return key;
    const why = "not every member has the cluster key yet: all members must be reachable and run the same newer version of Pawl";
    throw new PawlError("upgrade_pending", `${why}; \`pawl cluster status\` shows which are missing`);
  }

  /** `nonce`: random, and never used before. */
  encrypt(namespace: string, name: string, value: string, nonce: Uint8Array): string {
    const key = this.needKey();
    const cipher = createCipheriv(CIPHER, key.bytes, nonce).setAAD(aboutOf(namespace, name));
    const bytes = Buffer.concat([nonce, cipher.update(value, "utf8"), cipher.final(), cipher.getAuthTag()]);
    return `${FORM}.${key.id}.${bytes.toString("base64url")}`;
  }

  /** Whether it was encrypted by the key that the cluster has now. */
  isNewest(ciphertext: string): boolean {
    return ciphertext.split(".")[1] === this.keys[0]?.id;
  }

  /** Undefined when it was encrypted by a key that this cluster has not, or for another name. */
  decrypt(namespace: string, name: string, ciphertext: string): string | undefined {
    const [form, keyId, text = ""] = ciphertext.split(".");
    const key = this.keys.find((each) => each.id === keyId);
    const bytes = Buffer.from(text, "base64url");
    if (form !== FORM || key === undefined || bytes.length < NONCE_BYTES + TAG_BYTES) return undefined;
    const decipher = createDecipheriv(CIPHER, key.bytes, bytes.subarray(0, NONCE_BYTES)).setAAD(aboutOf(namespace, name));
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    try {
      return decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES), undefined, "utf8") + decipher.final("utf8");
    } catch {
      return undefined;
    }
  }
}

function aboutOf(namespace: string, name: string): Uint8Array {
  return Buffer.from(JSON.stringify([namespace, name]));
}
