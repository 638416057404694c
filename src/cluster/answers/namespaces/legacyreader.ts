// Finds out in the background which namespace each legacy (version 1) job belongs to. Only callers who are limited to some namespaces need
// this, so nothing is loaded while only the admin has access. Loading uses about 5% of the thread's time, which counts against the time
// budget for reads.

import { PawlError } from "../../../base/errors.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { settingsOf } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import { limits } from "../../../limits.ts";
import type { System, Timer } from "../../../system.ts";
import type { Slices } from "../slices.ts";

const STEP_ROWS = 4_096;
const STEP_READ = 16;
const STEPS = 64;
const IDLE_FACTOR = 20;

export class FirstSpaceReader {
  private readonly state: State;
  private readonly slices: Slices;
  private readonly system: System;
  private readonly failed: (error: unknown) => void;
  private timer: Timer | undefined;

  constructor(state: State, slices: Slices, system: System, onError: (error: unknown) => void) {
    this.state = state;
    this.slices = slices;
    this.system = system;
    this.failed = onError;
  }

  start(): void {
    this.wait(limits.endedReadStepMs);
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  private wait(forMs: number): void {
    this.timer = this.system.after(forMs, () => void this.goOn());
  }

  private async goOn(): Promise<void> {
    const { hasFirstJobs, principals, firstSpaces } = this.state;
    if (firstSpaces.upTo === Number.POSITIVE_INFINITY) return;
    if (!hasFirstJobs || principals.rows.size === 0) return this.wait(limits.endedReadCheckMs);
    let steps = 0;
    try {
      const spentMs = await this.slices.whole(() => this.read() || ++steps === STEPS);
      if (this.timer !== undefined) this.wait(Math.max(limits.endedReadStepMs, IDLE_FACTOR * spentMs));
    } catch (error) {
      if (this.timer === undefined) return;
      if (error instanceof PawlError && error.code === "overloaded") this.wait(limits.endedReadCheckMs);
      else this.failed(error);
    }
  }

  /** Returns true when all jobs have been read. */
  read(): boolean {
    const { state } = this;
    const { jobs, groups, firstSpaces } = state;
    const end = Math.min(firstSpaces.upTo + 1 + STEP_ROWS, jobs.rows.rowCount());
    let job = firstSpaces.upTo + 1;
    for (let left = STEP_READ; job < end && left > 0; job++) {
      if (!jobs.pool.has(job) || state.classOf(job).spec.namespace !== undefined) continue;
      left--;
      const { namespace } = settingsOf(definitionOf(state, job));
      if (namespace !== "default") firstSpaces.add(job, jobs.generation[job] as number, groups.space(namespace));
    }
    firstSpaces.upTo = job >= jobs.rows.rowCount() ? Number.POSITIVE_INFINITY : job - 1;
    return job >= jobs.rows.rowCount();
  }
}
