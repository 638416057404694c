// Tracks the capacity that is taken or freed by log entries that have been proposed but not yet applied (planner.ts, P2). Capacity means a
// node's slots, CPU and memory, as well as room in queues and concurrency keys.

import { hasResources } from "../../jobs/apply/admission.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import type { KeyRate } from "../../jobs/tables/classes.ts";
import type { KeyId } from "../../jobs/keys/ids.ts";
import type { NodeRow } from "../../jobs/tables/nodes.ts";
import type { RunLine } from "../lines/line.ts";
import { spareSlots } from "../../jobs/alerts/spare-slots.ts";
import type { RequestCounts } from "../../jobs/targets/requests.ts";
import { freedSlots } from "../../jobs/targets/unanswered.ts";

const amounts = ["cpuMilli", "memoryMib"] as const;

export class Reserved {
  /** By session, the running alerts that take none of its slots (H58). It is set for each plan. */
  spareInUse: ReadonlyMap<number, number> = new Map();
  /** The requests that have freed their slots, likewise. */
  unanswered: RequestCounts = new Map();
  /** The net change in each session's usage once the log entries in flight have been applied. */
  private readonly slots = new Map<number, number>();
  private readonly cpuMilli = new Map<number, number>();
  private readonly memoryMib = new Map<number, number>();
  private readonly keys = new Map<KeyId, number>();
  private readonly rates = new Map<string, number>();

  freeOf(node: NodeRow): number {
    const free = node.slots - node.running - (this.slots.size === 0 ? 0 : (this.slots.get(node.session) ?? 0));
    const freed = this.unanswered.size === 0 ? 0 : freedSlots(node, this.unanswered);
    return free + freed + (this.spareInUse.size === 0 ? 0 : (this.spareInUse.get(node.session) ?? 0));
  }

  private spareLeft(node: NodeRow, needs: ClassSpec): number {
    const spare = spareSlots(node, needs);
    return spare === 0 ? 0 : spare - (this.spareInUse.get(node.session) ?? 0);
  }

  spares({ session, offer, cpuMilli, memoryMib }: NodeRow, needs: ClassSpec): boolean {
    if (needs.resources === undefined) return true;
    const taken = { cpuMilli: this.cpuMilli.get(session) ?? 0, memoryMib: this.memoryMib.get(session) ?? 0 };
    return hasResources({ offer, cpuMilli: cpuMilli + taken.cpuMilli, memoryMib: memoryMib + taken.memoryMib }, needs);
  }

  /**
   * Scores how far the node is from fitting a run. It adds up the missing CPU, memory and slots, each as a fraction of the node's capacity.
   * If `before` is given, that run is assumed to start first.
   */
  shortage(node: NodeRow, needs: ClassSpec, before?: ClassSpec): number {
    const { resources } = needs;
    let sum = Math.max(0, (before === undefined ? 1 : 2) - this.freeOf(node) - this.spareLeft(node, needs)) / Math.max(1, node.slots);
    for (const name of amounts) {
      const [needed = 0, offered = 0] = [resources?.[name], node.offer?.[name]];
      const taken = node[name] + (this[name].get(node.session) ?? 0) + (before?.resources?.[name] ?? 0);
      if (needed > 0) sum += Math.max(0, taken + needed - offered) / Math.max(1, offered);
    }
    return sum;
  }

  withKey(key: KeyId | undefined): number {
    return key === undefined ? 0 : (this.keys.get(key) ?? 0);
  }

  /** The key's starts with another rate, or with none, don't count against this one. */
  withRate(key: KeyId | undefined, rate: KeyRate | undefined): number {
    return key === undefined || rate === undefined ? 0 : (this.rates.get(rateId(key, rate)) ?? 0);
  }

  slot(session: number, by: 1 | -1): void {
    add(this.slots, session, by);
  }

  /** Reserves the resources needed to start one run from this line. If `by` is -1, releases them instead. */
  start(session: number, { flow, needs, key, shared }: RunLine, by: 1 | -1): void {
    this.slot(session, by);
    flow.inFlight += by;
    flow.share.inFlight += by;
    if (key !== undefined) add(this.keys, key, by);
    if (key !== undefined && shared.rate !== undefined) add(this.rates, rateId(key, shared.rate), by);
    if (needs.resources === undefined) return;
    add(this.cpuMilli, session, by * needs.resources.cpuMilli);
    add(this.memoryMib, session, by * needs.resources.memoryMib);
  }
}

function rateId(key: KeyId, { valueScope }: KeyRate): string {
  return `${valueScope} ${key}`;
}

export function add<Of>(counts: Map<Of, number>, of: Of, by: number): void {
  const after = (counts.get(of) ?? 0) + by;
  if (after === 0) counts.delete(of);
  else counts.set(of, after);
}
