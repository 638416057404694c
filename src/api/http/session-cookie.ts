// Owns: the cookie by which a browser is known. What is in it is access/login-tokens.ts's, the routes are routes/sign-in.ts's.
// (C1) The cookie is signed (access/signers.ts). No script can read or write it (HttpOnly), and no other site can send it (SameSite).
// (C2) Cookies are shared by all ports of a host: its name holds the id of the token's key, so that two clusters do not take each other's.

import type { Inherited, Login, LoginHolder, Logins } from "../access/login-tokens.ts";
import type { Signer, Signers } from "../access/signers.ts";
import type { System } from "../../system.ts";

const SECOND_MS = 1_000;

export type Session = { readonly expiresAtMs: number; readonly cookie: string };

/** Behind a proxy that ends TLS, only the page's origin shows that the browser uses https. The cookie keeps its name. */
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

  /** A new session, with the value of its Set-Cookie header. */
  begin(holder: LoginHolder, inherited?: Inherited): Session {
    const { text, expiresAtMs } = this.logins.begin("browser", holder, inherited);
    return { expiresAtMs, cookie: this.cookie(text, expiresAtMs - this.system.wallMs()) };
  }

  /** The value of a Set-Cookie header that ends a session in the browser. */
  ended(): string {
    return this.cookie("", 0);
  }

  /** The logins in a Cookie header, those under the present name first: a browser may have kept one from before a token was replaced. */
  of(header = ""): Login[] {
    const cookies = header.split(/; ?/);
    return this.signers.all().flatMap((signer) => {
      const name = `${this.nameOf(signer)}=`;
      return cookies.flatMap((each) => (each.startsWith(name) ? (this.logins.read("browser", each.slice(name.length)) ?? []) : []));
    });
  }
}
