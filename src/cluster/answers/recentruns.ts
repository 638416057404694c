// Owns: the newest executions of each job on a page: the live ones, then its records along their chain.
// (R1) A job's live ones and the beginning of its chain are read in one step: what ends meanwhile is told once.
// - A page has few jobs, of which each has few: so all are told, however often the read has to go on in another turn.
// (R3) What lies behind a record in its chain never changes. So who looks again reads what is new, and no more.
// - All chains are followed side by side, record by record: jobs that run equally often have theirs in the same blocks of the history,
//   of which each is then read once.

import { Kept } from "../../base/kept.ts";
import { RUN_NUMBERS, pushEnded, pushLive } from "../../jobs/views/runrows.ts";
import type { State } from "../../jobs/state.ts";
import type { JobView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { Read } from "./slices.ts";
import type { HistoryReader } from "./stores.ts";

/** Chains that one step goes on with. */
const STEP_CHAINS = 16;

/** The number of a job in the table, 0 of one that ended, and its newest record. */
export type ChainOf = (jobId: string) => { readonly job: number; readonly newest: number } | undefined;

/** Of one job: executions that go on, records as far as they were followed, and the ordinal of the next one, 0 at the end. */
type Chain = { readonly live: readonly number[]; readonly ended: number[]; readonly newest: number; next: number };

export class RecentRuns {
  private readonly state: State;
  private readonly history: HistoryReader;
  private readonly chainOf: ChainOf;
  /** (R3) By the newest of them, and how many there were to be. */
  private readonly kept = new Kept<number, readonly number[]>(limits.recentKeptMax);

  constructor(state: State, history: HistoryReader, chainOf: ChainOf) {
    this.state = state;
    this.history = history;
    this.chainOf = chainOf;
  }

  /** The same jobs with up to `count` executions each, newest first. */
  async add(read: Read, jobs: readonly JobView[], count: number): Promise<JobView[]> {
    const chains: Chain[] = [];
    let left: Chain[] = [];
    let at = 0;
    const step = (): boolean => {
      for (let taken = 0; taken < STEP_CHAINS; taken++) {
        const job = jobs[chains.length];
        if (job !== undefined) {
          const chain = this.begin(job.jobId, count);
          chains.push(chain);
          left.push(chain);
        } else if (at < left.length) this.follow(left[at++] as Chain, count);
        else {
          left = left.filter(({ next }) => next !== 0);
          at = 0;
          if (left.length === 0) return true;
        }
      }
      return false;
    };
    while (!(await read.run(step)));
    const { idSpace } = this.state;
    return jobs.map((job, place) => {
      const { live, ended } = chains[place] as Chain;
      return { ...job, recent: { idSpace, numbers: new Float64Array([...live, ...ended].slice(0, count * RUN_NUMBERS)) } };
    });
  }

  /** (R1) */
  private begin(jobId: string, count: number): Chain {
    const { job, newest } = this.chainOf(jobId) ?? { job: 0, newest: 0 };
    return { live: this.live(job, count), ended: [], newest, next: newest };
  }

  /** Reads one record, or takes what is kept of all from there on (R3). */
  private follow(chain: Chain, count: number): void {
    const { ended, next, newest } = chain;
    const room = count * RUN_NUMBERS - ended.length;
    const known = next === 0 ? [] : this.kept.get(keyOf(next, count));
    if (known !== undefined) {
      ended.push(...known.slice(0, room));
      chain.next = 0;
    } else {
      const row = this.history.record(next);
      chain.next = row === undefined || room === RUN_NUMBERS ? 0 : row.previous;
      // Too old, or not fetched yet: it may be there later.
      if (row === undefined) return;
      pushEnded(ended, row);
    }
    if (chain.next === 0 && newest !== 0) this.kept.add(keyOf(newest, count), ended);
  }

  private live(job: number, count: number): number[] {
    const { jobs, live } = this.state;
    const runs: number[] = [];
    for (let slot = jobs.liveHead[job] as number; slot !== 0 && runs.length < count * RUN_NUMBERS; slot = live.nextOfJob[slot] as number) {
      pushLive(runs, live.sequence[slot] as number, live.scheduledAtMs[slot] as number, live.state[slot] as number);
    }
    return runs;
  }
}

function keyOf(ordinal: number, count: number): number {
  return ordinal * (limits.recentMax + 1) + count;
}
