// Owns: the signatures of sessions and logins, by keys that every node has: those of users by the cluster's key, the admin's session by his
// token. So every node takes them, none has to remember them, and they end with that key or token.

import { createHmac, timingSafeEqual } from "node:crypto";

export type Seal = {
  /** Of its key, so that two clusters on one host do not take each other's cookies. */
  readonly mark: string;
  sign(text: string): string;
};

const MARK_CHARS = 12;

export class Seals {
  private readonly keys: () => readonly string[];
  private of = "";
  private made: readonly Seal[] = [];

  constructor(keys: () => readonly string[]) {
    this.keys = keys;
  }

  /** Those that are taken; new ones are signed by the first. */
  all(): readonly Seal[] {
    const keys = this.keys();
    const text = keys.join("\n");
    if (text !== this.of) this.made = keys.map(sealOf);
    this.of = text;
    return this.made;
  }

  first(): Seal {
    return this.all()[0] as Seal;
  }

  withMark(mark: string | undefined): Seal | undefined {
    return this.all().find((seal) => seal.mark === mark);
  }

  signerOf(text: string, signature: string): Seal | undefined {
    return this.all().find((seal) => {
      const expected = Buffer.from(seal.sign(text));
      const given = Buffer.from(signature);
      return given.length === expected.length && timingSafeEqual(given, expected);
    });
  }
}

function sealOf(secret: string): Seal {
  const key = createHmac("sha256", secret).update("pawl browser session 1").digest();
  const sign = (text: string): string => createHmac("sha256", key).update(text).digest("base64url");
  return { mark: sign("name").slice(0, MARK_CHARS), sign };
}
