// Tells a node that is working off a backlog from one that has stalled, by when it last gave out what a waiting run lacks (H46f).

import type { ClassSpec } from "../definition/spec.ts";
import type { SpareSlotNeeds } from "../jobs/spare-slots.ts";
import type { State } from "../jobs/state.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import { limits } from "../limits.ts";

/** `isClaimed` means that what is free has been reserved for another run. */
type Wait = { readonly needs: ClassSpec; readonly isClaimed: boolean; readonly sinceMs: number };
/** When a run last took each of these, or STALLED if another has waited for it in vain since. */
type StartTimes = Record<"slot" | "cpuMilli" | "memoryMib", number>;

const STALLED = -1;
const RESOURCES = ["cpuMilli", "memoryMib"] as const;

export class Stalls {
  private readonly nodes: State["nodes"];
  private readonly bySession = new Map<number, StartTimes>();

  constructor(nodes: State["nodes"]) {
    this.nodes = nodes;
  }

  started(session: number, { resources, mayUseSpareSlot }: SpareSlotNeeds, nowMs: number): void {
    // An alert starts even on a member that has stalled.
    if (mayUseSpareSlot === true) return;
    const times = this.timesOf(session);
    times.slot = nowMs;
    if (resources !== undefined) for (const name of RESOURCES) if (resources[name] > 0) times[name] = nowMs;
  }

  isMoving(node: NodeRow, { needs: { resources }, isClaimed, sinceMs }: Wait, nowMs: number): boolean {
    const times = this.timesOf(node.session);
    const lacking = RESOURCES.filter(
      (name) => resources?.[name] && (isClaimed || node[name] + resources[name] > (node.offer?.[name] ?? 0)),
    );
    return (["slot", ...lacking] as const).every((name) => {
      if (nowMs - Math.max(sinceMs, times[name]) >= limits.keyOrderStallMs) times[name] = STALLED;
      return times[name] !== STALLED;
    });
  }

  private timesOf(session: number): StartTimes {
    const { bySession, nodes } = this;
    const known = bySession.get(session);
    if (known !== undefined) return known;
    if (bySession.size > 2 * nodes.rows.length) {
      for (const each of bySession.keys()) if (nodes.withSession(each) === undefined) bySession.delete(each);
    }
    const times = { slot: 0, cpuMilli: 0, memoryMib: 0 };
    bySession.set(session, times);
    return times;
  }
}
