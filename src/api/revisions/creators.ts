// Works out who created a job that has no audit record of its own: it came in a batch, or its record was only counted. Pure.

import type { StoredAuditRecord } from "../../jobs/auditrecord.ts";
import { limits } from "../../limits.ts";

/** The target of a batch's record. No job's id has a space. */
const BATCH = /^\d+ jobs$/;

/**
 * `records` are all those of the minute in which the job was created. Its creator either has a batch's record of that very instant, or had
 * already used up the minute's records, so that the creation was only counted. Undefined unless exactly one principal fits.
 */
export function onlyCreator(records: readonly StoredAuditRecord[], createdAtMs: number, namespace: string): string | undefined {
  const candidates = new Set<string>();
  const counts = new Map<string, number>();
  for (const { action, at, count, principal, target = "", namespace: where } of records) {
    const atMs = Date.parse(at);
    // A batch that spans namespaces names none.
    if (action !== "job.create" || count !== undefined || atMs > createdAtMs || (where ?? namespace) !== namespace) continue;
    const key = `${principal} ${where ?? ""}`;
    const written = (counts.get(key) ?? 0) + 1;
    counts.set(key, written);
    if (written >= limits.auditWholePerMinute || (atMs === createdAtMs && BATCH.test(target))) candidates.add(principal);
  }
  return candidates.size === 1 ? [...candidates][0] : undefined;
}
