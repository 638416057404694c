// Lists the settings that a node was started with, to show them and to compare them between members. Secret values are left out.

import { digest } from "../base/checksum.ts";
import { limits } from "../limits.ts";
import { allKeys, keys, type KeySpec } from "./keys.ts";
import { findSetting, settingOf, type Sources } from "./settings.ts";

export type ListedSetting = { readonly name: string; readonly value: string | null; readonly source: "file" | "env" | "flag" };
/** `shared` has a digest of each value that all members should agree on. Only other members may see the digests. */
export type SettingsListing = { readonly given: readonly ListedSetting[]; readonly shared: Readonly<Record<string, string>> };

/** If members disagree on one of these, the outcome depends on which of them leads, takes a request or runs a job. */
const SHARED = /^(?:history|alerts|login|email|http|backup)\.|^api\.trusted_proxies$/;
/** These describe a machine's own files and network. */
const LOCAL: readonly KeySpec[] = [keys.httpCaFile, keys.loginCaFile, keys.loginProxy, keys.emailInbox, keys.backupFolders];
/** Writing out a default isn't a difference. */
const DEFAULTS: ReadonlyMap<KeySpec, string> = new Map([
  [keys.retentionDays, String(limits.historyRetentionDefaultDays)],
  [keys.alertsOutput, "true"],
  [keys.loginSessionMax, "1h"],
  [keys.loginGroupsClaim, "groups"],
]);

export function isSharedSetting(path: string): boolean {
  return SHARED.test(path) && !LOCAL.some((key) => key.path === path);
}

export function listSettings(sources: Sources): SettingsListing {
  const own = settingOf<readonly string[]>(sources, keys.ownSettings)?.value ?? [];
  const given: ListedSetting[] = [];
  const shared: Record<string, string> = {};
  for (const key of allKeys) {
    const found = findSetting(sources, key);
    const text = found === undefined ? (DEFAULTS.get(key) ?? "") : textOf(key, found.value);
    if (found !== undefined) given.push({ name: key.path, value: key.isSecret ? null : text, source: found.place.kind });
    if (isSharedSetting(key.path) && !own.includes(key.path)) shared[key.path] = digest(text).slice(0, 16);
  }
  return { given, shared };
}

/** Writes a value as its flag would take it. Lists are sorted, because their order has no meaning. */
function textOf({ kind }: KeySpec, value: unknown): string {
  if (kind === "list") {
    const items = String(value).split(",");
    return [...new Set(items.map((item) => item.trim()).filter(Boolean))].sort().join();
  }
  if (!Array.isArray(value)) return String(value);
  const rows = value as readonly Readonly<Record<string, string>>[];
  return rows.map(({ id, peer, api, type, module }) => (kind === "members" ? `${id}=${peer}/${api}` : `${type}=${module}`)).join();
}
