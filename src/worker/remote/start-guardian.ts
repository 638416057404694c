// Starts the guardian (guardian.ts), a separate process that cleans up after the current process dies.

import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import { messageOf } from "../../base/errors.ts";
import { processArguments } from "../../base/packed.ts";
import { shellQuote } from "../../base/values.ts";
import type { Owner } from "../container/owner.ts";
import type { Logger } from "../executor.ts";
import { runtimeFolder } from "../shell/pipes.ts";

/** A worker passes its temporary `folder`, which the guardian deletes. A member passes its `owner` instead. */
type Guarded = { readonly socket: string | undefined; readonly folder?: string; readonly owner?: Owner };

/** The arguments of the guardians started so far. This keeps a node that restarts within one process from starting a second guardian. */
const started = new Set<string>();

function argumentsFor({ folder = "", socket = "", owner }: Guarded): string[] {
  return [...processArguments("worker/remote/guardian"), folder, socket, ...(owner ? [owner.id, owner.maker] : [])];
}

/**
 * Writes a script for the systemd unit's ExecStopPost. systemd kills the guardian along with its node, so the script starts a new guardian
 * to remove the node's containers.
 */
export function writeCleanupScript(socket: string, owner: Owner, logger: Logger): void {
  const command = [process.execPath, ...argumentsFor({ socket, owner })].map(shellQuote).join(" ");
  try {
    const folder = runtimeFolder();
    if (folder !== undefined) writeFileSync(join(folder, "remove-containers.sh"), `exec ${command} < /dev/null\n`, { mode: 0o600 });
  } catch (error) {
    logger.warn({ reason: messageOf(error) }, "can't write the script that removes containers if this process is killed");
  }
}

export function startGuardian(guarded: Guarded, logger: Logger): void {
  const args = argumentsFor(guarded);
  if (started.has(args.join())) return;
  started.add(args.join());
  const warn = (error: unknown): void =>
    logger.warn({ reason: messageOf(error) }, "can't start the process that stops jobs if this one is killed");
  try {
    const guardian = spawn(process.execPath, args, { detached: true, stdio: ["pipe", "ignore", "ignore"] });
    guardian.on("error", warn);
    guardian.unref();
    // Unref the guardian's stdin, which is a socket and would otherwise keep this process alive.
    if (guardian.stdin instanceof Socket) guardian.stdin.unref();
  } catch (error) {
    // Node.js throws some errors, such as ENOMEM, instead of emitting them.
    warn(error);
  }
}
