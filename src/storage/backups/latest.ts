// Decides which backup `latest` means. A restore and the check of a new backup both ask here, so they can't disagree. It never guesses: if
// the store has backups of rival clusters, the user must choose.

import { backoffMs } from "../../base/backoff.ts";
import { PawlError } from "../../base/errors.ts";
import { pause } from "../../base/pause.ts";
import { RESTORED_PREFIX } from "../../jobs/access/logins.ts";
import { storeLimits } from "../../limits/stores.ts";
import type { System } from "../../system.ts";
import { headerOf, listBackups, matchesName, type StoredBackup } from "./catalog.ts";
import { ArchivedError, type BackupStore } from "./store.ts";

/** `backups` is the store's list. Returns undefined if it is empty. */
export async function latestOf(store: BackupStore, backups: readonly StoredBackup[]): Promise<StoredBackup | undefined> {
  const choices = backups.filter(({ clusterId }, at) => clusterId !== backups[at - 1]?.clusterId);
  if (choices.length <= 1 || (await isSuccession(store, backups, choices))) return backups[0];
  const why = `${store.locationOf("")} has backups of ${choices.length} cluster ids, and none clearly replaced the others, so name a file`;
  throw new PawlError("conflict", `${why}. The latest of each, newest first: ${choices.map(({ location }) => location).join(" ")}`);
}

/** Whether the first cluster in the list took over from the others: it was restored, has their name, and began after they stopped. */
async function isSuccession(store: BackupStore, backups: readonly StoredBackup[], choices: readonly StoredBackup[]): Promise<boolean> {
  const id = backups[0]?.clusterId ?? "";
  const beganMs = backups.findLast(({ clusterId }) => clusterId === id)?.takenAtMs ?? 0;
  if (!id.startsWith(RESTORED_PREFIX) || backups.some(({ clusterId, takenAtMs }) => clusterId !== id && takenAtMs >= beganMs)) return false;
  const names = new Set<string | undefined>();
  for (const { name, clusterId } of choices) {
    try {
      names.add((await headerOf(store, name))?.cluster);
    } catch (error) {
      // A lifecycle rule may have archived an earlier cluster's backups.
      if (!(error instanceof ArchivedError) || clusterId === id) throw error;
    }
  }
  return names.size === 1;
}

/** Throws if `latest` would restore another backup than the new one. Returns a warning if a restore must name its file. */
export async function checkLatest(
  store: BackupStore,
  backups: readonly StoredBackup[],
  written: StoredBackup,
): Promise<string | undefined> {
  let latest: StoredBackup;
  try {
    latest = (await latestOf(store, backups)) ?? written;
  } catch (error) {
    if (!(error instanceof PawlError) || error.code !== "conflict") throw error;
    const why = `${store.locationOf("")} also has another cluster's backups, so a restore must name its file instead of \`latest\``;
    return `it is intact, but isn't verified: ${why}. Give each cluster its own folder`;
  }
  if (latest.name === written.name) return undefined;
  const isFromLaterRun = latest.clusterId === written.clusterId && latest.takenAtMs > written.takenAtMs;
  if (isFromLaterRun && (await matchesName(store, latest))) return undefined;
  throw new PawlError("conflict", `\`latest\` means ${latest.location}; move that file away, or use another address`);
}

/** Lists the backups, and throws if the new one isn't among them. */
export async function listingWith(store: BackupStore, written: StoredBackup, system: System): Promise<StoredBackup[]> {
  const listing = await untilListed(system, async () => {
    const backups = await listBackups(store);
    return backups.some(({ name }) => name === written.name) ? backups : undefined;
  });
  if (listing !== undefined) return listing;
  throw new PawlError("not_found", `the listing of ${store.locationOf("")} doesn't show it; check the address and the endpoint`);
}

/** Looks a few times, until it finds something. */
export async function untilListed<T>(system: System, look: () => Promise<T | undefined>): Promise<T | undefined> {
  for (let attempt = 1; ; attempt++) {
    const found = await look();
    if (found !== undefined || attempt === storeLimits.listingAttemptsMax) return found;
    await pause(system, backoffMs(attempt - 1, storeLimits.s3RetryMs, storeLimits.s3RetryMaxMs));
  }
}
