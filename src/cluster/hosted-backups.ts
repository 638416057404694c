// Connects a replica's backups to the main thread, which receives their chunks.

import type { System } from "../system.ts";
import type { Assembled } from "./assemble.ts";
import { sendable, type CoreOptions, type CoreToFace } from "./port.ts";
import { Backups } from "./snapshots/backups.ts";

type Port = { readonly options: CoreOptions; readonly system: System; readonly post: (message: CoreToFace) => void };

export function backupsOf(core: Assembled, { options, system, post }: Port, failed: (error: Error) => void): Backups {
  const { store, history, checkpointer, replica } = core;
  return new Backups({
    name: `backup.${options.node}.${options.incarnation}`,
    store,
    bodies: history.bodies,
    hasLostBodies: () => replica.bodies.holdings.hasLost("bodies"),
    checkpointed: () => checkpointer.reached(),
    send: (id, bytes, error) => post({ kind: "backup_chunk", id, bytes, ...(error ? { error: sendable(error) } : {}) }),
    failed,
    after: (delayMs, run) => system.after(delayMs, run),
  });
}
