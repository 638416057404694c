// The runs that have found their target unreachable or unavailable (H59). A run keeps its row until it ends.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import type { ResourcesSpec } from "../../definition/spec.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

export type TargetWait = {
  readonly target: string;
  /** When the wait began, by the state's `elapsedMs`, which no step of the clock moves. Undefined if the run hasn't waited. */
  readonly sinceMs: number | undefined;
  /** The same moment by the clock, for people. `set` fills it in, since state version 8. */
  readonly sinceAtMs?: number | undefined;
  /** The run's attempt number when it last found the target unreachable. */
  readonly attempt: number;
  /** The run is parked for as long as this is its timer. */
  readonly parkedUntilMs: number;
  /** From the run's pinned definition, which the leader then needn't read to tell where it can run. */
  readonly resources: ResourcesSpec | undefined;
  /** How many of its first attempts are known to have sent nothing. Since state version 8. */
  readonly unsent?: number | undefined;
};

type Clock = { readonly version: number; readonly clockMs: number };

export class TargetWaits {
  /** By live row. The iteration order can differ between replicas. */
  readonly rows = new Map<number, TargetWait>();
  private readonly cold: ColdRows;
  private readonly clock: Clock;

  constructor(cold: ColdRows, clock: Clock) {
    this.cold = cold;
    this.clock = clock;
  }

  set(slot: number, { target, sinceMs, attempt, parkedUntilMs, resources, unsent }: TargetWait): void {
    const before = this.rows.get(slot);
    const isTimed = sinceMs !== undefined && supports(this.clock, "retryTimes");
    const sinceAtMs = isTimed ? ((before?.sinceMs === sinceMs ? before.sinceAtMs : undefined) ?? this.clock.clockMs) : undefined;
    // The fields have a fixed order, so that every replica writes the same bytes.
    const size = resources && { cpuMilli: resources.cpuMilli, memoryMib: resources.memoryMib };
    const row = { target, sinceMs, sinceAtMs, attempt, parkedUntilMs, resources: size, unsent };
    this.rows.set(slot, row);
    this.cold.put(coldKeys.targetWait(slot), utf8Bytes(JSON.stringify(row)));
  }

  drop(slot: number): void {
    if (this.rows.size > 0 && this.rows.delete(slot)) this.cold.del(coldKeys.targetWait(slot));
  }

  restore(slot: number, value: Uint8Array): void {
    this.rows.set(slot, JSON.parse(utf8Text(value)) as TargetWait);
  }
}
