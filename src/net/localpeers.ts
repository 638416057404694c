// Owns: whom to believe within one machine where links have no TLS: any process there can reach them.
// - The other end is believed when its process belongs to the user of this one or to root. Where several users run one cluster, each
//   end proves that it has the same admin token, without sending it: by a signature of what the other one drew.
// - Both ends ask. What stands is looked at again, so that nothing stays which was let in while a member of the first version could.

import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http2";
import { limits } from "../limits.ts";
import { usersAt, type Ends } from "./localusers.ts";

export type NeighbourOptions = {
  /** Whether all members can prove it: from the second version of the state on. */
  readonly isStrict: () => boolean;
  /** Tokens of the admin as this node has them, the first for its own proofs; none where there are none. */
  readonly secrets: () => readonly string[];
  readonly usersAt?: ((ends: Ends) => readonly number[] | undefined) | undefined;
};

/** Who proves it to whom, and whether it knocks or is knocked at: what one end signs is of no use to the other. */
type Way = { readonly from: string; readonly to: string; readonly lane: string; readonly part: "hello" | "answer" };

const DRAWN = "pawl-drawn";
const PROOF = "pawl-proof";
const DRAWN_TEXT = /^[0-9a-f]{32}$/;

export class Neighbours {
  private readonly options: NeighbourOptions;
  /** What was drawn for whom, until it comes back signed. */
  private readonly drawn = new Map<string, string>();

  constructor(options: NeighbourOptions) {
    this.options = options;
  }

  get isStrict(): boolean {
    return this.options.isStrict();
  }

  /** Also where the system does not tell whose it is. */
  isOwn(ends: Ends): boolean {
    const users = (this.options.usersAt ?? usersAt)(ends);
    return users === undefined || (users.length > 0 && users.every((user) => user === 0 || user === process.geteuid?.()));
  }

  /** Headers that ask the other end for its proof. */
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

  /** What the other end drew, for the next proof. */
  askedIn(headers: IncomingHttpHeaders): string | undefined {
    const drawn = headers[DRAWN];
    return typeof drawn === "string" && DRAWN_TEXT.test(drawn) ? drawn : undefined;
  }

  /** Headers that prove it; none without a token. */
  prove(drawn: string | undefined, way: Way): Record<string, string> {
    const [secret] = drawn === undefined ? [] : this.options.secrets();
    return secret === undefined || drawn === undefined ? {} : { [PROOF]: signature(secret, drawn, way).toString("hex") };
  }

  /** Each question can be answered once. */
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
