// Explains why one of a run's last attempts passes up a free slot (H57g).

import { hasRoomForJob, type RunNeeds } from "../apply/admission.ts";
import type { State } from "../state.ts";
import type { NodeRow } from "../tables/nodes.ts";
import type { WaitingFor } from "../views.ts";

/** `eligible` are the nodes that could run it. Which of them keep failing other runs is known only to the leader. */
export function otherNodeWait(state: State, slot: number, needs: RunNeeds, eligible: () => readonly NodeRow[]): WaitingFor | undefined {
  const avoided = state.failedNodes.avoidedBy(slot) && state.failedNodes.of(slot)?.nodes;
  if (avoided === undefined) return undefined;
  const { failed = [], others = [] } = Object.groupBy(eligible(), ({ number }) => (avoided.includes(number) ? "failed" : "others"));
  if (failed.length === 0 || others.length === 0) return undefined;
  const job = state.live.job[slot] as number;
  if (others.every((node) => hasRoomForJob(state, node, job, needs))) return undefined;
  return { reason: "slot", text: `waits for a slot on another node: it has failed on ${failed.map(({ id }) => id).join(", ")}` };
}
