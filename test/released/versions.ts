// Owns: the versions of what Pawl stores, each with the commit that stands for it: it wrote the data and gave the answers in the folder of
// that number (see make.ts). Neither is ever made anew or taken away: what it holds is promised (docs/compatibility.md).

import { readFileSync } from "node:fs";
import { join } from "node:path";

export type Version = { readonly number: number; readonly commit: string };

export const versions: readonly Version[] = [
  { number: 1, commit: "a6a5e51" },
  { number: 2, commit: "c831a5e" },
  { number: 3, commit: "4ac0644d" },
];

export function folderOf({ number }: Version): string {
  return join(import.meta.dirname, String(number));
}

/** One of the files of JSON in the folder of a version. */
export function recorded(version: Version, name: string): unknown {
  return JSON.parse(readFileSync(join(folderOf(version), `${name}.json`), "utf8"));
}
