// Owns: whether a worker that is no member may attach itself under its name (H6): a name is of one process at a time.
// - Another process with the same name is refused while the first is heard, and may have the name soon after it fell silent.
// - Members have their names from the settings of the cluster: no worker can take one.

import type { AttachFields } from "../jobs/attach.ts";
import type { State } from "../jobs/state.ts";
import { rulesOf } from "../jobs/versions.ts";
import { limits } from "../limits.ts";
import type { AttachRefusal } from "../worker/remote/messages.ts";

/** `known`: the newest session of this attachment that its member has applied. */
export type AttachMessage = { readonly kind: "attach"; readonly known: number } & Omit<AttachFields, "replaces">;

/** `silentMs`: for how long nothing was heard of the session that has the name now. */
export function attachRefusal({ nodes, version }: State, { node, birth }: AttachMessage, silentMs: number): AttachRefusal | undefined {
  if (version === 1) {
    const text = "workers can't connect until a few seconds after every member is upgraded to the same newer version of Pawl";
    return { code: "upgrade_pending", text };
  }
  const row = nodes.find(node);
  if (row === undefined) {
    const isFull = nodes.rows.length >= rulesOf(version).nodesMax && nodes.longestGone() === undefined;
    return isFull ? { code: "capacity", text: `the cluster has reached its limit of ${nodes.rows.length} members and workers` } : undefined;
  }
  if (row.worker === undefined && row.incarnation !== 0) {
    return { code: "invalid", text: `${node} is the name of a member: choose another name` };
  }
  const isTaken = row.session !== 0 && row.worker?.birth !== birth && silentMs < limits.workerSilenceMs;
  return isTaken ? { code: "conflict", text: `a worker named ${node} is already running: choose another name` } : undefined;
}
