// The jobs that are on hold (H28i), in memory and as one cold row each.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { coldKeys, type ColdRows } from "./cold.ts";

export class Holds {
  /** When each hold began. The iteration order can differ between replicas. */
  readonly jobs = new Map<number, number>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  add(job: number, nowMs: number): void {
    if (this.jobs.has(job)) return;
    this.jobs.set(job, nowMs);
    this.cold.put(coldKeys.hold(job), utf8Bytes(String(nowMs)));
  }

  restore(job: number, value: Uint8Array): void {
    this.jobs.set(job, Number(utf8Text(value)));
  }

  /** Returns whether the job was on hold. */
  drop(job: number): boolean {
    if (this.jobs.size === 0 || !this.jobs.delete(job)) return false;
    this.cold.del(coldKeys.hold(job));
    return true;
  }
}
