// Finds a job's row by its id.

import { hashText } from "../../base/checksum.ts";
import type { State } from "../state.ts";
import { definitionOf } from "./definitionrows.ts";
import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { coldKeys, type ColdRows } from "./cold.ts";

/** Returns 0 if no such job is in the table. */
export function findJob(state: State, jobId: string): number {
  const { ids, pool } = state.jobs;
  return ids.find(hashText(jobId), (job) => pool.has(job) && definitionOf(state, job).jobId === jobId);
}

// Finds a deleted job by id while its last attempt is still running. Such a job keeps its row, but is no longer in the job id index.

type Rows = { readonly cold: ColdRows; readonly version: number };

/** Returns the job's number, or 0. */
export function findDeleted({ cold }: Rows, jobId: string): number {
  const stored = cold.get(coldKeys.deleted(jobId));
  return stored === undefined ? 0 : Number(utf8Text(stored));
}

export function rememberDeleted({ cold, version }: Rows, jobId: string, job: number): void {
  if (supports(version, "upserts")) cold.put(coldKeys.deleted(jobId), utf8Bytes(String(job)));
}

export function forgetDeleted(rows: Rows, jobId: string, job: number): void {
  if (supports(rows, "upserts") && findDeleted(rows, jobId) === job) rows.cold.del(coldKeys.deleted(jobId));
}
