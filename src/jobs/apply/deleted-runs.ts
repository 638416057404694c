// Stops the runs that a deleted job has left behind (H12b).

import { copyId } from "../../definition/copies.ts";
import { decodeDefinition, settingsOf, type Ended } from "../definition.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findDeleted } from "../tables/job-ids.ts";
import { liveState } from "../tables/livetable.ts";
import { cancelLive } from "./executions.ts";

/** Asks the running attempts of a deleted job, and of its copies, to stop. Returns whether there were any. */
export function stopDeletedRuns(state: State, ended: Ended): boolean {
  const { jobs, live, nodes } = state;
  const definition = decodeDefinition(ended.definition);
  const { jobId, uid } = definition;
  const copyIds = settingsOf(definition).class.everyNode === true ? nodes.rows.map(({ id }) => copyId(jobId, id)) : [];
  // An earlier job with the same id may belong to another namespace.
  const rows = [jobId, ...copyIds].map((id) => findDeleted(state, id)).filter((job) => job !== 0 && definitionOf(state, job).uid >= uid);
  for (const job of rows) {
    for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) cancelLive(state, slot);
  }
  return rows.length > 0;
}

/** The job's attempts that haven't been asked to stop. */
export function unstoppedAttempts({ jobs, live }: State, job: number): number[] {
  const slots: number[] = [];
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    if (live.state[slot] === liveState.running) slots.push(slot);
  }
  return slots;
}
