// Lists the jobs that are on hold.

import { PawlError } from "../../base/errors.ts";
import { supports } from "../../base/state-versions.ts";
import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import type { HoldsAnswer, HoldsQuery } from "../../jobs/views/holds.ts";

export function listHolds(state: State, { limit, namespaces }: HoldsQuery): HoldsAnswer {
  if (!supports(state, "orderedChanges")) throw new PawlError("upgrade_pending", "holds need a newer version of Pawl on every member");
  const jobIds: string[] = [];
  for (const job of state.holds.jobs.keys()) {
    if (jobIds.length === limit) break;
    if (namespaces?.includes(state.spaceOf(job).name) ?? true) jobIds.push(definitionOf(state, job).jobId);
  }
  return { kind: "holds", jobIds };
}
