// Encrypts secrets for the log and decrypts them for attempts.
// (V1) The log, responses and backups contain only ciphertext: AES-256-GCM with a key derived from the cluster key. The namespace and name
//      are authenticated too, so one secret can't be passed off as another.

import { createCipheriv, createDecipheriv, hkdfSync } from "node:crypto";
import { digest } from "../../base/checksum.ts";
import { PawlError } from "../../base/errors.ts";
import { pause } from "../../base/pause.ts";
import { orElse } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

const CIPHER = "aes-256-gcm";
export const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const FORMAT_VERSION = "1";

/** `id` is a prefix of the key's fingerprint. The state machine rejects a secret whose key id doesn't match the cluster's key. */
type Key = { readonly id: string; readonly bytes: Uint8Array };

export class Vault {
  private keys: readonly Key[] = [];
  /** The current cluster key, then earlier ones. Empty until this node has the current key. */
  clusterKeys: readonly string[] = [];
  private opening = new AbortController();

  take(clusterKeys: readonly string[]): void {
    this.clusterKeys = clusterKeys;
    this.keys = clusterKeys.map((key) => ({
      id: digest(key).slice(0, 8),
      bytes: new Uint8Array(hkdfSync("sha256", key, "", "pawl secrets", 32)),
    }));
    if (!this.isOpen) return;
    this.opening.abort();
    this.opening = new AbortController();
  }

  /** A node is ready a moment before it has the key. Also resolves if none arrives in time. */
  async awaitKey(system: System): Promise<void> {
    if (!this.isOpen) await pause(system, limits.clusterKeyWaitMs, this.opening.signal);
  }

  get isOpen(): boolean {
    return this.keys.length > 0;
  }

  /** Throws upgrade_pending if there is no key yet. */
  needKey(): Key {
    const [key] = this.keys;
    if (key !== undefined) return key;
    const why = "not every member has the cluster key yet: all members must be reachable";
    throw new PawlError("upgrade_pending", `${why}; \`pawl cluster status\` shows which are missing`);
  }

  /** `nonce` must be random and never reused. */
  encrypt(namespace: string, name: string, value: string, nonce: Uint8Array): string {
    const key = this.needKey();
    const cipher = createCipheriv(CIPHER, key.bytes, nonce).setAAD(associatedData(namespace, name));
    const bytes = Buffer.concat([nonce, cipher.update(value, "utf8"), cipher.final(), cipher.getAuthTag()]);
    return `${FORMAT_VERSION}.${key.id}.${bytes.toString("base64url")}`;
  }

  isNewest(ciphertext: string): boolean {
    return ciphertext.split(".")[1] === this.keys[0]?.id;
  }

  /** Returns undefined if the secret was encrypted with an unknown key or under a different name. */
  decrypt(namespace: string, name: string, ciphertext: string): string | undefined {
    const [form, keyId, text = ""] = ciphertext.split(".");
    const key = this.keys.find((each) => each.id === keyId);
    const bytes = Buffer.from(text, "base64url");
    if (form !== FORMAT_VERSION || key === undefined || bytes.length < NONCE_BYTES + TAG_BYTES) return undefined;
    const decipher = createDecipheriv(CIPHER, key.bytes, bytes.subarray(0, NONCE_BYTES)).setAAD(associatedData(namespace, name));
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    return orElse(() => decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES), undefined, "utf8") + decipher.final("utf8"), undefined);
  }
}

function associatedData(namespace: string, name: string): Uint8Array {
  return Buffer.from(JSON.stringify([namespace, name]));
}
