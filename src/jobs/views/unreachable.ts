// Explains a run that waits for nodes that have gone silent. The replicated state counts such a node as up until its lease ends.

import { hasRoom, needsOf } from "../apply/admission.ts";
import { findJob } from "../apply/applychanges.ts";
import type { State } from "../state.ts";
import type { Blocker } from "../views.ts";

const NODES_NAMED = 3;

/** Lists the nodes with room for a run of this job, or of its per-node copies, that has been due since before `beforeMs`. */
export function nodesAwaited(state: State, jobId: string, beforeMs: number): string[] {
  const { jobs, live, nodes, everyNode } = state;
  const job = findJob(state, jobId);
  if (job === 0) return [];
  const needs = (everyNode.isParent(job) ? everyNode.copiesOf(job) : [job]).flatMap((row) => {
    const slot = jobs.liveHead[row] as number;
    if (slot !== 0 && live.awaitsAttempt(slot)) {
      return Math.max(live.scheduledAtMs[slot] as number, live.timerAtMs[slot] as number) < beforeMs ? [needsOf(state, slot)] : [];
    }
    const dueAtMs = jobs.dueAtMs[row] as number;
    return dueAtMs !== 0 && dueAtMs < beforeMs && jobs.enabled(row) ? [state.classOf(row).spec] : [];
  });
  return nodes.rows.filter((node) => node.session !== 0 && needs.some((spec) => hasRoom(node, spec))).map(({ id }) => id);
}

export function unreachableBlocker(ids: readonly string[], leaving: readonly string[]): Blocker {
  const more = ids.length > NODES_NAMED ? ` and ${ids.length - NODES_NAMED} more` : "";
  const states = [...new Set(ids.map((id) => (leaving.includes(id) ? "shutting down" : "unreachable")))].join(" or ");
  const text = `${ids.slice(0, NODES_NAMED).join(", ")}${more} could run it, but ${ids.length === 1 ? "is" : "are"} ${states}`;
  return { kind: "placement", text };
}
