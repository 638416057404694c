// Handles every-node jobs in bulk operations. Each per-node copy counts as one job. If an operation selects both a copy and its parent job,
// the copy is changed through the parent.

import { splitCopyId } from "../../definition/copies.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { OperationFields } from "../tables/operations.ts";
import { copiesToTrigger } from "./everynode.ts";

type Action = OperationFields["action"];

/** How many copies the action would change if it were applied to this job. */
export function copiesReached(state: State, job: number, action: Action): number {
  const { everyNode, jobs } = state;
  if (!everyNode.isParent(job) || action === "wake") return 0;
  if (action === "cancel") return everyNode.countOf(job);
  if (action === "trigger") return copiesToTrigger(state, job).length;
  return everyNode.copiesOf(job).filter((copy) => jobs.has(copy, jobFlags.paused) === (action === "resume")).length;
}

/** Refuses to delete an individual copy, because its parent would create it again. */
export function copyRefusal(state: State, job: number, action: Action): Reply | undefined {
  if (action !== "cancel" || !state.everyNode.copies.has(job)) return undefined;
  const parentId = splitCopyId(definitionOf(state, job).jobId)?.parentId;
  return refused("unprocessable", `it is a copy of ${parentId}; delete ${parentId} instead, or pause this copy`);
}
