// Lists the jobs that are on hold.

import { PawlError } from "../../base/errors.ts";
import { supports } from "../../base/state-versions.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";

export type HoldsQuery = { readonly kind: "holds"; readonly limit: number; readonly namespaces?: readonly string[] | undefined };
export type HoldsAnswer = { readonly kind: "holds"; readonly jobIds: readonly string[] };

export function listHolds(state: State, { limit, namespaces }: HoldsQuery): HoldsAnswer {
  if (!supports(state, "orderedChanges")) throw new PawlError("upgrade_pending", "holds need a newer version of Pawl on every member");
  const jobIds: string[] = [];
  for (const job of state.holds.jobs) {
    if (jobIds.length === limit) break;
    if (namespaces?.includes(state.spaceOf(job).name) ?? true) jobIds.push(definitionOf(state, job).jobId);
  }
  return { kind: "holds", jobIds };
}
