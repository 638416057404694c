// Tracks when each member's certificate expires. The date is kept for disconnected members, since expiry may be why they can't connect.

import type { CertificateEnd } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";

const MESSAGE_KIND = "tls";

export class CertificateTerms {
  private own: CertificateEnd | undefined;
  private readonly self: string;
  private readonly send: (to: string, message: readonly unknown[]) => void;
  private readonly linked = new Set<string>();
  private readonly told = new Map<string, CertificateEnd>();

  constructor(self: string, own: CertificateEnd | undefined, send: (to: string, message: readonly unknown[]) => void) {
    this.self = self;
    this.own = own;
    this.send = send;
  }

  replaced(own: CertificateEnd): void {
    this.own = own;
    for (const id of this.linked) this.tell(id);
  }

  /** Tells a newly connected peer when this node's certificate expires. */
  up(id: string): void {
    this.linked.add(id);
    this.tell(id);
  }

  down(id: string): void {
    this.linked.delete(id);
  }

  private tell(id: string): void {
    if (this.own !== undefined) this.send(id, [MESSAGE_KIND, this.own.file, this.own.expiresAtMs]);
  }

  /** Handles a peer's message, or returns false if it isn't about certificate expiry. */
  take(from: string, [kind, file, expiresAtMs]: readonly unknown[]): boolean {
    if (kind !== MESSAGE_KIND) return false;
    if ((file !== "ca.pem" && file !== "node.pem") || typeof expiresAtMs !== "number" || !Number.isSafeInteger(expiresAtMs)) return true;
    this.told.delete(from);
    this.told.set(from, { file, expiresAtMs });
    const [oldest] = this.told.keys();
    if (this.told.size > 2 * limits.nodesMax && oldest !== undefined) this.told.delete(oldest);
    return true;
  }

  /** Returns when a node's certificate expires, or undefined if TLS is off or the node hasn't reported yet. */
  of(id: string): CertificateEnd | undefined {
    return id === this.self ? this.own : this.told.get(id);
  }
}
