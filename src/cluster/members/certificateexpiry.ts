// Tracks when each member's certificate expires. A disconnected member's last report is kept, since expiry may be why it is down.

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

  /** Sends this node's certificate expiry to a peer that has connected, unless the peer is too old to understand the message. */
  up(id: string, stateVersion: number): void {
    if (stateVersion < 2) return;
    this.linked.add(id);
    this.tell(id);
  }

  down(id: string): void {
    this.linked.delete(id);
  }

  private tell(id: string): void {
    if (this.own !== undefined) this.send(id, [MESSAGE_KIND, this.own.file, this.own.expiresAtMs]);
  }

  /** Handles a peer's message. Returns false if it is of another kind. */
  take(from: string, [kind, file, expiresAtMs]: readonly unknown[]): boolean {
    if (kind !== MESSAGE_KIND) return false;
    if ((file !== "ca.pem" && file !== "node.pem") || typeof expiresAtMs !== "number" || !Number.isSafeInteger(expiresAtMs)) return true;
    this.told.delete(from);
    this.told.set(from, { file, expiresAtMs });
    const [oldest] = this.told.keys();
    if (this.told.size > 2 * limits.nodesMax && oldest !== undefined) this.told.delete(oldest);
    return true;
  }

  /** Returns undefined without TLS, or if the node hasn't reported yet. */
  of(id: string): CertificateEnd | undefined {
    return id === this.self ? this.own : this.told.get(id);
  }
}
