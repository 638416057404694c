// Views of members and standalone workers.
// (N1) After a worker leaves, it is listed for a limited time, even if its row remains. Workers often join under new names, so the list
//      would otherwise keep growing.

import { limits } from "../../limits.ts";
import type { ResourcesSpec } from "../../definition/spec.ts";
import type { StoredHalt } from "../tables/groups.ts";
import type { MemberSettings, NodeRow } from "../tables/nodes.ts";

/** A "draining" node gets no new work until it is resumed. A "leaving" node finishes its runs and exits. */
export const nodeStates = ["up", "draining", "leaving", "down"] as const;
export type NodeViewState = (typeof nodeStates)[number];

export type NodeView = {
  readonly nodeId: string;
  /** Defaults to "member", so tests can omit it. */
  readonly kind?: "member" | "worker" | undefined;
  readonly state: NodeViewState;
  readonly isUnreachable?: true;
  readonly session: number;
  readonly slots: number;
  readonly running: number;
  readonly tags: readonly string[];
  /** Undefined until the node has reported its job types. */
  readonly types?: readonly string[] | undefined;
  readonly withdrawn?: readonly string[] | undefined;
  readonly pool?: string | undefined;
  readonly shellUser?: string | undefined;
  readonly version?: string | undefined;
  readonly halt?: StoredHalt | undefined;
  /** The node's total resources (undefined until reported), and how much its running jobs have reserved. */
  readonly offer?: (ResourcesSpec & MemberSettings) | undefined;
  readonly reserved?: ResourcesSpec | undefined;
};

/** `leaving` lists the nodes that are shutting down, which only the leader knows. */
export function nodeState({ id, session, halt }: NodeRow, leaving: readonly string[] = []): NodeViewState {
  if (session === 0) return "down";
  if (leaving.includes(id)) return "leaving";
  return halt === undefined ? "up" : "draining";
}

type NodesState = { readonly nodes: { readonly rows: readonly NodeRow[] }; readonly elapsedMs: number; readonly clockMs: number };

/** Hides workers that left long ago (N1). Needs `wallMs` because the state's clock stops while the cluster is idle. */
export function listedNodes({ nodes, elapsedMs, clockMs }: NodesState, wallMs: number): readonly NodeRow[] {
  const nowMs = elapsedMs + Math.max(0, wallMs - clockMs);
  return nodes.rows.filter(({ session, worker }) => {
    return session !== 0 || worker === undefined || nowMs - worker.goneAtMs <= limits.workerListedMs;
  });
}

/** The slots of the nodes that take new runs. */
export function totalSlots({ nodes }: NodesState): number {
  return nodes.rows.reduce((sum, node) => sum + (nodeState(node) === "up" ? node.slots : 0), 0);
}

export function nodeView(row: NodeRow): NodeView {
  const { id, session, slots, running, tags, halt, offer, worker, cpuMilli, memoryMib } = row;
  return {
    nodeId: id,
    kind: worker === undefined ? "member" : "worker",
    state: nodeState(row),
    session,
    slots,
    running,
    tags,
    types: offer?.types,
    ...(session !== 0 && offer?.withdrawn && { withdrawn: offer.withdrawn }),
    ...(worker?.offer.pool !== undefined && { pool: worker.offer.pool }),
    ...(offer?.shellUser !== undefined && { shellUser: offer.shellUser }),
    version: worker?.offer.version,
    halt,
    offer,
    reserved: { cpuMilli, memoryMib },
  };
}
