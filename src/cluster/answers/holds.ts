// Lists the jobs that are on hold.

import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import type { HoldsAnswer, HoldsQuery } from "../../jobs/views/holds.ts";

export function listHolds(state: State, { limit, namespaces }: HoldsQuery): HoldsAnswer {
  const jobIds: string[] = [];
  for (const job of state.holds.jobs.keys()) {
    if (jobIds.length === limit) break;
    if (namespaces?.includes(state.spaceOf(job).name) ?? true) jobIds.push(definitionOf(state, job).jobId);
  }
  return { kind: "holds", jobIds };
}
