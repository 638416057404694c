// Owns: taking the data of a node out of its directory, while no node runs, for another copy to be made from the other members. What says
// who the node is stays: identity, token, certificates, and the journal of what it runs.
// (M1) Done again after a crash it comes to the same: what was moved already stays where it is.

import { copyFileSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";

const DATA = /^(?:log-\d+|history|bodies|rebuilt|state-\d+)(?:\.removed)?$/;
const ASIDE = /^damaged-/;

/** One of the folders that hold a node's data, if the directory has any. */
export function someDataIn(dataDir: string): string | undefined {
  return existsSync(dataDir) ? readdirSync(dataDir).find((name) => DATA.test(name)) : undefined;
}

/** Moves the data into the folder `aside`, the only one of its kind that is kept; deletes it where `aside` is undefined. */
export async function takeOut(dataDir: string, aside: string | undefined): Promise<void> {
  const names = readdirSync(dataDir);
  for (const name of names) if (ASIDE.test(name) && name !== aside) remove(join(dataDir, name));
  const kept = aside === undefined ? undefined : join(dataDir, aside);
  if (kept !== undefined) mkdirSync(kept, { recursive: true, mode: 0o700 });
  for (const name of names.filter((each) => DATA.test(each))) {
    const isMoved = kept === undefined || existsSync(join(kept, name));
    if (isMoved) remove(join(dataDir, name));
    else renameSync(join(dataDir, name), join(kept, name));
  }
  await sync(kept === undefined ? [dataDir] : [kept, dataDir]);
}

/** Before a restore, moves the data and the node's identity into the folder `aside`, with a copy of their key. Deletes nothing (M1). */
export async function setAside(dataDir: string, aside: string): Promise<void> {
  const kept = join(dataDir, aside);
  mkdirSync(kept, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(dataDir)) {
    const [from, to] = [join(dataDir, name), join(kept, name)];
    if (DATA.test(name) || ["identity.json", "output", "founded-alone"].includes(name)) renameSync(from, to);
    if (name !== "cluster.key") continue;
    copyFileSync(from, to);
    await sync([to]);
  }
  await sync([kept, dataDir]);
}

export async function sync(paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    const handle = await open(path, "r");
    await handle.sync().finally(() => handle.close());
  }
}

function remove(path: string): void {
  rmSync(path, { recursive: true });
}
