// Detects whether a command is connected to the user's own `pawl dev`, and watches for that `pawl dev` to exit.
// (B1) The command's server addresses and admin token must match those of a running `pawl dev`. Addresses alone aren't enough: another
//      cluster could be using the same ports, but it wouldn't accept the token.

import { dirname } from "node:path";
import { unlessRefused } from "../../base/fallbacks.ts";
import { tokenInFile } from "../../config/admin-token.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Connection } from "../connection.ts";
import { readDevNotes } from "../devfile.ts";

type Env = Readonly<Record<string, string | undefined>>;

export type RunningDev = { readonly pid: number; readonly folder: string };

export function connectedDev({ servers, token }: Pick<Connection, "servers" | "token">, env: Env): RunningDev | undefined {
  const note = readDevNotes(env).find((each) => servers.every((server) => each.servers.includes(server)));
  if (note === undefined) return undefined;
  // Treat an unreadable token file as a mismatch, because the dev cluster's folder may have just been removed.
  const found = unlessRefused(() => tokenInFile(note.tokenFile) === token);
  return found ? { pid: note.pid, folder: dirname(note.tokenFile) } : undefined;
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
