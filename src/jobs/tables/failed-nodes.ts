// The nodes on which a live run has failed, so that its last attempt can go to another (H57g), and since when it fails. Apply decides
// nothing by them.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { fitnessLimits } from "../../limits/fitness.ts";
import { coldKeys, type ColdRows } from "./cold.ts";

/** The nodes' numbers, latest last, and how many attempts the run is sure to have left. */
type Failures = { readonly nodes: readonly number[]; readonly left: number; readonly sinceMs: number };
type Row = Failures & { readonly avoided: readonly number[] | undefined };
type Clock = { readonly clockMs: number };

const NOBODY: readonly number[] = [];

export class FailedNodes {
  /** By live row. Each has a cold row. */
  private readonly stored = new Map<number, Row>();
  /** Those from before state version 8. A restart forgets them, so they must never reach a cold row. */
  private readonly unstored = new Map<number, Row>();
  /** The runs that this process has stopped waiting for as the leader. */
  private readonly waived = new Set<number>();
  private readonly writer = new ByteWriter();
  private readonly cold: ColdRows;
  private readonly clock: Clock;

  constructor(cold: ColdRows, clock: Clock) {
    this.cold = cold;
    this.clock = clock;
  }

  /** The nodes that the run's next attempt should avoid, in order. */
  avoidedBy(slot: number): readonly number[] | undefined {
    const avoided = this.of(slot)?.avoided;
    return avoided === undefined || this.waived.has(slot) ? undefined : avoided;
  }

  of(slot: number): Row | undefined {
    return this.stored.size + this.unstored.size === 0 ? undefined : (this.stored.get(slot) ?? this.unstored.get(slot));
  }

  waive(slot: number): void {
    this.waived.add(slot);
  }

  add(slot: number, node: number, left: number, isStored: boolean): void {
    const rows = isStored ? this.stored : this.unstored;
    const old = rows.get(slot);
    const nodes = old === undefined ? [node] : [...old.nodes.filter((each) => each !== node), node].slice(-fitnessLimits.failedNodesMax);
    const sinceMs = old?.sinceMs ?? this.clock.clockMs;
    rows.set(slot, rowOf(nodes, left, sinceMs));
    if (!isStored) return;
    const { writer } = this;
    writer.f64(sinceMs);
    writer.f64(left);
    for (const each of nodes) writer.u32(each);
    // A row that is added and removed between two checkpoints is never written.
    this.cold[old === undefined ? "add" : "put"](coldKeys.failedNodesOf(slot), writer.take());
  }

  restore(slot: number, value: Uint8Array): void {
    const reader = new ByteReader(value);
    const [sinceMs, left] = [reader.f64(), reader.f64()];
    const nodes = Array.from({ length: reader.left / 4 }, () => reader.u32());
    this.stored.set(slot, rowOf(nodes, left, sinceMs));
  }

  drop(slot: number): void {
    if (this.stored.size + this.unstored.size === 0) return;
    this.waived.delete(slot);
    this.unstored.delete(slot);
    if (this.stored.delete(slot)) this.cold.del(coldKeys.failedNodesOf(slot));
  }
}

/** The attempt before the last has an empty list: it avoids only nodes that keep failing, so that an unknown one can't end the run. */
function rowOf(nodes: readonly number[], left: number, sinceMs: number): Row {
  const avoided = left > 2 ? undefined : left === 2 ? NOBODY : nodes.length === 1 ? nodes : nodes.toSorted((one, other) => one - other);
  return { nodes, left, sinceMs, avoided };
}
