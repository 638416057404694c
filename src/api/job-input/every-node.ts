// Validates and presents jobs that run on every node, and their per-node copies.

import { PawlError } from "../../base/errors.ts";
import { splitCopyId } from "../../definition/copies.ts";
import { isSeries, type BootSpec, type WhenSpec } from "../../definition/spec.ts";
import type { JobView } from "../../jobs/views.ts";
import type { ScheduleBody } from "../schemas.ts";

export function bootSpecOf(body: ScheduleBody): BootSpec {
  const [other] = Object.entries(body).find(([name, value]) => name !== "at_boot" && value !== undefined) ?? [];
  if (other === undefined) return { kind: "boot" };
  const field = `schedule.${other}`;
  throw new PawlError("invalid", `${field}: a job that runs at boot can't have other times; remove this`, { field });
}

/** Validates `every_node` against the schedule. `requested` comes from the request, and `current` from the stored job. */
export function everyNodeOf(when: WhenSpec | undefined, requested: boolean | null | undefined, current?: boolean): boolean | undefined {
  const isRequested = requested === null ? false : requested;
  if (when?.kind === "boot") {
    if (isRequested === false)
      throw refusal("a job that runs at boot runs on every node that its placement allows; restrict the placement");
    return true;
  }
  if ((isRequested ?? current) !== true) return isRequested;
  if (when?.kind === "after") throw refusal("a job that runs after other jobs can't run on every node");
  if (when !== undefined && isSeries(when)) throw refusal("a job with rrule or before can't run on every node");
  if (when?.kind === "alert") throw refusal("an alert is sent once, so it can't run on every node");
  return isRequested;
}

function refusal(why: string): PawlError {
  return new PawlError("unprocessable", `every_node: ${why}`, { field: "every_node" });
}

/** Throws if the job is a copy of an every-node job, because the next sync with its parent would undo any direct change. */
export function refuseCopy(jobId: string, verb: "change" | "delete"): void {
  const copy = splitCopyId(jobId);
  if (copy === undefined) return;
  const hint = `${verb} ${copy.parentId} instead, or pause this copy`;
  throw new PawlError("unprocessable", `${jobId} is the copy of ${copy.parentId} for ${copy.node}; ${hint}`, { field: "job_id" });
}

/** Returns the response fields of an every-node job or copy. They override the job's usual fields. */
export function presentEveryNode({ jobId, copies }: JobView): Readonly<Record<string, unknown>> {
  const copy = splitCopyId(jobId);
  if (copy !== undefined) return { every_node: undefined, copy_of: copy.parentId };
  if (copies === undefined) return {};
  const { total, completed, text, nodes } = copies;
  const each = nodes?.map(({ nodeId, jobId: id, status, reason, warning }) => {
    return { node_id: nodeId, job_id: id, status, ...(reason && { reason }), ...(warning && { warning }) };
  });
  return { copies: { total, completed, text, ...(each && { nodes: each }) } };
}
