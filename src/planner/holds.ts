// Chooses the gate at which a flow waits, from what its first run lacks (gates.ts).

import { blockingRow, type Obstacle } from "../jobs/apply/admission.ts";
import type { Gates } from "./gates.ts";
import type { RunLine } from "./line.ts";
import type { Pools } from "./pools.ts";

/** Without an `obstacle`, an older run has claimed the queue. */
export function holdForQueue(gates: Gates, { flow, shared }: RunLine, obstacle: Obstacle | undefined, nowMs: number): void {
  if (obstacle === undefined) return void gates.hold(flow, flow.share);
  if (obstacle === "cluster_paused") return void gates.hold(flow, obstacle, true);
  const { inFlight } = flow.share;
  const queue = blockingRow(shared, nowMs, inFlight);
  gates.holdFor(flow, queue, obstacle === "rate" ? queue.opensAtMs(inFlight, nowMs) : undefined);
}

export function holdForRoom(gates: Gates, { flow, shared }: RunLine): void {
  gates.hold(flow, `${flow.needsRunRoom ? "runs" : "steps"} ${shared.space.number}`);
}

/** A run that had to pass up a free slot for a reason of its own must not shut the gate for others. */
export function holdForNode(gates: Gates, pools: Pools, { flow, needs }: RunLine, nowMs: number): void {
  const isAlone = needs.mayUseSpareSlot === true || (flow.yieldedAtMs !== nowMs && pools.free > 0 && pools.hasRoomFor(needs));
  const isCommon = (needs.resources ?? needs.avoided) === undefined || pools.suited(needs).length === 0;
  if (isAlone) gates.hold(flow, flow);
  else gates.hold(flow, pools.awaitedBy(needs), isCommon);
}
