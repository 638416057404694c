// Owns: logins as texts: who it is, until when, and a signature. Nothing of them is kept, so a login writes nothing to the log.
// (L1) A login counts for as long as the user's row does not say otherwise: a new password ends all of them, a logout the one.
// (L2) One of a browser is good as a cookie only, one of the command line as a bearer token only.
// (L3) A session that was made from another credential never outlives it.

import { randomBytes } from "node:crypto";
import type { LoginState } from "../../jobs/loginstate.ts";
import type { Principal } from "../../jobs/tables/principals.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Signers } from "./signers.ts";

const SECOND_MS = 1_000;
const PREFIX = "pawl_s_";
const LOGIN = /^((browser|terminal)\.(\d{1,10})\.(\d{1,10})\.(\d{1,12})\.([\w-]{16})(?:\.([\w-]{16}))?)\.([\w-]{43})$/;

export type LoginKind = "browser" | "terminal";
export type Login = {
  /** Of its user or token; 0 for the admin. */
  readonly number: number;
  readonly serial: number;
  readonly id: string;
  /** The login on a command line from which this session was made. */
  readonly parentId: string | undefined;
  /** Of the key that signed it. */
  readonly keyId: string;
  readonly expiresAtMs: number;
};

/** Which logins of a user, a token or the admin have ended. */
export type Logouts = Pick<Principal, "loginsFrom" | "endedLogins">;
export type LoginHolder = Logouts & Pick<Principal, "number">;
/** What a session takes over from the credential that it is made from (L3). */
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

  /** Undefined for what is none, has ended by itself or is of the other kind (L2). Whether it still counts is countsFor()'s. */
  read(kind: LoginKind, given: string): Login | undefined {
    if (kind === "terminal" && !given.startsWith(PREFIX)) return undefined;
    const [, content = "", of, number, serial, seconds, id = "", parentId, signature = ""] =
      LOGIN.exec(kind === "terminal" ? given.slice(PREFIX.length) : given) ?? [];
    const signer = of === kind ? this.signers.signerOf(content, signature) : undefined;
    const expiresAtMs = Number(seconds) * SECOND_MS;
    if (signer === undefined || expiresAtMs <= this.system.wallMs()) return undefined;
    return { number: Number(number), serial: Number(serial), id, parentId, keyId: signer.keyId, expiresAtMs };
  }
}

/** (L1, L3) */
export function countsFor({ loginsFrom = 0, endedLogins = [] }: Logouts, { serial, id, parentId }: Login): boolean {
  return serial === loginsFrom && !endedLogins.some((ended) => ended.id === id || ended.id === parentId);
}

export function adminLogoutsIn({ adminLogouts }: LoginState): Logouts {
  return JSON.parse(adminLogouts || "{}") as Logouts;
}

/** What changes once this login has ended. */
export function withoutLogin({ loginsFrom = 0, endedLogins = [] }: Logouts, login: Login, nowMs: number): Logouts {
  const ended = [...endedLogins.filter(({ untilMs }) => untilMs > nowMs), { id: login.id, untilMs: login.expiresAtMs }];
  return ended.length > limits.endedLoginsMax ? { loginsFrom: loginsFrom + 1, endedLogins: [] } : { endedLogins: ended };
}
