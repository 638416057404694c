// Authenticates peers on the same machine when links have no TLS, since any local process can connect.
// - A peer is trusted if it runs as the same user or as root. Otherwise, it proves that it has the admin token by signing a nonce.
// - Both ends check. Open links are rechecked, so that none accepted during state version 1 stays unauthenticated.

import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http2";
import { limits } from "../limits.ts";
import { usersAt, type Ends } from "./localusers.ts";

export type NeighbourOptions = {
  /** Whether all members support the challenge, which is true from state version 2 on. */
  readonly isStrict: () => boolean;
  /** This node's admin tokens, if any. The first one signs its proofs. */
  readonly secrets: () => readonly string[];
  readonly usersAt?: ((ends: Ends) => readonly number[] | undefined) | undefined;
};

/** The signature covers sender, receiver and handshake role, so the other end can't replay it. */
type Way = { readonly from: string; readonly to: string; readonly lane: string; readonly part: "hello" | "answer" };

const DRAWN = "pawl-drawn";
const PROOF = "pawl-proof";
const DRAWN_TEXT = /^[0-9a-f]{32}$/;

export class Neighbours {
  private readonly options: NeighbourOptions;
  /** Outstanding nonces, kept until the peer returns them signed. */
  private readonly drawn = new Map<string, string>();

  constructor(options: NeighbourOptions) {
    this.options = options;
  }

  get isStrict(): boolean {
    return this.options.isStrict();
  }

  /** Whether the peer runs as this user or root. Also true if the OS can't tell. */
  isOwn(ends: Ends): boolean {
    const users = (this.options.usersAt ?? usersAt)(ends);
    return users === undefined || (users.length > 0 && users.every((user) => user === 0 || user === process.geteuid?.()));
  }

  /** Returns the headers that challenge the peer. */
  ask(way: Way): Record<string, string> {
    const drawn = randomBytes(16).toString("hex");
    const key = keyOf(way);
    this.drawn.delete(key);
    this.drawn.set(key, drawn);
    for (const oldest of this.drawn.keys()) {
      if (this.drawn.size <= limits.linkConnectionsMax) break;
      this.drawn.delete(oldest);
    }
    return { [DRAWN]: drawn };
  }

  /** Extracts the peer's nonce, for our next proof. */
  askedIn(headers: IncomingHttpHeaders): string | undefined {
    const drawn = headers[DRAWN];
    return typeof drawn === "string" && DRAWN_TEXT.test(drawn) ? drawn : undefined;
  }

  /** Returns the headers that answer a challenge, or none if there is no token. */
  prove(drawn: string | undefined, way: Way): Record<string, string> {
    const [secret] = drawn === undefined ? [] : this.options.secrets();
    return secret === undefined || drawn === undefined ? {} : { [PROOF]: signature(secret, drawn, way).toString("hex") };
  }

  /** Each nonce can be used only once. */
  hasProven(headers: IncomingHttpHeaders, way: Way): boolean {
    const drawn = this.drawn.get(keyOf(way));
    const proof = Buffer.from(String(headers[PROOF] ?? ""), "hex");
    if (drawn === undefined || proof.length === 0) return false;
    this.drawn.delete(keyOf(way));
    return this.options.secrets().some((secret) => {
      const expected = signature(secret, drawn, way);
      return expected.length === proof.length && timingSafeEqual(expected, proof);
    });
  }
}

function keyOf({ from, to, lane, part }: Way): string {
  return `${part} ${from} ${to} ${lane}`;
}

function signature(secret: string, drawn: string, way: Way): Buffer {
  return createHmac("sha256", secret)
    .update(`pawl link ${drawn} ${keyOf(way)}`)
    .digest();
}
