// The status of each copy of an every-node job, and a summary such as "9 of 10, web7 failed".

import { copyId, splitCopyId } from "../../definition/copies.ts";
import { limits } from "../../limits.ts";
import { hasWithdrawn } from "../apply/admission.ts";
import { findJob } from "../apply/applychanges.ts";
import { decodeDefinition, lastEndingOf } from "../definition.ts";
import { copyProblem, lacksCopy } from "../every-node/rules.ts";
import { endings, type HistoryRow } from "../history.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findDeleted } from "../tables/job-ids.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { NodeRow } from "../tables/nodes.ts";
import type { Blocker, JobView } from "../views.ts";
import { isWarned } from "../warnings.ts";
import type { CopyView } from "./copyviews.ts";
import { copyStatuses, type CopyStatus } from "./statuses.ts";
import { liveState } from "../tables/livetable.ts";
import { wording } from "../refusals.ts";

// oxfmt-ignore
/** The singular and plural phrase for each status. */
const phrases: Readonly<Record<Exclude<CopyStatus, "completed">, readonly [string, string?]>> = {
  failed: ["failed"], unknown: ["has an unknown outcome", "have an unknown outcome"], missed: ["missed its run", "missed their runs"],
  no_copy: ["has no copy", "have no copy"], down: ["is down", "are down"], draining: ["is draining", "are draining"],
  cancelled: ["was cancelled", "were cancelled"], skipped: ["was skipped", "were skipped"], paused: ["is paused", "are paused"],
  running: ["is running", "are running"], sleeping: ["is sleeping", "are sleeping"], scheduled: ["hasn't run yet", "haven't run yet"],
};

export function isParentView({ jobId, spec }: { readonly jobId: string; readonly spec: Pick<JobView["spec"], "class"> }): boolean {
  return spec.class.everyNode === true && splitCopyId(jobId) === undefined;
}

type Records = { record(ordinal: number): HistoryRow | undefined };

/**
 * Adds the copies' due times and run counts to an every-node job's view; other views are unchanged. `job` is 0 if the job has ended. Pass
 * `history` to also list the nodes and their warnings. Job lists omit `history`, because reading a record per node is too slow.
 */
export function withCopies(state: State, job: number, view: JobView, history?: Records): JobView {
  if (!isParentView(view)) return view;
  if (view.status === "cancelled") return history === undefined ? view : { ...view, runningCount: runsOfDeletedCopies(state, view) };
  const { jobs } = state;
  const found = state.nodes.rows.flatMap((node) => copyOn(state, job, view, node) ?? []).toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1));
  const nodes = history === undefined ? found : found.map((copy) => withWarning(state, job, copy, history));
  const completed = nodes.filter(({ status }) => status === "completed").length;
  const copies = { total: nodes.length, completed, text: summaryOf(nodes), ...(history && { nodes }) };
  if (job === 0) return { ...view, copies };
  const live = state.everyNode.copiesOf(job);
  const dueTimes = live.map((copy) => jobs.dueAtMs[copy] as number).filter((dueMs) => dueMs !== 0);
  // Prefer future due times, because a copy whose node is down stays overdue.
  const ahead = dueTimes.filter((dueMs) => dueMs > state.clockMs);
  const lastMs = Math.max(0, ...live.map((copy) => jobs.lastAtMs[copy] as number));
  const hasBegun = lastMs !== 0 || state.everyNode.parents.get(job)?.ended.length !== 0;
  return {
    ...view,
    copies,
    status: view.spec.schedule.kind === "at" && view.status === "scheduled" && hasBegun ? "running" : view.status,
    nextDueAtMs: dueTimes.length === 0 ? undefined : Math.min(...(ahead.length > 0 ? ahead : dueTimes)),
    lastScheduledAtMs: lastMs === 0 ? view.lastScheduledAtMs : lastMs,
    runningCount: live.reduce((sum, copy) => sum + (jobs.liveCount[copy] as number), view.runningCount),
  };
}

function runsOfDeletedCopies(state: State, { jobId, createdAtMs }: JobView): number {
  const rows = state.nodes.rows.map(({ id }) => findDeleted(state, copyId(jobId, id)));
  const own = rows.filter((row) => row !== 0 && definitionOf(state, row).createdAtMs >= createdAtMs);
  return own.reduce((sum, row) => sum + (state.jobs.liveCount[row] as number), 0);
}

/** For an at-boot job or one of its copies, lists the workers that report no boot id. */
export function bootlessOf({ nodes }: State, { jobId, copies }: JobView): string[] {
  const ids = new Set(copies?.nodes?.map(({ nodeId }) => nodeId));
  const isOwn = ({ id }: NodeRow): boolean => ids.has(id) || jobId.endsWith(copyId("", id));
  const silent = nodes.rows.filter(({ worker }) => worker !== undefined && worker.offer.bootId === undefined);
  return silent.filter(isOwn).map(({ id }) => id);
}

