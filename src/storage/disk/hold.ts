// Owns: that one process at a time uses a data directory. Whose directory it is, is the business of src/config/identity.ts.
// (H1) Held from before anything in the directory is changed until nothing of it is used any more. Each database has a lock of its own, but
//      those are taken later, and let go when a database is opened anew.
// The lock is LevelDB's, on a database that holds nothing: Node has no call for one. The kernel lets go of it when the process ends.

import { ClassicLevel } from "classic-level";
import { chmodSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { messageOf, PawlError } from "../../base/errors.ts";

export type Hold = { release(): Promise<void> };

/** Throws PawlError: "config" when another process, or another node of this one, holds the directory, "io" else. The directory exists. */
export async function holdDirectory(dataDir: string): Promise<Hold> {
  const folder = join(dataDir, "lock");
  try {
    mkdirSync(folder, { recursive: true });
    // Any user who can read the lock file can lock it, and keep the node from starting.
    if (statSync(folder).uid === process.geteuid?.()) chmodSync(folder, 0o700);
    const level = new ClassicLevel(folder, { writeBufferSize: 1 << 16 });
    await level.open().catch((error: Error) => {
      if ((error.cause as { code?: unknown } | undefined)?.code === "LEVEL_LOCKED") throw error;
      // It holds nothing, so whatever is damaged can go. The lock file stays, in case another process has it by now.
      for (const name of readdirSync(folder)) if (name !== "LOCK") rmSync(join(folder, name), { force: true });
      return level.open();
    });
    return { release: () => level.close() };
  } catch (error) {
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    if ((cause as { code?: unknown }).code === "LEVEL_LOCKED") {
      throw new PawlError("config", `${dataDir} is in use by another process; stop it, or use another data directory`, { cause });
    }
    throw new PawlError("io", `can't lock ${dataDir}: ${messageOf(cause)}`, { cause });
  }
}
