// A member may run a few alerts beyond its slots, so that a message doesn't wait for the jobs that it reports on (H58).

import { supports } from "../../base/state-versions.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import type { State } from "../state.ts";
import type { NodeRow } from "../tables/nodes.ts";

export type SpareSlotNeeds = ClassSpec & { readonly mayUseSpareSlot?: boolean };

/** Requests and mail take next to nothing of a machine, unlike commands and handlers. */
export function mayUseSpareSlot(state: State, job: number, { jobType }: ClassSpec): boolean {
  return (jobType === "http" || jobType === "email") && state.alerts.rows.has(job) && supports(state, "spareAlertSlots");
}

/** What a run of `job` with this spec needs of a node. */
export function withSpareSlots(state: State, job: number, spec: ClassSpec): SpareSlotNeeds {
  return mayUseSpareSlot(state, job, spec) ? { ...spec, mayUseSpareSlot: true } : spec;
}

/** By how many runs the node may exceed its slots to start this one. */
export function spareSlots({ worker, slots }: NodeRow, needs: SpareSlotNeeds): number {
  return needs.mayUseSpareSlot === true && worker === undefined && slots > 0 ? limits.spareAlertSlots : 0;
}

/** By session, how many attempts don't count against its slots, because they are alerts in its spare ones. */
export function spareSlotsInUse(state: State): Map<number, number> {
  const { alerts, jobs, live, nodes } = state;
  const used = new Map<number, number>();
  for (const job of alerts.rows.keys()) {
    for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
      const node = state.occupies(slot) ? nodes.withSession(live.session[slot] as number) : undefined;
      if (node === undefined) continue;
      const count = used.get(node.session) ?? 0;
      if (count < spareSlots(node, withSpareSlots(state, job, state.classOfLive(slot)))) used.set(node.session, count + 1);
    }
  }
  return used;
}
