// Signs user logins with the cluster key, and admin sessions with the admin token. Every node has these keys, so any node can verify a
// login without storing it. Retiring a key invalidates everything it signed.

import { createHmac, timingSafeEqual } from "node:crypto";

export type Signer = {
  /** Identifies the key, so two clusters on one host don't mix up their cookies. */
  readonly keyId: string;
  sign(text: string): string;
};

const KEY_ID_CHARS = 12;

export class Signers {
  private readonly keys: () => readonly string[];
  private of = "";
  private made: readonly Signer[] = [];

  constructor(keys: () => readonly string[]) {
    this.keys = keys;
  }

  /** Returns all accepted signers. The first one signs new logins. */
  all(): readonly Signer[] {
    const keys = this.keys();
    const text = keys.join("\n");
    if (text !== this.of) this.made = keys.map(signerOf);
    this.of = text;
    return this.made;
  }

  first(): Signer {
    return this.all()[0] as Signer;
  }

  withKeyId(keyId: string | undefined): Signer | undefined {
    return this.all().find((signer) => signer.keyId === keyId);
  }

  signerOf(text: string, signature: string): Signer | undefined {
    return this.all().find((signer) => {
      const expected = Buffer.from(signer.sign(text));
      const given = Buffer.from(signature);
      return given.length === expected.length && timingSafeEqual(given, expected);
    });
  }
}

function signerOf(secret: string): Signer {
  const key = createHmac("sha256", secret).update("pawl browser session 1").digest();
  const sign = (text: string): string => createHmac("sha256", key).update(text).digest("base64url");
  return { keyId: sign("name").slice(0, KEY_ID_CHARS), sign };
}
