// Read-only rules for every-node jobs, shared by the state machine, the leader and the views.

import { hashText } from "../../base/checksum.ts";
import { supports } from "../../base/state-versions.ts";
import { copyId, copySpec } from "../../definition/copies.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { classText, scheduleText, specBytes, splitText } from "../../definition/stored.ts";
import { limits } from "../../limits.ts";
import { acceptsJob, hasWithdrawn, matchesTags } from "../apply/admission.ts";
import { calendarProblem } from "../schedules/apply-calendars.ts";
import { classFits, scheduleFits } from "../policies.ts";
import { quotaProblem, roomFor, tableIsFull } from "../apply/newjob.ts";
import type { DefinitionFields, JobRef } from "../command.ts";
import { specOf } from "../definition.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { NodeRow } from "../tables/nodes.ts";
import { refusal, type NamedRefusal } from "../refusals.ts";

/** The leader's changes to copies, batched in one command. */
export type CopiesOrder = {
  /** The copies to schedule. `dueMs` is a copy's first due time after `sinceMs`, or 0 if it has none. */
  readonly dated: readonly (JobRef & { readonly sinceMs: number; readonly dueMs: number })[];
  /** Copies to drop because their node is gone or no longer selected. If the node's session has since changed, its copy is kept. */
  readonly dropped: readonly (JobRef & { readonly session: number; readonly missed?: MissedRuns | undefined })[];
  /** The copies to create. Each entry names a parent job and a node that needs a copy of it. */
  readonly added: readonly (JobRef & { readonly node: string })[];
  /**
   * `waiting` lists the copies that can't be created yet for lack of capacity. `ended` lists the every-node jobs that have finished. Both
   * fields need state version 4.
   */
  readonly waiting?: readonly (JobRef & { readonly node: string })[];
  readonly ended?: readonly JobRef[];
};
export type MissedRuns = {
  readonly fromMs: number;
  readonly toMs: number;
  readonly count: number;
  readonly nextMs: number;
  readonly isEstimate?: true;
};

/** The reason recorded for runs that a node missed before its copy was dropped. */
export const NODE_GONE = "node_gone";

/** Whether a node gets a copy. The node must be able to run the job. A standalone worker must also match a placement tag. */
export function selectsNode(parent: ClassSpec, node: NodeRow): boolean {
  const { placement } = parent;
  return (
    (node.worker === undefined || placement.tags.length > 0) && node.slots > 0 && matchesTags(node, placement) && acceptsJob(node, parent)
  );
}

export function lacksCopy(state: State, parent: number, node: NodeRow): boolean {
  const { everyNode } = state;
  return everyNode.copyOn(parent, node.id) === 0 && selectsNode(state.classOf(parent).spec, node) && !everyNode.hasEndedOn(parent, node.id);
}

/**
 * The status to record when a copy is dropped. A copy of a one-off job that has already started gets "cancelled", so that it neither runs
 * again on that node nor appears to have completed.
 */
export function statusIfDropped({ jobs }: State, copy: number): string | undefined {
  return jobs.has(copy, jobFlags.oneShot) && jobs.lastAtMs[copy] !== 0 ? "cancelled" : undefined;
}

export function refOfJob({ jobs }: State, job: number): JobRef {
  return { job, generation: jobs.generation[job] as number, revision: jobs.revision[job] as number };
}

/** Builds the definition of a parent's copy for `node`. The copy inherits the parent's paused state unless `paused` is given. */
export function copyFields(state: State, parent: number, node: string, paused?: boolean): DefinitionFields & { readonly jobId: string } {
  const definition = definitionOf(state, parent);
  const spec = copySpec(specOf(definition), node, paused ?? state.jobs.has(parent, jobFlags.paused));
  return {
    jobId: copyId(definition.jobId, node),
    specJson: specBytes(spec),
    scheduleText: scheduleText(spec.schedule),
    classText: classText(spec.class),
    oneShot: spec.schedule.kind === "at",
    paused: spec.paused,
  };
}

