// Checks the life-cycle rules against the events of each entry. Invariant I36 requires:
// - No attempt starts after its job was deleted, and no run of a deleted job waits for one (H12b).
// - A pause creates no runs (H9b).
// - Only a schedule loses a run for lack of room, and each namespace counts its own runs (H4f).

import { supports } from "../../src/base/state-versions.ts";
import { commandKind, commandsOf } from "../../src/jobs/command.ts";
import { planType, planTypesIn } from "../../src/jobs/items.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import type { State } from "../../src/jobs/state.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { demand } from "./oracle.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";

const needsAttempt: ReadonlySet<string> = new Set(["execution.started", "execution.retrying", "execution.sleeping"]);

export class LifeCycle {
  private readonly state: State;
  private readonly deleted = new Set<string>();
  private isInForce = false;

  constructor(state: State) {
    this.state = state;
  }

  /** `commands` is the entry's data, unless it changes the membership. */
  entry(commands: Uint8Array | undefined, events: readonly StoredEvent[], records: readonly HistoryRow[]): void {
    const { jobs } = this.state;
    for (const { note, job, jobId } of this.isInForce ? records : []) {
      // A record has an id if it is the only one of a job that has ended.
      demand(note !== "capacity" || (jobId === "" && !jobs.has(job, jobFlags.oneShot)), "I36", `job ${job} lost its only run`);
    }
    for (const event of events) this.event(event);
    if (this.isInForce && commands?.length) pausesOweNothing(commands);
    this.isInForce = supports(this.state, "lifeCycleRules");
  }

  private event({ type, job, generation }: StoredEvent): void {
    const key = `${job}:${generation}`;
    if (type === "job.cancelled") this.deleted.add(key);
    // A set reuses the row of a deleted job whose attempt is still running.
    if (type === "job.updated") this.deleted.delete(key);
    if (this.isInForce && needsAttempt.has(type)) demand(!this.deleted.has(key), "I36", `${type} after job ${key} was deleted`);
  }
}

/** The items that settle a change come right before it. */
function pausesOweNothing(commands: Uint8Array): void {
  let owes = false;
  for (const { kind, body, length } of commandsOf(commands)) {
    demand(kind !== commandKind.pause || !owes, "I36", "a pause created a run");
    owes = kind === commandKind.plan && ((planTypesIn(body.raw(length)) ?? 0) & (1 << planType.owed)) !== 0;
  }
}

export function namespacesCountRuns(state: State, where: string): void {
  const { live, groups } = state;
  const counts = new Map<string, number>();
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    const { name } = state.classOf(live.job[slot] as number).space;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  for (const { name, runs } of groups.spaces.values())
    demand(runs === (counts.get(name) ?? 0), "I36", `${where}: ${name} counts ${runs} runs`);
}
