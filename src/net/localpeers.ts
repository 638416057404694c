// Authenticates peers on the same machine when links have no TLS, since any local process can connect.
// - A peer is trusted if it runs as the same user or as root. Any other peer must prove that it has the admin token by signing a nonce.
// - Each end checks the other.

import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http2";
import { limits } from "../limits.ts";
import { readFileSync } from "node:fs";
import { orElse } from "../base/values.ts";

export type NeighbourOptions = {
  /** This node's admin tokens, if any. The node signs its proofs with the first token. */
  readonly secrets: () => readonly string[];
  readonly usersAt?: ((ends: PortPair) => readonly number[] | undefined) | undefined;
};

/** The signature covers sender, receiver and handshake role, so the other end can't replay it. */
type ProofScope = { readonly from: string; readonly to: string; readonly lane: string; readonly part: "hello" | "answer" };

const NONCE_HEADER = "pawl-drawn";
const PROOF_HEADER = "pawl-proof";
const NONCE_PATTERN = /^[0-9a-f]{32}$/;

export class Neighbours {
  private readonly options: NeighbourOptions;
  /** The nonces sent to peers. Each one is kept until the peer signs it and sends it back. */
  private readonly drawn = new Map<string, string>();

  constructor(options: NeighbourOptions) {
    this.options = options;
  }

  /** Whether the peer runs as this user or root. Also true if the OS can't tell. */
  isOwn(ends: PortPair): boolean {
    const users = (this.options.usersAt ?? usersAt)(ends);
    return users === undefined || (users.length > 0 && users.every((user) => user === 0 || user === process.geteuid?.()));
  }

  ask(scope: ProofScope): Record<string, string> {
    const nonce = randomBytes(16).toString("hex");
    const key = scopeKey(scope);
    this.drawn.delete(key);
    this.drawn.set(key, nonce);
    for (const oldest of this.drawn.keys()) {
      if (this.drawn.size <= limits.linkConnectionsMax) break;
      this.drawn.delete(oldest);
    }
    return { [NONCE_HEADER]: nonce };
  }

  /** Returns the nonce that the peer sent as a challenge. We sign it the next time we authenticate. */
  askedIn(headers: IncomingHttpHeaders): string | undefined {
    const nonce = headers[NONCE_HEADER];
    return typeof nonce === "string" && NONCE_PATTERN.test(nonce) ? nonce : undefined;
  }

  /** Returns the headers that answer a challenge, or none if there is no token. */
  prove(nonce: string | undefined, scope: ProofScope): Record<string, string> {
    const [secret] = nonce === undefined ? [] : this.options.secrets();
    return secret === undefined || nonce === undefined ? {} : { [PROOF_HEADER]: signature(secret, nonce, scope).toString("hex") };
  }

  /** Each nonce can be used only once. */
  hasProven(headers: IncomingHttpHeaders, scope: ProofScope): boolean {
    const nonce = this.drawn.get(scopeKey(scope));
    const proof = Buffer.from(String(headers[PROOF_HEADER] ?? ""), "hex");
    if (nonce === undefined || proof.length === 0) return false;
    this.drawn.delete(scopeKey(scope));
    return this.options.secrets().some((secret) => {
      const expected = signature(secret, nonce, scope);
      return expected.length === proof.length && timingSafeEqual(expected, proof);
    });
  }
}

function scopeKey({ from, to, lane, part }: ProofScope): string {
  return `${part} ${from} ${to} ${lane}`;
}

function signature(secret: string, nonce: string, scope: ProofScope): Buffer {
  return createHmac("sha256", secret)
    .update(`pawl link ${nonce} ${scopeKey(scope)}`)
    .digest();
}

// Finds the user who owns the other end of a local TCP connection, using Linux's /proc/net tables.

/** A connection's ports, as seen from this process. */
export type PortPair = { readonly localPort?: number | undefined; readonly remotePort?: number | undefined };

const TABLES = ["/proc/net/tcp", "/proc/net/tcp6"];
/** Only established sockets are considered. In any other state, a socket may be orphaned, and /proc then lists root as its owner. */
const ESTABLISHED = "01";
const column = { local: 1, remote: 2, state: 3, user: 7 } as const;

/**
 * Finds which local user owns the other end of a connection. There can be several candidates if other addresses use the same port. Returns
 * undefined if /proc isn't available.
 */
export function usersAt(ports: PortPair): readonly number[] | undefined {
  const tables = TABLES.flatMap((file) => orElse(() => [readFileSync(file, "latin1")], []));
  return tables.length === 0 ? undefined : tables.flatMap((table) => usersIn(table, ports));
}

export function usersIn(table: string, { localPort, remotePort }: PortPair): readonly number[] {
  const [there, here] = [portText(remotePort), portText(localPort)];
  return table.split("\n").flatMap((line) => {
    if (!line.includes(there)) return [];
    const fields = line.trim().split(/\s+/);
    const isMatch = fields[column.local]?.endsWith(there) && fields[column.remote]?.endsWith(here) && fields[column.state] === ESTABLISHED;
    return isMatch ? [Number(fields[column.user])] : [];
  });
}

function portText(port = 0): string {
  return `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
}
