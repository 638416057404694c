// Plans changes to the copies of every-node jobs (H26). The leader only proposes them, and the state machine validates them again.

import { supports } from "../base/state-versions.ts";
import type { JobRef } from "../jobs/command.ts";
import { specOf } from "../jobs/definition.ts";
import { copyProblem, lacksCopy, refOfJob, selectsNode, type CopiesOrder, type MissedRuns } from "../jobs/every-node/rules.ts";
import { awaitsRefresh } from "../jobs/schedules/refresh.ts";
import type { Reply } from "../jobs/reply.ts";
import type { State } from "../jobs/state.ts";
import { definitionOf } from "../jobs/tables/definitionrows.ts";
import { valueOn } from "../jobs/every-node/table.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import { isUnsure } from "../jobs/unsure.ts";
import { limits } from "../limits.ts";
import { dueAfter } from "./changes.ts";
import type { ScheduleBook } from "./schedulebook.ts";

/** `isGone` says whether a disconnected node has left for good. Returns undefined if there is nothing to do. */
export function planCopies(state: State, book: ScheduleBook, nowMs: number, isGone: (node: NodeRow) => boolean): CopiesOrder | undefined {
  const dated: CopiesOrder["dated"][number][] = [];
  const dropped: CopiesOrder["dropped"][number][] = [];
  const slice = book.slice.begin();
  for (const [job, { parent, node: name, undatedSinceMs: sinceMs }] of state.everyNode.copies) {
    if (dated.length + dropped.length >= limits.copiesPerCommandMax || slice.isOver) break;
    const node = state.nodes.find(name);
    if (sinceMs !== 0) {
      const ref = refOfJob(state, job);
      dated.push({ ...ref, sinceMs, dueMs: dueAfter(state, ref, specOf(definitionOf(state, job)), sinceMs) });
    } else if (node === undefined || (node.session === 0 && isGone(node)) || !selectsNode(state.classOf(parent).spec, node)) {
      if (isForPlanner(state, job, nowMs)) continue;
      dropped.push({ ...refOfJob(state, job), session: node?.session ?? 0, missed: missedBy(state, book, job, nowMs) });
    }
  }
  const { added, waiting, ended } = findMissing(state, isGone, limits.copiesPerCommandMax - dated.length - dropped.length);
  if (waiting.length + ended.length > 0) return { dated, dropped, added, waiting, ended };
  return dated.length + dropped.length + added.length === 0 ? undefined : { dated, dropped, added };
}

/**
 * Whether the planner must handle a copy's due run before the copy is dropped. This is the case if the run was skipped, if it may have run
 * before a restore, or if its due time must be recomputed after a calendar change.
 */
function isForPlanner(state: State, job: number, nowMs: number): boolean {
  const dueMs = state.jobs.dueAtMs[job] as number;
  const isSkipped = dueMs !== 0 && dueMs <= nowMs && state.skips.ofNext(job, dueMs) !== undefined;
  return isSkipped || isUnsure(state, job) || awaitsRefresh(state, job, dueMs);
}

/** Returns the runs that a per-node copy has missed, stopping before the next run that a user asked to skip. */
function missedBy(state: State, book: ScheduleBook, job: number, nowMs: number): MissedRuns | undefined {
  const { jobs, skips } = state;
  const fromMs = jobs.dueAtMs[job] as number;
  if (fromMs === 0 || fromMs > nowMs) return undefined;
  const skipMs = skips.of(job).find(({ atMs }) => atMs > fromMs)?.atMs ?? Number.POSITIVE_INFINITY;
  const { count, isEstimate, lastMs } = book.between(job, fromMs, Math.min(nowMs, skipMs - 1));
  return { fromMs, toMs: lastMs, count, nextMs: book.next(job, lastMs), ...(isEstimate && supports(state, "farBehind") && { isEstimate }) };
}

type MissingCopies = Required<Pick<CopiesOrder, "added" | "waiting" | "ended">>;

/**
 * Finds nodes that lack a copy, either because a limit was reached or because the node is a member that is down. The state machine can't
 * tell whether such a member is still in the cluster, so only the leader can add its copy or declare the parent job finished.
 */
function findMissing(state: State, isGone: (node: NodeRow) => boolean, max: number): MissingCopies {
  const nodes = state.nodes.rows.filter((node) => node.session !== 0 || (node.worker === undefined && !isGone(node)));
  const members = nodes.filter(({ worker }) => worker === undefined);
  const found = { added: [] as MissingCopies["added"][number][], waiting: [] as MissingCopies["waiting"][number][], ended: [] as JobRef[] };
  for (const [parent, row] of state.everyNode.parents) {
    const ref = refOfJob(state, parent);
    const candidates = state.classOf(parent).spec.placement.tags.length === 0 ? members : nodes;
    const without = candidates.filter((node) => lacksCopy(state, parent, node));
    const isOver = without.length === 0 && row.ended.length > 0 && state.everyNode.countOf(parent) === 0;
    if (isOver && row.isOver === undefined) found.ended.push(ref);
    const keepsTime = !state.jobs.has(parent, jobFlags.paused);
    let isFull = false;
    for (const { id: node } of without) {
      if (found.added.length + found.waiting.length >= max) return found;
      const problem: Reply | undefined = isFull ? undefined : copyProblem(state, parent, node);
      isFull ||= problem?.kind === "refused" && problem.code === "capacity";
      const isNoted = valueOn(row.waiting, node) !== undefined || (row.waiting?.length ?? 0) >= limits.copiesPerJobMax;
      if (problem === undefined && !isFull) found.added.push({ ...ref, node });
      else if (keepsTime && !isNoted) found.waiting.push({ ...ref, node });
    }
  }
  return found;
}
