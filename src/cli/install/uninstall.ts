// Plans what `pawl uninstall` removes. The account that runs shell jobs is always kept, because its files hold job results.

import { limits } from "../../limits.ts";
import { places } from "./service.ts";
import type { Machine } from "./machine.ts";
import { managers } from "./service-managers.ts";
import { commandStep, type InstallStep } from "./plan.ts";

const PAWL_PATHS = ["/etc/pawl", places.data, places.workerState, "/var/log/pawl", `${places.unit}.d`, "/etc/conf.d/pawl"];

/** `purge` also removes the settings, keys, data, executable and the node's user account. `kept` lists the paths that remain. */
export function planUninstall(
  machine: Machine,
  purge: boolean,
): { readonly steps: readonly InstallStep[]; readonly kept: readonly string[] } {
  const deletion = (path: string): InstallStep => ({ what: `delete ${path}`, run: () => machine.remove(path) });
  const commands = (all: readonly (readonly string[])[]): InstallStep[] =>
    all.map((argv) => commandStep(machine, argv, limits.workerGraceMaxMs));
  const installed = Object.values(managers).filter(({ file }) => machine.has(file));
  const service = installed.flatMap(({ file, disable, forget }) => [...commands(disable), deletion(file), ...commands(forget)]);
  const files = [...PAWL_PATHS.filter((path) => machine.has(path)), ...(machine.hasFile(places.program) ? [places.program] : [])];
  const jobFiles = machine.has(places.jobsHome) ? [places.jobsHome] : [];
  if (!purge) return { steps: service, kept: [...files, ...jobFiles] };
  const user = machine.hasUser(places.user) ? [[machine.has("/usr/sbin/userdel") ? "userdel" : "deluser", places.user]] : [];
  // Keep symlink targets, which may contain files that aren't Pawl's.
  const linked = files.flatMap((path) => machine.targetOf(path) ?? []);
  return { steps: [...service, ...commands(user), ...files.map(deletion)], kept: [...linked, ...jobFiles] };
}
