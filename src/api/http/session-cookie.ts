// Builds and reads the browser's session cookie.
// (C1) The cookie is signed, hidden from scripts (HttpOnly) and never sent from other sites (SameSite).
// (C2) All ports of a host share cookies, so the name includes the signing key's id to keep two clusters apart.

import { SECOND_MS } from "../../base/duration.ts";
import type { Inherited, Login, LoginHolder, Logins, Signer, Signers } from "../access/login-tokens.ts";
import type { System } from "../../system.ts";

export type Session = { readonly expiresAtMs: number; readonly cookie: string };

/**
 * Marks the cookie as Secure if the request's origin is https. Behind a proxy, only the origin tells us that the browser uses TLS. The
 * cookie's name doesn't get the "__Host-" prefix, which is used only when the node itself serves TLS.
 */
export function securedFor(origin: string | undefined, cookie: string): string {
  return origin?.startsWith("https://") === true && !cookie.endsWith("; Secure") ? `${cookie}; Secure` : cookie;
}

export class Sessions {
  readonly logins: Logins;
  private readonly signers: Signers;
  private readonly hasTls: boolean;
  private readonly attributes: string;
  private readonly system: Pick<System, "wallMs">;

  constructor(signers: Signers, logins: Logins, hasTls: boolean, system: Pick<System, "wallMs">) {
    this.signers = signers;
    this.logins = logins;
    this.hasTls = hasTls;
    this.attributes = `; Path=/; HttpOnly; SameSite=Strict${hasTls ? "; Secure" : ""}`;
    this.system = system;
  }

  private nameOf({ keyId }: Signer): string {
    return `${this.hasTls ? "__Host-" : ""}pawl-${keyId}`;
  }

  private cookie(value: string, validMs: number): string {
    return `${this.nameOf(this.signers.first())}=${value}; Max-Age=${Math.ceil(validMs / SECOND_MS)}${this.attributes}`;
  }

  begin(holder: LoginHolder, inherited?: Inherited): Session {
    const { text, expiresAtMs } = this.logins.begin("browser", holder, inherited);
    return { expiresAtMs, cookie: this.cookie(text, expiresAtMs - this.system.wallMs()) };
  }

  /** Returns the Set-Cookie value that clears the session. */
  ended(): string {
    return this.cookie("", 0);
  }

  /** Parses the logins in a Cookie header. After a key rotation there can be several. The login for the current key comes first. */
  of(header = ""): Login[] {
    const cookies = header.split(/; ?/);
    return this.signers.all().flatMap((signer) => {
      const name = `${this.nameOf(signer)}=`;
      return cookies.flatMap((each) => (each.startsWith(name) ? (this.logins.read("browser", each.slice(name.length)) ?? []) : []));
    });
  }
}
