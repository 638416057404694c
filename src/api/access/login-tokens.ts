// Stateless login tokens that hold an identity, an expiry and a signature. They aren't stored, so issuing one needs no log write.
// (L1) Revocations are recorded in the user's row. A new password revokes all of the user's logins, and a logout revokes only one.
// (L2) A browser login works only as a cookie, and a CLI login only as a bearer token.
// (L3) A session created from another credential never outlives that credential.

import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import type { LoginState } from "../../jobs/access/logins.ts";
import type { Principal } from "../../jobs/access/principals.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { SECOND_MS } from "../../base/duration.ts";

const PREFIX = "pawl_s_";
const LOGIN = /^((browser|terminal)\.(\d{1,10})\.(\d{1,10})\.(\d{1,12})\.([\w-]{16})(?:\.([\w-]{16}))?)\.([\w-]{43})$/;

export type LoginKind = "browser" | "terminal";
export type Login = {
  /** The number of the user or token, or 0 for the admin. */
  readonly number: number;
  readonly serial: number;
  readonly id: string;
  /** The CLI login that this session was created from. */
  readonly parentId: string | undefined;
  readonly keyId: string;
  readonly expiresAtMs: number;
};

/** The revoked logins of a user, a token or the admin. */
export type Logouts = Pick<Principal, "loginsFrom" | "endedLogins">;
export type LoginHolder = Logouts & Pick<Principal, "number">;
/** The fields that a session inherits from its parent credential (L3). */
export type Inherited = { readonly [Field in "id" | "parentId" | "keyId" | "expiresAtMs"]?: Login[Field] | undefined };

export class Logins {
  private readonly signers: Signers;
  private readonly system: Pick<System, "wallMs">;

  constructor(signers: Signers, system: Pick<System, "wallMs">) {
    this.signers = signers;
    this.system = system;
  }

  begin(kind: LoginKind, holder: LoginHolder, inherited: Inherited = {}): { readonly text: string; readonly expiresAtMs: number } {
    const { id = randomBytes(12).toString("base64url"), parentId, keyId, expiresAtMs = Infinity } = inherited;
    const validMs = kind === "browser" ? limits.browserLoginMs : limits.loginMs;
    const seconds = Math.floor(Math.min(this.system.wallMs() + validMs, expiresAtMs) / SECOND_MS);
    const content = [kind, holder.number, holder.loginsFrom ?? 0, seconds, id, parentId ?? []].flat().join(".");
    const text = `${content}.${(this.signers.withKeyId(keyId) ?? this.signers.first()).sign(content)}`;
    return { text: kind === "terminal" ? PREFIX + text : text, expiresAtMs: seconds * SECOND_MS };
  }

  /** Returns undefined if the token is invalid, expired or of the wrong kind (L2). `isLoginValid` checks for revocation. */
  read(kind: LoginKind, given: string): Login | undefined {
    if (kind === "terminal" && !given.startsWith(PREFIX)) return undefined;
    const [, content = "", tokenKind, number, serial, seconds, id = "", parentId, signature = ""] =
      LOGIN.exec(kind === "terminal" ? given.slice(PREFIX.length) : given) ?? [];
    const signer = tokenKind === kind ? this.signers.signerOf(content, signature) : undefined;
    const expiresAtMs = Number(seconds) * SECOND_MS;
    if (signer === undefined || expiresAtMs <= this.system.wallMs()) return undefined;
    return { number: Number(number), serial: Number(serial), id, parentId, keyId: signer.keyId, expiresAtMs };
  }
}

export function isLoginValid({ loginsFrom = 0, endedLogins = [] }: Logouts, { serial, id, parentId }: Login): boolean {
  return serial === loginsFrom && !endedLogins.some((ended) => ended.id === id || ended.id === parentId);
}

export function adminLogoutsIn({ adminLogouts }: LoginState): Logouts {
  return JSON.parse(adminLogouts || "{}") as Logouts;
}

/** Returns the field updates that revoke this login. */
export function withoutLogin({ loginsFrom = 0, endedLogins = [] }: Logouts, login: Login, nowMs: number): Logouts {
  const ended = [...endedLogins.filter(({ untilMs }) => untilMs > nowMs), { id: login.id, untilMs: login.expiresAtMs }];
  return ended.length > limits.endedLoginsMax ? { loginsFrom: loginsFrom + 1, endedLogins: [] } : { endedLogins: ended };
}

// Signs user logins with the cluster key, and admin sessions with the admin token. Every node has these keys, so any node can verify a
// login without storing it. Retiring a key invalidates everything it signed.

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
