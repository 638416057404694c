// Starts the process in guardian.ts, which cleans up after this one.

import { spawn } from "node:child_process";
import { Socket } from "node:net";
import { processArguments } from "../../base/packed.ts";
import type { Owner } from "../container/owner.ts";
import type { Logger } from "../executor.ts";

/** A worker passes its temporary `folder`, which the guardian deletes. A member passes its `owner` instead. */
type Guarded = { readonly socket: string | undefined; readonly folder?: string; readonly owner?: Owner };

/** A node that restarts within one process keeps its guardian. */
const started = new Set<string>();

export function startGuardian({ folder = "", socket = "", owner }: Guarded, logger: Logger): void {
  const args = [...processArguments("worker/remote/guardian"), folder, socket, ...(owner ? [owner.id, owner.maker] : [])];
  if (started.has(args.join())) return;
  started.add(args.join());
  const guardian = spawn(process.execPath, args, { detached: true, stdio: ["pipe", "ignore", "ignore"] });
  guardian.on("error", ({ message }) => logger.warn({ reason: message }, "can't start the process that stops jobs if this one is killed"));
  guardian.unref();
  // Unref the guardian's stdin, which is a socket and would otherwise keep this process alive.
  if (guardian.stdin instanceof Socket) guardian.stdin.unref();
}
