// The jobs that are on hold (H28i), in memory and as one cold row each.

import { coldKeys, type ColdRows } from "./cold.ts";

const EMPTY = new Uint8Array(0);

export class Holds {
  readonly jobs = new Set<number>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  add(job: number): void {
    this.jobs.add(job);
    this.cold.put(coldKeys.hold(job), EMPTY);
  }

  /** Returns whether the job was on hold. */
  drop(job: number): boolean {
    if (this.jobs.size === 0 || !this.jobs.delete(job)) return false;
    this.cold.del(coldKeys.hold(job));
    return true;
  }
}
