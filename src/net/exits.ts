// Detects that a peer's process has exited, so that an election can start early (H24).
// (X1) A peer counts as exited if no connection is left in either direction and its last known address refuses connections. Timeouts,
//      resets, TLS errors and missing routes prove nothing. A suspended process or a proxy still accepts connections.
// (X2) The verdict can be wrong, for example if only a port forwarder has exited. Liveness may depend on it, but safety must not.

import type { Address } from "../base/address.ts";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";

/** How we know that a peer has exited: its machine refuses connections (X1), or the peer has reconnected from a new process. */
export type ExitEvidence = "refused" | "restarted";

export type ExitParts = {
  readonly system: Pick<System, "after">;
  /** Whether any connection with the peer is open, in either direction. */
  readonly isLinked: (peer: string) => boolean;
  readonly dial: (peer: string) => void;
  /** May be called repeatedly for one exit. */
  readonly exited: (peer: string) => void;
};

/** The error that Node.js reports for a failed `connect`. If the host name has several addresses, there is one error per address. */
type DialError = Error & { readonly code?: string; readonly address?: string; readonly port?: number };

export class ExitWatch {
  private readonly parts: ExitParts;
  /** Recently probed peers. They aren't probed again for a while, so a flapping link falls back to the usual backoff. */
  private readonly probed = new Set<string>();

  constructor(parts: ExitParts) {
    this.parts = parts;
  }

  /** Redials at once when a peer's last connection ends. Tries several times, since a dying process may still accept connections. */
  linkEnded(peer: string): void {
    const { system, isLinked, dial } = this.parts;
    if (isLinked(peer) || this.probed.has(peer)) return;
    this.probed.add(peer);
    system.after(limits.linkProbeRestMs, () => this.probed.delete(peer));
    for (let probe = 0; probe < limits.linkProbes; probe++) {
      system.after(probe * limits.linkProbeMs, () => {
        if (!isLinked(peer)) dial(peer);
      });
    }
  }

  /** `reachedAt` has the IP address at which the peer last answered. */
  dialFailed(peer: string, error: Error, reachedAt: Address | undefined): void {
    const attempts = (error instanceof AggregateError ? error.errors : [error]) as readonly DialError[];
    const there = attempts.filter(({ address, port }) => reachedAt !== undefined && address === reachedAt.host && port === reachedAt.port);
    if (there.some(({ code }) => code === "ECONNREFUSED") && !this.parts.isLinked(peer)) this.parts.exited(peer);
  }
}
