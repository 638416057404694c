// Owns: a small process beside a worker that runs commands or containers: when the worker is gone, however it ended, it ends what that
// left running (H6h). A member has its data directory for that and does it at its next start; a worker may never start here again.
// - It lives as long as the pipe to its worker, which the system closes with the worker's process.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { realSystem } from "../../system.ts";
import { removeAllOf } from "../container/discovery.ts";
import { Journal } from "../journal.ts";
import { killLeftovers } from "../shell/orphans.ts";
import { removeResults } from "../shell/pipes.ts";
import { processTable } from "../shell/processes.ts";

const [, , folder = "", socket = ""] = process.argv;

// A signal is meant for the worker, which may still have something to do.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"] as const) process.on(signal, () => undefined);

process.stdin.resume().once("end", () => void clearUp().finally(() => process.exit(0)));

async function clearUp(): Promise<void> {
  killLeftovers(new Journal(join(folder, "shell")), processTable(), realSystem);
  // Nobody else is there to be told; the next worker on this machine looks for them too.
  if (socket !== "") await removeAllOf(folder, socket, realSystem).catch(() => undefined);
  try {
    removeResults(join(folder, "pipes"));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
