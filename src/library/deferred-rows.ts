// The outbox rows that must wait while others go on: a proxy refuses them, or their job's cancelled attempt hasn't ended. Rows that have to
// follow one wait with it. After a few seconds, all are tried again in their order.

import { PawlError } from "../base/errors.ts";
import { libraryLimits } from "../limits/library.ts";
import type { ClusterLink } from "./link.ts";

export type DeferrableRow = {
  readonly id: string;
  readonly jobId: string;
  readonly keys: readonly string[];
  readonly hasUpstreams: boolean;
};

export class DeferredRows {
  readonly jobIds = new Set<string>();
  /** Why the first of them waits. */
  reason: PawlError | undefined;
  private readonly link: ClusterLink;
  private readonly keys = new Set<string>();
  private sinceMs = 0;
  private warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(link: ClusterLink) {
    this.link = link;
  }

  get isFull(): boolean {
    return this.jobIds.size >= libraryLimits.outboxRowsMax;
  }

  add(row: DeferrableRow, { code, message, reason }: PawlError): void {
    this.include(row);
    this.sinceMs = this.link.system.monotonicMs();
    this.reason ??= new PawlError(code, `row ${row.id} waits: ${message}`, { reason });
    if (this.sinceMs - this.warnedAtMs < libraryLimits.outboxWarnMs) return;
    this.warnedAtMs = this.sinceMs;
    this.link.options.warn(`outbox ${this.reason.message}`);
  }

  /** Defers the row if it has to follow a deferred one. */
  holdsBack(row: DeferrableRow): boolean {
    const mustFollow = this.reason !== undefined && (row.hasUpstreams || row.keys.some((key) => this.keys.has(key)));
    if (mustFollow) this.include(row);
    return mustFollow;
  }

  releaseIfDue(): void {
    if (!this.isFull && this.link.system.monotonicMs() - this.sinceMs < libraryLimits.outboxDeferMs) return;
    this.jobIds.clear();
    this.keys.clear();
    this.reason = undefined;
  }

  private include({ jobId, keys }: DeferrableRow): void {
    this.jobIds.add(jobId);
    for (const key of keys) this.keys.add(key);
  }
}
