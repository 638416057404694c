// Encrypts the state of a login in progress, using a key that all nodes share. The CLI or a browser cookie holds the encrypted state, so
// the nodes store nothing. A browser can finish only a login that it started, which prevents login CSRF.

import { limits } from "../../limits.ts";
import { seal, unseal } from "../access/sealing.ts";
import type { Signers } from "../access/signers.ts";

export type PendingLogin = { readonly verifier: string; readonly expiresAtMs: number } & (
  | { readonly flow: "dashboard" | "browser"; readonly state: string; readonly nonce: string; readonly back?: string }
  | { readonly flow: "device"; readonly deviceCode: string }
);

const PURPOSE = "key of pending company logins";
const NAME_CHARS = 12;

export function sealPending(signers: Signers, pending: PendingLogin): string {
  return seal(signers, PURPOSE, JSON.stringify(pending));
}

/** Returns undefined if the text wasn't encrypted by this cluster or has expired. */
export function openPending(signers: Signers, text: string, nowMs: number): PendingLogin | undefined {
  const json = unseal(signers, PURPOSE, text);
  const pending = json === undefined ? undefined : (JSON.parse(json) as PendingLogin);
  return pending !== undefined && pending.expiresAtMs > nowMs ? pending : undefined;
}

/** Keeps one cookie per pending login, named after its OAuth `state`, because several tabs may renew their session at once. */
export class PendingCookies {
  private readonly prefix: string;
  private readonly attributes: string;

  constructor(isSecure: boolean) {
    this.prefix = `${isSecure ? "__Host-" : ""}pawl-login-`;
    this.attributes = `; Path=/; HttpOnly; SameSite=Strict${isSecure ? "; Secure" : ""}`;
  }

  /** Returns the Set-Cookie values for this login. They also clear the oldest abandoned logins, so the header stays small enough. */
  add(state: string, sealed: string, header: string | undefined): string[] {
    const names = this.in(header).map(([name]) => name);
    const dropped = names.slice(0, Math.max(0, names.length + 1 - limits.companyPendingCookiesMax));
    return [this.cookie(this.nameOf(state), sealed, limits.companyPendingMs), ...dropped.map((name) => this.cookie(name, "", 0))];
  }

  find(state: string, header: string | undefined): string | undefined {
    return this.in(header).find(([name]) => name === this.nameOf(state))?.[1];
  }

  drop(state: string): string {
    return this.cookie(this.nameOf(state), "", 0);
  }

  private nameOf(state: string): string {
    return this.prefix + state.slice(0, NAME_CHARS);
  }

  private cookie(name: string, value: string, validMs: number): string {
    return `${name}=${value}; Max-Age=${validMs / 1_000}${this.attributes}`;
  }

  /** Returns the pending-login cookies in the order browsers send them: oldest first. */
  private in(header = ""): (readonly [name: string, value: string])[] {
    return header.split(/; ?/).flatMap((each) => {
      const [, name = "", value = ""] = /^([\w-]+)=([\w-]*)$/.exec(each) ?? [];
      return name.startsWith(this.prefix) ? [[name, value] as const] : [];
    });
  }
}
