// Owns: recognizing that a command is connected to your own `pawl dev`, and noticing when that ends.
// (B1) A connection counts only if it has both the servers and the admin token of a running `pawl dev`. Any cluster can end up on one of
//      its ports, but no other cluster accepts its token.

import { dirname } from "node:path";
import { PawlError } from "../../base/errors.ts";
import { tokenInFile } from "../../config/admin-token.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Connection } from "../connection.ts";
import { readDevNotes } from "../devfile.ts";

type Env = Readonly<Record<string, string | undefined>>;

export type RunningDev = { readonly pid: number; readonly folder: string };

/** (B1) */
export function devBehind({ servers, token }: Pick<Connection, "servers" | "token">, env: Env): RunningDev | undefined {
  const note = readDevNotes(env).find((each) => servers.every((server) => each.servers.includes(server)));
  if (note === undefined) return undefined;
  try {
    return tokenInFile(note.tokenFile) === token ? { pid: note.pid, folder: dirname(note.tokenFile) } : undefined;
  } catch (error) {
    // Its folder was just removed.
    if (error instanceof PawlError) return undefined;
    throw error;
  }
}

export function whenGone(dev: RunningDev, system: System, then: () => void): void {
  system.after(limits.devPollMs, () => {
    try {
      process.kill(dev.pid, 0);
    } catch {
      return then();
    }
    whenGone(dev, system, then);
  });
}
