// Lists the jobs that are on hold.

import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import type { HoldsAnswer, HoldsQuery } from "../../jobs/views/holds.ts";
import type { Read } from "./slices.ts";

export async function listHolds(state: State, read: Read, { limit, namespaces }: HoldsQuery): Promise<HoldsAnswer> {
  const jobIds: string[] = [];
  const left = state.holds.jobs.keys();
  await read.runToEnd(() => {
    const job = left.next().value;
    if (job === undefined || jobIds.length === limit) return true;
    if (namespaces?.includes(state.spaceOf(job).name) ?? true) jobIds.push(definitionOf(state, job).jobId);
    return false;
  });
  return { kind: "holds", jobIds };
}
