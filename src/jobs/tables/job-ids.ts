// Finds a job's row by its id.

import { hashText } from "../../base/checksum.ts";
import type { State } from "../state.ts";
import { definitionOf } from "./definitionrows.ts";

/** Returns 0 if no such job is in the table. */
export function findJob(state: State, jobId: string): number {
  const { ids, pool } = state.jobs;
  return ids.find(hashText(jobId), (job) => pool.has(job) && definitionOf(state, job).jobId === jobId);
}
