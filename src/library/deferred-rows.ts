// The outbox rows that must wait while others go on: a proxy refuses them, or a cancelled attempt hasn't ended. Rows that have to follow
// one wait with it. After a few seconds, all are tried again in their order.

import { PawlError } from "../base/errors.ts";
import { isObject, orElse } from "../base/values.ts";
import { libraryLimits } from "../limits/library.ts";
import type { ClusterLink } from "./link.ts";

/** `text` is null in a row that cancels a job and its dependants. */
export type DeferrableRow = {
  readonly id: string;
  readonly jobId: string;
  readonly text: string | null;
  readonly keys: readonly string[];
  readonly hasUpstreams: boolean;
};

/** What an erasure may share with the row: its job's id, and its labels as in "user=42". A signal's row has its job in `start`. */
export function subjectsOf({ jobId, text }: Pick<DeferrableRow, "jobId" | "text">): unknown[] {
  const row: unknown = orElse(() => JSON.parse(text ?? ""), undefined);
  if (!isObject(row)) return [jobId];
  const labels = [row, row["start"]].filter(isObject).flatMap((job) => Object.entries(job["labels"] ?? {}));
  return [jobId, row["label"], ...labels.map((pair) => pair.join("="))];
}

export class DeferredRows {
  readonly jobIds = new Set<string>();
  /** Why the first of them waits. */
  reason: PawlError | undefined;
  private readonly link: ClusterLink;
  private readonly keys = new Set<string>();
  /** The labels and job ids of the erasures that wait. */
  private readonly erasing = new Set<unknown>();
  private sinceMs = 0;
  private warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(link: ClusterLink) {
    this.link = link;
  }

  get isFull(): boolean {
    return this.jobIds.size >= libraryLimits.outboxRowsMax;
  }

  add(row: DeferrableRow, { code, message, reason }: PawlError, erasing: Iterable<string> = []): void {
    this.include(row);
    for (const subject of erasing) this.erasing.add(subject);
    this.sinceMs = this.link.system.monotonicMs();
    this.reason ??= new PawlError(code, `row ${row.id} waits: ${message}`, { reason });
    if (this.sinceMs - this.warnedAtMs < libraryLimits.outboxWarnMs) return;
    this.warnedAtMs = this.sinceMs;
    this.link.options.warn(`outbox ${this.reason.message}`);
  }

  /** Defers the row if it has to follow a deferred one. */
  holdsBack(row: DeferrableRow): boolean {
    if (this.reason === undefined) return false;
    const isErased = this.erasing.size > 0 && subjectsOf(row).some((subject) => this.erasing.has(subject));
    const mustFollow = isErased || row.hasUpstreams || row.keys.some((key) => this.keys.has(key));
    if (mustFollow) this.include(row);
    return mustFollow;
  }

  releaseIfDue(): void {
    if (!this.isFull && this.link.system.monotonicMs() - this.sinceMs < libraryLimits.outboxDeferMs) return;
    this.jobIds.clear();
    this.keys.clear();
    this.erasing.clear();
    this.reason = undefined;
  }

  private include({ jobId, keys }: DeferrableRow): void {
    this.jobIds.add(jobId);
    for (const key of keys) this.keys.add(key);
  }
}
