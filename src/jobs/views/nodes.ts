// Owns: how nodes look to those who ask: members that run jobs, and workers that are no members.
// (N1) Workers come and go under ever new names: one that has gone is listed for a while and then no more, whatever is kept of it.

import { limits } from "../../limits.ts";
import type { ResourcesSpec } from "../../definition/spec.ts";
import type { StoredHalt } from "../tables/groups.ts";
import type { NodeRow } from "../tables/nodes.ts";

/** "draining": it is given nothing new until it is resumed; "leaving": it ends what it runs, and goes. */
export const nodeStates = ["up", "draining", "leaving", "down"] as const;
export type NodeViewState = (typeof nodeStates)[number];

export type NodeView = {
  readonly nodeId: string;
  /** Absent for a member, as in tests. */
  readonly kind?: "member" | "worker" | undefined;
  readonly state: NodeViewState;
  readonly session: number;
  readonly slots: number;
  readonly running: number;
  readonly tags: readonly string[];
  /** Undefined while it has not told. */
  readonly types?: readonly string[] | undefined;
  readonly version?: string | undefined;
  /** It is given nothing new. */
  readonly halt?: StoredHalt | undefined;
  /** What it has for jobs that say what they need; undefined while it has not told. And what those have that run there. */
  readonly offer?: ResourcesSpec | undefined;
  readonly reserved?: ResourcesSpec | undefined;
};

/** `leaving`: those of which the leader has heard that they leave: nothing else tells it. */
export function nodeState({ id, session, halt }: NodeRow, leaving: readonly string[] = []): NodeViewState {
  if (session === 0) return "down";
  if (leaving.includes(id)) return "leaving";
  return halt === undefined ? "up" : "draining";
}

/** The state. */
type Known = { readonly nodes: { readonly rows: readonly NodeRow[] }; readonly elapsedMs: number; readonly clockMs: number };

/** (N1) `wallMs`: the time now; the state's own stands still while nothing happens. */
export function listedNodes({ nodes, elapsedMs, clockMs }: Known, wallMs: number): readonly NodeRow[] {
  const nowMs = elapsedMs + Math.max(0, wallMs - clockMs);
  return nodes.rows.filter(({ session, worker }) => {
    return session !== 0 || worker === undefined || nowMs - worker.goneAtMs <= limits.workerListedMs;
  });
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
    version: worker?.offer.version,
    halt,
    offer,
    reserved: { cpuMilli, memoryMib },
  };
}
