// Owns: why no node may be started on a data directory, in <data_dir>/quarantined.json: what it serves from was found damaged, or what was
// begun on it while no node ran is not finished. What is done about it is src/offline.ts's.
// (Q1) It is durable before anything that it speaks of, and goes last. A file that cannot be read counts as one.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PawlError } from "../base/errors.ts";
import { removeDurably, writeDurably } from "./durable.ts";

export type Standstill = {
  readonly atMs: number;
  readonly reason: string;
  /** What was begun and is to be done again; "damage" when a node found its data damaged, "loss" when it has none. */
  readonly by: "damage" | "loss" | "restore" | "resync" | "recover";
  /** Folder into which a resync, restore or recovery moves the old data. */
  readonly aside?: string | undefined;
  /** A restore has finished moving it. */
  readonly isMoved?: true;
};

function fileOf(dataDir: string): string {
  return join(dataDir, "quarantined.json");
}

/** Earlier releases stopped for damage to bodies or history, which a running node now repairs (H48). */
function isObsolete({ by, reason }: Standstill): boolean {
  return by === "damage" && /^(bodies|history): .*\1\//.test(reason);
}

export function readStandstill(dataDir: string): Standstill | undefined {
  const found = readStored(dataDir);
  return found !== undefined && isObsolete(found) ? undefined : found;
}

function readStored(dataDir: string): Standstill | undefined {
  let text: string;
  try {
    text = readFileSync(fileOf(dataDir), "utf8");
  } catch (error) {
    if (error instanceof Error && "code" in error && (error.code === "ENOENT" || error.code === "ENOTDIR")) return undefined;
    throw new PawlError("io", `${fileOf(dataDir)} cannot be read; check the disk, then start again`, { cause: error });
  }
  return parsed(text) ?? { atMs: 0, reason: `${fileOf(dataDir)} cannot be parsed`, by: "damage" };
}

function parsed(text: string): Standstill | undefined {
  try {
    const value: Partial<Record<keyof Standstill, unknown>> | null = JSON.parse(text);
    const { atMs, reason, by, aside, isMoved } = value ?? {};
    const isKnown = by === "damage" || by === "loss" || by === "restore" || by === "resync" || by === "recover";
    if (typeof atMs !== "number" || typeof reason !== "string" || !isKnown) return undefined;
    return { atMs, reason, by, aside: typeof aside === "string" ? aside : undefined, ...(isMoved === true && { isMoved }) };
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

export function writeStandstill(dataDir: string, standstill: Standstill): void {
  writeDurably(fileOf(dataDir), `${JSON.stringify(standstill)}\n`);
}

export function clearStandstill(dataDir: string): void {
  removeDurably(fileOf(dataDir));
}

const nextSteps: Readonly<Record<Standstill["by"], string>> = {
  damage: "run `pawl resync` to rebuild this node from the other members",
  loss: 'see "Replace lost volumes" in docs/docker.md',
  restore: "run `pawl restore` again",
  resync: "run `pawl resync` again",
  recover: "run `pawl recover --force-new-cluster --yes` again",
};

/** Throws PawlError("quarantined") when no node may be started on the directory. */
export function checkStandstill(dataDir: string): void {
  const found = readStored(dataDir);
  if (found === undefined) return;
  if (isObsolete(found)) return clearStandstill(dataDir);
  const since = found.atMs === 0 ? "" : ` (blocked since ${new Date(found.atMs).toISOString()})`;
  throw new PawlError("quarantined", `refusing to start on ${dataDir}${since}: ${found.reason}; ${nextSteps[found.by]}`);
}
