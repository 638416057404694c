// Owns: until when the certificates of the members are valid, each by its own word: whoever is asked about the cluster names those that end
// soon. A node tells the others when they are linked, and when its files were replaced.
// - A member that is away keeps what it said last: that it could not go on with its certificate may be why it is away.

import type { CertificateEnd } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";

const TOLD = "tls";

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

  /** `stateVersion`: what it can read. The first version did not know the message. */
  up(id: string, stateVersion: number): void {
    if (stateVersion < 2) return;
    this.linked.add(id);
    this.tell(id);
  }

  down(id: string): void {
    this.linked.delete(id);
  }

  private tell(id: string): void {
    if (this.own !== undefined) this.send(id, [TOLD, this.own.file, this.own.expiresAtMs]);
  }

  /** Whether a message of another node was about this. */
  take(from: string, [kind, file, expiresAtMs]: readonly unknown[]): boolean {
    if (kind !== TOLD) return false;
    if ((file !== "ca.pem" && file !== "node.pem") || typeof expiresAtMs !== "number" || !Number.isSafeInteger(expiresAtMs)) return true;
    this.told.delete(from);
    this.told.set(from, { file, expiresAtMs });
    const [oldest] = this.told.keys();
    if (this.told.size > 2 * limits.nodesMax && oldest !== undefined) this.told.delete(oldest);
    return true;
  }

  /** Undefined without TLS, and while a node has said nothing. */
  of(id: string): CertificateEnd | undefined {
    return id === this.self ? this.own : this.told.get(id);
  }
}
