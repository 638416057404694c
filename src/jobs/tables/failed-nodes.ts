// The nodes on which a live run has failed, so that its last attempt can go to another (H57g), and since when it fails. Apply decides
// nothing by them.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { fitnessLimits } from "../../limits/fitness.ts";
import { coldKeys, type ColdRows } from "./cold.ts";

/** The nodes' numbers, latest last, and how many attempts the run is sure to have left. */
type Failures = { readonly nodes: readonly number[]; readonly left: number; readonly sinceMs: number };
type Clock = { readonly clockMs: number };

export class FailedNodes {
  /** By live row. Each has a cold row. */
  private readonly stored = new Map<number, Failures>();
  /** Those from before state version 8. A restart forgets them, so they must never reach a cold row. */
  private readonly unstored = new Map<number, Failures>();
  /** The runs that this process has stopped waiting for as the leader. */
  private readonly waived = new Set<number>();
  private readonly cold: ColdRows;
  private readonly clock: Clock;

  constructor(cold: ColdRows, clock: Clock) {
    this.cold = cold;
    this.clock = clock;
  }

  /**
   * The nodes that the run's next attempt should avoid, in order. The attempt before the last has an empty list: it avoids only nodes that
   * keep failing, so that one that nobody knows yet can't end the run.
   */
  avoidedBy(slot: number): readonly number[] | undefined {
    const failures = this.of(slot);
    if (failures === undefined || failures.left > 2 || this.waived.has(slot)) return undefined;
    return failures.left === 2 ? [] : failures.nodes.toSorted((one, other) => one - other);
  }

  of(slot: number): Failures | undefined {
    return this.stored.size + this.unstored.size === 0 ? undefined : (this.stored.get(slot) ?? this.unstored.get(slot));
  }

  waive(slot: number): void {
    this.waived.add(slot);
  }

  add(slot: number, node: number, left: number, isStored: boolean): void {
    const rows = isStored ? this.stored : this.unstored;
    const { nodes = [], sinceMs = this.clock.clockMs } = rows.get(slot) ?? {};
    const failures = { nodes: [...nodes.filter((each) => each !== node), node].slice(-fitnessLimits.failedNodesMax), left, sinceMs };
    rows.set(slot, failures);
    if (isStored) this.cold.put(coldKeys.failedNodesOf(slot), utf8Bytes(JSON.stringify(failures)));
  }

  restore(slot: number, value: Uint8Array): void {
    this.stored.set(slot, JSON.parse(utf8Text(value)) as Failures);
  }

  drop(slot: number): void {
    if (this.stored.size + this.unstored.size === 0) return;
    this.waived.delete(slot);
    this.unstored.delete(slot);
    if (this.stored.delete(slot)) this.cold.del(coldKeys.failedNodesOf(slot));
  }
}
