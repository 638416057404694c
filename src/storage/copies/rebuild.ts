// Rebuilds a stopped node's log and state in the folder `rebuilt/`, and swaps them in. Until the swap, the old ones are only read.

import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { PawlError } from "../../base/errors.ts";
import { sync } from "./aside.ts";
import { ledgerOf } from "./row-ledger.ts";
import { salvage } from "./salvage.ts";
import { written } from "./statestage.ts";
import type { Disk } from "../disk.ts";
import { openLog } from "../log.ts";
import { isLogSegment } from "../log/logsegments.ts";
import { openState, stateName } from "../state.ts";

export function rebuiltIn(dataDir: string): string {
  return join(dataDir, "rebuilt");
}

/** `copy` is the disk in `rebuiltIn(dataDir)`. Returns whether rows differ from the checkpoint, which in the copy then accepts them. */
export async function rebuild(dataDir: string, databases: readonly string[], copy: Disk): Promise<boolean> {
  for (const name of databases.filter(isLogSegment)) await salvage(name, dataDir, rebuiltIn(dataDir), copy);
  const log = await openLog(copy);
  await log.close();
  const name = stateName(log.stateNumber);
  if (!databases.includes(name)) throw new PawlError("quarantined", `${join(dataDir, name)} is missing`);
  await salvage(name, dataDir, rebuiltIn(dataDir), copy);
  const kv = await openState(copy, log.stateNumber);
  const ledger = await ledgerOf(kv);
  const rowsDiffer = ledger.newest() !== undefined && !ledger.matches();
  if (rowsDiffer) await written(kv, ledger.acceptance());
  await kv.close();
  return rowsDiffer;
}

/** Moves the old databases to `aside`, and the rebuilt ones into their place. After a crash, it can be repeated. */
export async function swapRebuilt(dataDir: string, aside: string): Promise<void> {
  const [rebuilt, kept] = [rebuiltIn(dataDir), join(dataDir, aside)];
  if (!existsSync(rebuilt)) return;
  mkdirSync(kept, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(rebuilt)) {
    if (existsSync(join(dataDir, name))) renameSync(join(dataDir, name), join(kept, name));
    renameSync(join(rebuilt, name), join(dataDir, name));
  }
  await sync([kept, rebuilt, dataDir]);
  discardRebuilt(dataDir);
}

export function discardRebuilt(dataDir: string): void {
  rmSync(rebuiltIn(dataDir), { recursive: true, force: true });
}