export function copyProblem(state: State, parent: number, node: string): Reply | undefined {
  const { everyNode, jobs, classes } = state;
  if (everyNode.copies.size >= limits.copiesMax) return refused("too_many_copies", { max: limits.copiesMax });
  if (everyNode.countOf(parent) >= limits.copiesPerJobMax) {
    return refused("too_many_copies_of_job", { max: limits.copiesPerJobMax });
  }
  const full = tableIsFull(state) ?? quotaProblem(state, classes.text(jobs.class[parent] as number));
  if (full !== undefined) return full;
  const fields = copyFields(state, parent, node);
  const hasId = (job: number): boolean => jobs.pool.has(job) && definitionOf(state, job).jobId === fields.jobId;
  if (jobs.ids.find(hashText(fields.jobId), hasId) !== 0) return refused("copy_being_redriven", { jobId: fields.jobId });
  const { shared } = splitText(fields.scheduleText);
  const problem = roomFor(state, classFits(state, fields.classText), shared === "" || scheduleFits(state, shared));
  return problem ?? calendarProblem(state, shared, true);
}

/** Refuses a definition that can't run on every node. `job` is the job being updated, or 0 for a new one. */
export function parentProblem({ everyNode, jobs }: State, text: string, specSize: number, job: number, ahead = 0): Reply | undefined {
  if (!runsOnEveryNode(text) || everyNode.isPassingOn) return undefined;
  if (job !== 0 && jobs.has(job, jobFlags.follows | jobFlags.followed)) {
    return refused("chained_every_node");
  }
  const tooLarge = whyTooLargeToCopy(specSize);
  if (tooLarge !== undefined) return { kind: "refused", ...tooLarge };
  if (everyNode.isParent(job) || everyNode.parents.size + ahead < limits.everyNodeJobsMax) return undefined;
  return refused("too_many_every_node_jobs", { max: limits.everyNodeJobsMax });
}

export function whyTooLargeToCopy(specSize: number): NamedRefusal | undefined {
  if (specSize <= limits.everyNodeJobMaxBytes) return undefined;
  return refusal("too_large_to_copy", { max: limits.everyNodeJobMaxBytes, bytes: specSize });
}

/** Whether a class's JSON sets `everyNode`. A substring search is safe, because quotes inside string values are escaped. */
export function runsOnEveryNode(text: string): boolean {
  return text.includes('"everyNode":true');
}

/** Refuses an every-node job if `count` more jobs would exceed the namespace or cluster limit. `count` includes the first copy. */
export function firstCopyProblem(state: State, text: string, count: number): Reply | undefined {
  if (!supports(state, "trackedCopies") || !runsOnEveryNode(text) || state.everyNode.isPassingOn) return undefined;
  const { namespace = "default" } = JSON.parse(text) as ClassSpec;
  const { jobs, most } = state.groups.quotas === 0 ? { jobs: 0, most: Number.POSITIVE_INFINITY } : state.groups.space(namespace);
  if (jobs + count > most) return refused("no_room_for_copy_in_namespace", { namespace, max: most });
  return state.jobs.pool.count + count > state.jobsMax ? refused("no_room_for_copy", { max: state.jobsMax }) : undefined;
}

/** Returns a copy's node, provided that the node has a session, isn't draining, and can currently run the job's type. */
export function readyNodeOf(state: State, copy: number): NodeRow | undefined {
  const { everyNode, nodes } = state;
  const node = nodes.find(everyNode.copies.get(copy)?.node ?? "");
  if (node === undefined || hasWithdrawn(node, state.classOf(copy).spec)) return undefined;
  return node.session !== 0 && node.halt === undefined ? node : undefined;
}

/** Returns when the job last became able to start (H9). Returns Infinity for a per-node copy whose node is away. */
export function servedOnNodeSince(state: State, job: number, sinceMs: number): number {
  const copy = state.everyNode.copies.get(job);
  if (copy === undefined) return sinceMs;
  return readyNodeOf(state, job) === undefined ? Number.POSITIVE_INFINITY : Math.max(sinceMs, copy.backAtMs);
}
