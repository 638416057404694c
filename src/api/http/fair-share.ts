// Shares a node's room for long requests among callers. One caller can use all of it while nobody else needs any. Once it is full, a caller
// with less displaces the oldest requests of the caller with most.

import type { Readable } from "node:stream";
import { PawlError } from "../../base/errors.ts";

type Claim = { readonly displace: () => void };
type Share = { used: number; readonly claims: Set<Claim> };

export class FairShare {
  private readonly shares = new Map<string, Share>();
  private readonly fullText: string;
  private free: number;

  constructor(max: number, fullText: string) {
    this.free = max;
    this.fullText = fullText;
  }

  /** Takes room or throws "overloaded". Returns a function that gives the room back. `end` is called if the request is displaced. */
  take(caller: string, amount: number, end: (why: PawlError) => void): () => void {
    const share = this.shares.get(caller) ?? { used: 0, claims: new Set() };
    while (this.free < amount) {
      const largest = [...this.shares.values()].reduce((most, other) => (other.used > most.used ? other : most), share);
      // The displaced caller must not be left with less, or the two would displace each other forever.
      if (largest.used - amount < share.used + amount) throw new PawlError("overloaded", this.fullText);
      const [oldest] = largest.claims;
      oldest?.displace();
    }
    const release = (): void => {
      if (!share.claims.delete(claim)) return;
      share.used -= amount;
      this.free += amount;
      if (share.claims.size === 0) this.shares.delete(caller);
    };
    const claim: Claim = {
      displace: () => {
        release();
        end(new PawlError("overloaded", this.fullText));
      },
    };
    share.claims.add(claim);
    share.used += amount;
    this.free -= amount;
    this.shares.set(caller, share);
    return release;
  }

  /** Opens a stream that holds one place until it closes. */
  stream<Stream extends Readable>(caller: string, open: () => Stream): Stream {
    const release = this.take(caller, 1, () => void stream.destroy());
    const stream = open();
    return stream.once("close", release);
  }

  /** Ends every request, so that the server can close. */
  close(): void {
    for (const { claims } of this.shares.values()) for (const claim of claims) claim.displace();
  }
}
