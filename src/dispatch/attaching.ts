// Decides whether a standalone worker may attach under a name. Only one process can hold a name at a time (H6), so a second process is
// refused until the first has been silent for a short time. A worker can never take a member's name.

import type { AttachFields } from "../jobs/attach.ts";
import type { State } from "../jobs/state.ts";
import { limits } from "../limits.ts";
import type { AttachRefusal } from "../worker/remote/messages.ts";
import { isForeignName, namesAtQuota, quotaNamespaceOf } from "../jobs/access/scoped-workers.ts";

/**
 * A worker's request to attach, which a member relays to the leader. `known` is the connection's latest session, according to the log
 * entries that the member has applied.
 */
export type AttachMessage = { readonly kind: "attach"; readonly known: number } & Omit<AttachFields, "replaces">;

/** Returns why the worker can't attach, or undefined if it can. `silentMs` is how long the name's holder has been silent. */
export function attachRefusal(state: State, { node, birth, offer }: AttachMessage, silentMs: number): AttachRefusal | undefined {
  const { nodes } = state;
  const refusal = scopeRefusal(state, { node, offer });
  if (refusal !== undefined) return refusal;
  const row = nodes.find(node);
  if (row === undefined) {
    const own = namesAtQuota(nodes, offer);
    if (own !== undefined && nodes.longestGone(own) === undefined) {
      return { code: "capacity", text: `${quotaNamespaceOf(offer)} has reached its limit of ${limits.scopedWorkersMax} workers` };
    }
    const isFull = nodes.rows.length >= limits.nodeNamesMax && nodes.longestGone() === undefined;
    return isFull ? { code: "capacity", text: `the cluster has reached its limit of ${nodes.rows.length} members and workers` } : undefined;
  }
  if (row.worker === undefined && row.incarnation !== 0) {
    return { code: "invalid", text: `${node} is the name of a member: choose another name` };
  }
  const isTaken = row.session !== 0 && row.worker?.birth !== birth && silentMs < limits.workerSilenceMs;
  return isTaken ? { code: "conflict", text: `a worker named ${node} is already running: choose another name` } : undefined;
}

/** If a worker's token is limited to some namespaces, checks that it may attach under this name (H6n). Returns the refusal, if any. */
export function scopeRefusal({ nodes }: State, { node, offer }: Pick<AttachFields, "node" | "offer">): AttachRefusal | undefined {
  if (!isForeignName(nodes.find(node), offer)) return undefined;
  return { code: "forbidden", text: `${node} is the name of a worker for other namespaces: choose another name` };
}
