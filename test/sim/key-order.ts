// Checks the order that a concurrency key gives (H46). The test tells it of its one-off jobs in the order in which it creates them. They
// all have one queue and priority, and a node that can run them.

import type { State } from "../../src/jobs/state.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { demand } from "./oracle.ts";

type Waiting = { readonly id: string; readonly key: string; readonly dueAtMs: number };

export class KeyOrderCheck {
  /** How many jobs started while another with their key waited. */
  counted = 0;
  readonly waiting = new Map<string, Waiting>();

  created(job: Waiting): void {
    this.waiting.set(job.id, job);
  }

  watch(state: State): void {
    const { watcher } = state;
    state.watcher = { ...watcher, started: (slot, session) => [watcher.started(slot, session), this.started(state, slot)] };
  }

  private started(state: State, slot: number): void {
    const job = this.waiting.get(definitionOf(state, state.live.job[slot] as number).jobId);
    if (job === undefined) return;
    const withKey = [...this.waiting.values()].filter(({ id, key }) => key === job.key && findJob(state, id) !== 0);
    const [first] = withKey.toSorted((one, other) => one.dueAtMs - other.dueAtMs);
    demand(first === job, "I85", `${job.id} started before ${first?.id}`);
    this.counted += Number(withKey.length > 1);
    this.waiting.delete(job.id);
  }
}
