// Decides when a shared object is uploaded again. A bucket counts a file's expiry and its Object Lock from its upload, so an object would
// otherwise expire, or lose its lock, long before the backups that need it (H32).

import { DAY_MS } from "../../base/duration.ts";
import type { FileTerms } from "./store.ts";

/**
 * Objects that were uploaded before the returned time are due. `terms` are those of a new file beside them, and `keptForMs` is how long a
 * new backup will probably be kept.
 */
export function renewBeforeMs({ writtenAtMs, expiresAtMs, lockedUntilMs }: FileTerms, keptForMs: number): number {
  // S3 rounds an expiry up to midnight.
  const lifeMs = expiresAtMs === undefined ? Infinity : Math.floor((expiresAtMs - writtenAtMs) / DAY_MS) * DAY_MS;
  const lockMs = lockedUntilMs === undefined ? Infinity : lockedUntilMs - writtenAtMs;
  return writtenAtMs - Math.max(0, Math.min(lockMs / 2, lifeMs / 2, lifeMs - keptForMs));
}
