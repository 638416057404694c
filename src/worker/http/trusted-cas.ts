// Owns: whom http and email jobs believe that a target is who it says: Node's own authorities, the system's, and those of http.ca_file.
// - The system's and the file's are taken up at the first target that Node's own do not know: to read them all takes tenths of a second
//   of this thread, and most nodes never need them.

import tls from "node:tls";
import { buildConnector } from "undici";

/** TLS over sockets that were checked and have their probes set already. */
const common = { allowH2: false, timeout: 0, keepAlive: false } as const;

/** Nobody who is believed has signed this; everything else that is wrong with a certificate is wrong whoever is believed. */
const UNKNOWN_AUTHORITY = new Set([
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "CERT_UNTRUSTED",
]);

export function isUnknownAuthority(error: Error | null): boolean {
  return error !== null && "code" in error && UNKNOWN_AUTHORITY.has(String(error.code));
}

/** Node's, the system's and `own` (PEM). */
export function allAuthorities(own: string | undefined): string[] {
  const known = new Set([...tls.getCACertificates("default"), ...tls.getCACertificates("system")]);
  return own === undefined ? [...known] : [...known, own];
}

export class Authorities {
  /** PEM, besides the others. */
  private readonly own: string | undefined;
  private readonly usual = buildConnector(common);
  private all: buildConnector.connector | undefined;

  constructor(own: string | undefined) {
    this.own = own;
  }

  /** Speaks TLS over the socket that it is given. */
  get encrypt(): buildConnector.connector {
    return this.all ?? this.usual;
  }

  /** What believes more than `encrypt` did; undefined where nobody is left to ask. */
  beyond(encrypt: buildConnector.connector): buildConnector.connector | undefined {
    if (encrypt === this.all) return undefined;
    if (this.all === undefined) {
      this.all = buildConnector({ ...common, secureContext: tls.createSecureContext({ ca: allAuthorities(this.own) }) });
    }
    return this.all;
  }
}
