// Owns: for a job that runs after others, the scheduled job whose due times it follows in a forecast.
// - A forecast assumes that runs succeed, so it leaves out what runs only after a failure, and what comes behind a paused job.
// - A job that waits for several schedules follows the one that is due last, which is usually the rarest.

import { countingEnds } from "../../../definition/spec.ts";
import type { State } from "../../../jobs/state.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";

const ON_FAILURE = countingEnds.indexOf("failure");
const NONE = 0xffff_ffff;

export class ChainHeads {
  private readonly state: State;
  /** By job: 0 until it is known. */
  private heads: Uint32Array | undefined;
  /** Jobs that wait for the head of the one after them in this list. */
  private readonly open: { readonly job: number; edge: number; head: number }[] = [];

  constructor(state: State) {
    this.state = state;
  }

  /** 0 if the job follows no schedule. Undefined when `edgesMax` edges weren't enough: ask again for the same job. */
  of(job: number, edgesMax: number): number | undefined {
    const {
      open,
      state: { jobs, links },
    } = this;
    const heads = (this.heads ??= new Uint32Array(jobs.rows.rowCount()));
    if (open[0]?.job !== job) open.length = 0;
    if (open.length === 0 && heads[job] === 0) this.enter(heads, job);
    for (let left = edgesMax, top = open.at(-1); top !== undefined; top = open.at(-1)) {
      if (left-- === 0) return undefined;
      const edge = top.head === NONE ? undefined : links.edgesOf(top.job)[top.edge];
      if (edge === undefined) {
        heads[top.job] = top.head || NONE;
        open.pop();
        continue;
      }
      const head = edge.on === ON_FAILURE ? NONE : this.known(heads, edge.upstream);
      if (head === 0) {
        this.enter(heads, edge.upstream);
        continue;
      }
      top.edge++;
      if (head === NONE || top.head === 0 || (jobs.dueAtMs[head] as number) > (jobs.dueAtMs[top.head] as number)) top.head = head;
    }
    return heads[job] === NONE ? 0 : (heads[job] ?? 0);
  }

  /** Jobs may change between steps. Marking an open job keeps the walk from meeting it twice. */
  private enter(heads: Uint32Array, job: number): void {
    heads[job] = NONE;
    this.open.push({ job, edge: 0, head: 0 });
  }

  private known(heads: Uint32Array, job: number): number {
    const { jobs } = this.state;
    if (job === 0 || !jobs.pool.has(job) || jobs.has(job, jobFlags.paused) || jobs.has(job, jobFlags.deleted)) return NONE;
    if (jobs.has(job, jobFlags.follows)) return heads[job] ?? NONE;
    return jobs.dueAtMs[job] === 0 ? NONE : job;
  }
}
