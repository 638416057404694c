// Prepares the folders in `backup.folders` for the service.

import { PawlError } from "../../base/errors.ts";
import type { Machine } from "./machine.ts";
import { UNUSABLE_PATH, commandStep, type InstallStep } from "./plan.ts";
import { places } from "./service.ts";

/** An existing folder keeps its owner, because other programs may use it too. */
export function backupFolderSteps(folders: readonly string[], machine: Machine): readonly InstallStep[] {
  const unusable = folders.find((folder) => UNUSABLE_PATH.test(`${folder}/`) || !/^[\w./+@-]+$/.test(folder));
  if (unusable !== undefined) {
    const why = "it is in a home or temporary folder, or has special characters";
    throw new PawlError("config", `backup.folders: a service can't use ${unusable}, because ${why}; use one like /var/backups/pawl`);
  }
  const missing = folders.filter((folder) => !machine.has(folder));
  return missing.map((folder) => commandStep(machine, ["install", "-d", "-m", "700", "-o", places.user, "-g", places.user, folder]));
}
