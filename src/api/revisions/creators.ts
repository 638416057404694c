// Infers who created a job that has no audit record of its own, because it came in a batch or its record was aggregated.

import type { StoredAuditRecord } from "../../jobs/auditrecord.ts";
import { limits } from "../../limits.ts";

/** Matches the target of a batch's audit record. Job ids never contain a space. */
const BATCH = /^\d+ jobs$/;

/**
 * Infers who created a job from the audit records of that minute. A caller is a candidate if it submitted a batch at `createdAtMs`, or had
 * reached the per-minute limit on individual audit records. Returns undefined unless there is exactly one candidate.
 */
export function onlyCreator(records: readonly StoredAuditRecord[], createdAtMs: number, namespace: string): string | undefined {
  const candidates = new Set<string>();
  const counts = new Map<string, number>();
  for (const { action, at, count, principal, target = "", namespace: where } of records) {
    const atMs = Date.parse(at);
    // The record of a batch that spans several namespaces has no namespace.
    if (action !== "job.create" || count !== undefined || atMs > createdAtMs || (where ?? namespace) !== namespace) continue;
    const key = `${principal} ${where ?? ""}`;
    const written = (counts.get(key) ?? 0) + 1;
    counts.set(key, written);
    if (written >= limits.auditWholePerMinute || (atMs === createdAtMs && BATCH.test(target))) candidates.add(principal);
  }
  return candidates.size === 1 ? [...candidates][0] : undefined;
}
