// The guardian is a small process that kills a node's containers, and a worker's commands, after the node dies (H6h). The node may never
// restart on this machine. The guardian waits on a pipe, which the OS closes when the node exits.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { realSystem } from "../../system.ts";
import { removeContainers, removeContainersOf } from "../container/discovery.ts";
import { isCreatedBy } from "../container/owner.ts";
import { Journal } from "../journal.ts";
import { killLeftovers } from "../shell/kill.ts";
import { removeResults } from "../shell/pipes.ts";
import { processTable } from "../shell/processes.ts";

const [, , folder = "", socket = "", id = "", maker = ""] = process.argv;

// Ignore signals: they are meant for the node, which may still be finishing up.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"] as const) process.on(signal, () => undefined);

const cleanUp = folder === "" ? cleanUpMember : cleanUpWorker;
process.stdin.resume().once("end", () => void cleanUp().finally(() => process.exit(0)));

/** The member may have restarted already, so this removes only what the dead process created. */
function cleanUpMember(): Promise<void> {
  return removeContainers((labels) => isCreatedBy(labels, { id, maker }), socket, realSystem);
}

async function cleanUpWorker(): Promise<void> {
  killLeftovers(new Journal(join(folder, "shell")), processTable(), realSystem);
  // Ignore errors: there is nowhere to report them, and the next worker on this machine also removes orphaned containers.
  if (socket !== "") await removeContainersOf(folder, socket, realSystem).catch(() => undefined);
  try {
    removeResults(join(folder, "pipes"));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
