// Reads the files that LevelDB replays, before it may open their folder. It would take a missing CURRENT for a new database, and a read
// error for the end of a file, and then delete what a recovery needs (H8).

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { quarantined } from "../quarantine.ts";
import { tablesIn } from "./manifest.ts";
import { correctRecords } from "./record-checks.ts";
import type { Table } from "./table-format.ts";

export const WRITE_AHEAD_FILE = /^\d+\.log$/;

/** A crash can leave a database that was only begun, with an empty write-ahead file at most. */
export function hasRows(folder: string): boolean {
  const holdsRows = (name: string): boolean => WRITE_AHEAD_FILE.test(name) && statSync(join(folder, name)).size > 0;
  return readdirSync(folder).some((name) => name.endsWith(".ldb") || holdsRows(name));
}

/** The path of the manifest that CURRENT names. Undefined if either is missing, or CURRENT is damaged. */
export function currentManifest(folder: string): string | undefined {
  const names = readdirSync(folder);
  const current = names.includes("CURRENT") ? readFileSync(join(folder, "CURRENT"), "latin1") : "";
  const manifest = names.find((name) => name.startsWith("MANIFEST-") && current === `${name}\n`);
  return manifest === undefined ? undefined : join(folder, manifest);
}

/** Returns the database's tables. Throws "quarantined" for damage, and changes nothing. */
export function checkFolder(folder: string): Table[] {
  if (!hasRows(folder)) return [];
  const manifest = currentManifest(folder);
  if (manifest === undefined) throw quarantined(`${folder} is damaged`, "its file CURRENT is missing, or names no manifest");
  for (const name of readdirSync(folder)) if (WRITE_AHEAD_FILE.test(name)) readSound(join(folder, name));
  return tablesIn(readSound(manifest));
}

function readSound(path: string): Buffer {
  const { sound, hasLostWrites, correctedAt } = correctRecords(readFileSync(path));
  if (correctedAt === undefined && !hasLostWrites) return sound;
  throw quarantined(`${path} is damaged`, `the record at byte ${correctedAt ?? sound.length} fails its checksum`);
}
