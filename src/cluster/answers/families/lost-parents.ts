// Finds the finished workflow that a run belonged to, when a restore or damage has taken the run's record (H50e). A job's row names its
// last run, but nothing leads back from there. So this reads a bounded number of rows, and of the jobs that finished after the child.

import { decodeRow, type EndedFacts } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { decodeDeadLetter } from "../../../jobs/tables/deadletters.ts";
import { storedEnded } from "../../../jobs/tables/endedrows.ts";
import { extrasOf } from "../../../jobs/views/abouts.ts";
import { limits } from "../../../limits.ts";
import { erasureLimits } from "../../../limits/erasure.ts";
import type { ErasureSources } from "../erasure-plans.ts";

/** A run, and those that it redrives. */
export function redriveChain(state: State, jobId: string, last: number | undefined): number[] {
  const runs: number[] = [];
  for (let run = last; run; run = extrasOf(state, run, jobId)?.redriveOf) runs.push(run);
  return runs;
}

export class LostParents {
  private readonly sources: ErasureSources;
  private readonly jobIds = new Map<number, string>();
  private hasScanned = false;
  private lookupsLeft: number = erasureLimits.parentRowsMax;

  constructor(sources: ErasureSources) {
    this.sources = sources;
  }

  /** `root` is the workflow's first run, and `last` is its last as far as the caller knows. `place` is the child's. */
  async find(root: number, last: number, place: number | undefined): Promise<string | undefined> {
    const found = (): string | undefined => this.jobIds.get(root) ?? this.jobIds.get(last);
    if (found() === undefined && place !== undefined) await this.readNeighbors(place, last);
    if (found() === undefined && !this.hasScanned) {
      this.hasScanned = true;
      await this.scan(coldKeys.deadLetters, (jobId, row) => this.jobIds.set(decodeDeadLetter(row).sequence, jobId));
      await this.scan(coldKeys.ended(""), (jobId, row) => this.note(jobId, decodeRow(row)));
    }
    if (found() === undefined) await this.followRedrives(root);
    return found();
  }

  private note(jobId: string, ended: EndedFacts | undefined): void {
    const run = ended?.outline?.detailsOf ?? ended?.lastRun;
    if (run) this.jobIds.set(run, jobId);
  }

  private readNeighbors(from: number, run: number): Promise<void> {
    const { state, read } = this.sources;
    let place = from;
    return read.runToEnd(() => {
      const ids = this.lookupsLeft > 0 ? state.segments.idsFrom(place) : [];
      for (const jobId of ids) this.note(jobId, storedEnded(state, jobId));
      place += ids.length;
      this.lookupsLeft -= ids.length;
      return ids.length === 0 || this.jobIds.has(run) || place - from >= erasureLimits.parentNeighborsMax;
    });
  }

  private async scan(prefix: string, visit: (jobId: string, row: Uint8Array) => void): Promise<void> {
    const bounds = { lt: `${prefix}\u007f`, limit: limits.copyPageRows, maxBytes: limits.agingPageBytes };
    for (let after = prefix, seen = 0; seen < erasureLimits.parentRowsMax; seen += bounds.limit) {
      const rows = await this.sources.cold.page({ gt: after, ...bounds });
      if (rows.length === 0) return;
      for (const [key, row] of rows) visit((after = key).slice(prefix.length), row);
    }
  }

  /** Only the body of a workflow that was resumed names its first run. */
  private followRedrives(root: number): Promise<void> {
    const { state, read } = this.sources;
    const later = this.lookupsLeft > 0 ? [...this.jobIds].filter(([run]) => run > root).sort(([a], [b]) => a - b) : [];
    const left = later.slice(0, erasureLimits.parentNeighborsMax).reverse();
    return read.runToEnd(() => {
      const [last, jobId = ""] = left.pop() ?? [];
      for (const run of redriveChain(state, jobId, last)) this.jobIds.set(run, jobId);
      this.lookupsLeft--;
      return left.length === 0 || this.jobIds.has(root);
    });
  }
}
