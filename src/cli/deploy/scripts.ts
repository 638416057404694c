// The commands that a deploy runs on a machine, as root. They use only released flags, because a rollback installs an older executable.

import { shellQuote } from "../../base/values.ts";
import { managers, places } from "../install/service.ts";
import type { MachineStep } from "./facts.ts";

/** Keys go to /run, which is in memory. The executable goes next to the installed one, so that a rename replaces it. */
export const uploads = { folder: "/run/pawl-deploy", program: "/usr/local/bin/.pawl-deploy" } as const;
/** Lists the hashes of the executables that upgrades have replaced. */
export const REPLACED_FILE = "/etc/pawl/replaced-executables";
/** Exists from a resync until a deploy finishes. */
export const RESYNCED_FILE = "/run/pawl-resynced";
export const TLS = `${places.data}/tls`;
/** While the admin token is being replaced, the leader may not know the folder's token yet. */
export const LEADER_TOKEN = "leader.token";

/** Returns no commands for a step that only uses the API. */
export function scriptOf(step: MachineStep): readonly string[] {
  const { manager, executable, hasService } = step.machine;
  const stop = hasService ? [managers[manager].stop.join(" ")] : [];
  if (step.kind === "stop") return stop;
  if (step.kind === "trust" || step.kind === "distrust") {
    const file = `${uploads.folder}/${step.kind === "trust" ? "ca.pem" : "new-ca.pem"}`;
    return [`install -m 644 ${file} ${places.authority}`, `install -m 644 ${file} ${TLS}/ca.pem`];
  }
  const install = `install --from ${uploads.folder}`;
  if (step.kind === "certificates") return [`${executable === "same" ? "pawl" : uploads.program} ${install} --certificates`];
  if (step.kind === "members") return [`pawl ${install}`];
  if (step.kind !== "install") return [];
  const record = executable === "upgrade" && hasService ? [`sha256sum < "$(command -v pawl)" >> ${REPLACED_FILE}`] : [];
  const replace = executable === "same" ? [] : [...record, `mv ${uploads.program} ${places.program}`, "hash -r"];
  const resync = step.resyncFrom === undefined ? [] : resyncScript(step.resyncFrom, step.machine.hasData);
  // `install` won't start the only founder of a cluster with more machines, because it can't know that they are empty too.
  const start = `{ pawl ${install} || { ${managers[manager].start.join(" ")}; pawl ${install}; }; }`;
  const mustStop = replace.length + resync.length > 0 || !step.machine.isRunning;
  return [...(mustStop ? stop : []), ...replace, ...resync, step.foundsAlone === true ? start : `pawl ${install}`];
}

function resyncScript(server: string, hasData: boolean): readonly string[] {
  const { folder } = uploads;
  const certificates = [`install -d -m 700 ${places.data} ${TLS}`, `install -m 600 ${folder}/ca.pem ${folder}/node*.pem ${TLS}`];
  // On an empty machine, neither the token nor the user for shell jobs exists yet.
  const env = `PAWL_SHELL_ENABLED=false PAWL_AUTH_ADMIN_TOKEN_FILE=${folder}/${LEADER_TOKEN}`;
  const resync = `${env} pawl resync --config ${folder}/pawl.toml --server ${shellQuote(server)}`;
  return [...(hasData ? [] : certificates), resync, `touch ${RESYNCED_FILE}`];
}
