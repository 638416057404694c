// Checks the order that a concurrency key gives (H46). The test tells it of its one-off jobs in the order in which it creates them. They
// all have one queue and priority, and a node that can run them. No job starts while an earlier one with its key waits out a backoff.

import type { State } from "../../src/jobs/state.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { demand } from "./oracle.ts";
import { liveState } from "../../src/jobs/tables/livetable.ts";

type Waiting = { readonly id: string; readonly key: string; readonly dueAtMs: number };

export class KeyOrderCheck {
  /** How many jobs started while another with their key waited. */
  counted = 0;
  /** How many retries started while another job with their key waited. */
  retriesAhead = 0;
  private readonly begun = new Map<string, Waiting>();
  readonly waiting = new Map<string, Waiting>();

  created(job: Waiting): void {
    this.waiting.set(job.id, job);
  }

  watch(state: State): void {
    const { watcher } = state;
    state.watcher = { ...watcher, started: (slot, session) => [watcher.started(slot, session), this.started(state, slot)] };
  }

  private started(state: State, slot: number): void {
    const { jobId } = definitionOf(state, state.live.job[slot] as number);
    this.retriesAhead += Number([...this.waiting.values()].some(({ key }) => key === this.begun.get(jobId)?.key));
    const job = this.waiting.get(jobId);
    if (job === undefined) return;
    const retrying = [...this.begun.values()].find(({ id, key }) => key === job.key && isInBackoff(state, id));
    demand(retrying === undefined, "I85", `${job.id} started during a backoff of ${retrying?.id}`);
    this.begun.set(job.id, job);
    const withKey = [...this.waiting.values()].filter(({ id, key }) => key === job.key && findJob(state, id) !== 0);
    const [first] = withKey.toSorted((one, other) => one.dueAtMs - other.dueAtMs);
    demand(first === job, "I85", `${job.id} started before ${first?.id}`);
    this.counted += Number(withKey.length > 1);
    this.waiting.delete(job.id);
  }
}

/** A run that has lost a worker may have given up its place. */
function isInBackoff(state: State, jobId: string): boolean {
  const slot = state.jobs.liveHead[findJob(state, jobId)] as number;
  return slot !== 0 && state.live.state[slot] === liveState.retrying && state.live.lossesOf(slot) === 0;
}
