// Lists the storage versions. Each version has a folder of fixtures, and this list names the commit that produced them. Never regenerate or
// remove fixtures, because Pawl promises to stay compatible with them (docs/upgrades.md).

import { readFileSync } from "node:fs";
import { join } from "node:path";

export type Version = { readonly number: number; readonly commit: string };

export const versions: readonly Version[] = [
  { number: 1, commit: "a6a5e51" },
  { number: 2, commit: "c831a5e" },
  { number: 3, commit: "4ac0644d" },
  { number: 4, commit: "5a88416f" },
  { number: 5, commit: "b43ae8fc" },
  { number: 6, commit: "30979327" },
  { number: 7, commit: "2422cd13" },
  { number: 8, commit: "2175f2f2" },
];

/** The release whose programs must keep working, and from which nodes upgrade one by one. */
export const LAST_RELEASE = "eaaa9c216";

/** Its state version. The data was recorded before the release, so that commit may be an earlier one. */
export const lastRelease: Version = versions.find(({ number }) => number === 8) as Version;

export function folderOf({ number }: Version): string {
  return join(import.meta.dirname, String(number));
}

/** Reads a JSON fixture from the version's folder. */
export function recorded(version: Version, name: string): unknown {
  return JSON.parse(readFileSync(join(folderOf(version), `${name}.json`), "utf8"));
}