function copyOn(state: State, parent: number, view: JobView, node: NodeRow): CopyView | undefined {
  const { everyNode } = state;
  const named = { nodeId: node.id, jobId: copyId(view.jobId, node.id) };
  const copy = everyNode.copyOn(parent, node.id);
  if (copy !== 0) return { ...named, status: statusOf(state, parent, copy, node) };
  if (parent === 0 || everyNode.hasEndedOn(parent, node.id)) {
    const status = endedStatus(state, named.jobId, view);
    return status && { ...named, status };
  }
  const problem = node.session !== 0 && lacksCopy(state, parent, node) ? copyProblem(state, parent, node.id) : undefined;
  return problem?.kind === "refused" ? { ...named, status: "no_copy", reason: wording(problem) } : undefined;
}

function withWarning(state: State, parent: number, view: CopyView, history: Records): CopyView {
  if (view.status !== "completed") return view;
  const copy = state.everyNode.copyOn(parent, view.nodeId);
  const ordinal = copy === 0 ? findEnded(state, view.jobId)?.ordinal : state.jobs.history(copy);
  const record = ordinal ? history.record(ordinal) : undefined;
  return record !== undefined && isWarned(record.ending, record.note !== "") ? { ...view, warning: record.note } : view;
}

function statusOf(state: State, parent: number, copy: number, node: NodeRow): CopyStatus {
  const { jobs, live } = state;
  if (node.session === 0 || hasWithdrawn(node, state.classOf(parent).spec)) return "down";
  if (node.halt !== undefined) return "draining";
  if (jobs.has(copy, jobFlags.paused) && !jobs.has(parent, jobFlags.paused)) return "paused";
  if (jobs.has(copy, jobFlags.dead)) return endings[jobs.lastEnding(copy)] === "unknown" ? "unknown" : "failed";
  const unfinished = live.state[jobs.liveHead[copy] as number] === liveState.sleeping ? "sleeping" : "running";
  return endings[jobs.lastEnding(copy)] ?? (jobs.liveCount[copy] === 0 ? "scheduled" : unfinished);
}

/** An ended copy's status. Undefined if the copy never ran, was dropped from a recurring job, or predates the current parent. */
function endedStatus(state: State, jobId: string, { uid, spec }: JobView): CopyStatus | undefined {
  if (findJob(state, jobId) !== 0) return "running";
  const ended = findEnded(state, jobId);
  if (ended === undefined || ended.ordinal === 0 || (ended.status === "cancelled" && spec.schedule.kind !== "at")) return undefined;
  return decodeDefinition(ended.definition).uid < uid ? undefined : endings[lastEndingOf(ended)];
}

function summaryOf(nodes: readonly CopyView[]): string {
  const count = `${nodes.length} ${nodes.length === 1 ? "node" : "nodes"}`;
  if (nodes.length === 0) return "no nodes";
  if (nodes.every(({ status }) => status === "scheduled")) return `${count}, no runs yet`;
  const namesOf = (wanted: CopyStatus): string[] => nodes.filter(({ status }) => status === wanted).map(({ nodeId }) => nodeId);
  const others = copyStatuses.flatMap((status) => {
    const names = namesOf(status);
    if (status === "completed" || names.length === 0) return [];
    const [one, several = one] = phrases[status];
    return `${listOf(names)} ${names.length === 1 ? one : several}`;
  });
  const warned = nodes.filter(({ warning }) => warning !== undefined).map(({ nodeId }) => nodeId);
  if (warned.length > 0) others.push(`${listOf(warned)} ${warned.length === 1 ? "has a warning" : "have warnings"}`);
  return [`${namesOf("completed").length} of ${nodes.length}`, ...others].join(", ");
}

function listOf(names: readonly string[]): string {
  const isCut = names.length > limits.summaryNodesMax;
  const shown = isCut ? names.slice(0, limits.summaryNodesMax - 1) : names.slice(0, -1);
  const last = isCut ? `${names.length - shown.length} others` : names.at(-1);
  return shown.length === 0 ? `${last}` : `${shown.join(", ")} and ${last}`;
}

/** Lists what blocks an every-node job. Only its copies ever run, so the usual placement blockers don't apply. */
export function parentBlockers({ spec, copies }: JobView, others: readonly Blocker[]): Blocker[] {
  const blockers = others.filter(({ kind }) => kind !== "placement");
  const { nodes = [] } = copies ?? {};
  if (!nodes.every(({ status }) => status === "no_copy")) return blockers;
  const {
    jobType,
    placement: { tags },
  } = spec.class;
  const noMatch =
    tags.length === 0
      ? `no member runs ${jobType} jobs, and workers count only if a tag names them`
      : `no node that runs ${jobType} jobs matches the ${tags.length === 1 ? "tag" : "tags"} ${tags.join(", ")}`;
  const text = nodes[0] === undefined ? noMatch : `there is no room for its copies: ${nodes[0].reason}`;
  return [...blockers, { kind: "placement", text }];
}
