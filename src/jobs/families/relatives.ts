// Knows who belongs to whom: a workflow and its children, a run and its hook, a summary and its items (H44). Each has its own kind of
// stored link, so actions ask here. Views ask cluster/answers/families/, which also knows finished jobs.

import { GROUP_LABEL } from "../../base/derived-ids.ts";
import { supports } from "../../base/state-versions.ts";
import type { SpecSettings, UpstreamSpec } from "../../definition/spec.ts";
import { specOf } from "../definition.ts";
import type { State } from "../state.ts";
import { findDeadLetter, type DeadLetterRow } from "../dead-letters/table.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findDeleted, findJob } from "../tables/job-ids.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { ParentLink } from "./ties.ts";
import { childId } from "../workflows/rules.ts";
import { hasDescendants, type Family } from "./family-table.ts";

/** `sequence` is the run or dead letter that has the workflow's steps, or 0 once they are gone. `job` is 0 unless that run is live. */
export type Ancestor = { readonly root: number; readonly sequence: number; readonly job: number };

/** Lists the workflow with this root and those above it, nearest first. */
export function ancestorsFrom({ families, live }: State, first: number): Ancestor[] {
  const ancestors: Ancestor[] = [];
  for (let root = first; root !== 0;) {
    const { sequence = 0, parent = 0 } = families.find(root) ?? {};
    const slot = sequence && live.find(sequence);
    ancestors.push({ root, sequence, job: slot && (live.job[slot] as number) });
    root = parent;
  }
  return ancestors;
}

export function ancestorsOf(state: State, job: number): Ancestor[] {
  return ancestorsFrom(state, state.ties.of(job).parent?.root ?? 0);
}

/** Whether a child is about to be cancelled, because a workflow above it has ended or is deleted. */
export function isDoomed(state: State, job: number): boolean {
  const { jobs, ties, families } = state;
  for (const { sequence, job: above } of ancestorsOf(state, job)) {
    if ((sequence === 0 && families.unattended.size > 0) || jobs.has(above, jobFlags.deleted)) return true;
    if (above !== 0 && !ties.has(above, "parent")) return false;
  }
  return false;
}

/** The family below a live run or a dead letter. */
export function familyOf({ steps, families }: State, sequence: number): Family | undefined {
  const log = steps.find(sequence);
  return log?.extras?.hasFamily === true ? families.find(log.root) : undefined;
}

/** Whether a dead letter has descendants that would be cancelled with it. */
export function hasUnfinishedDescendants(state: State, letter: DeadLetterRow | undefined): boolean {
  const family = letter?.steps && familyOf(state, letter.sequence);
  return family !== undefined && hasDescendants(family);
}

/** `job` is 0 unless the child is unfinished. */
export type FoundChild = { readonly jobId: string; readonly job: number; readonly letter: DeadLetterRow | undefined };

/** Finds the child of a call. A stranger that has taken its id doesn't count. */
export function findChild(state: State, root: number, name: string): FoundChild {
  const isOwn = (parent: ParentLink | undefined): boolean => parent?.root === root && parent.name === name;
  const jobId = childId(state, root, name);
  const letter = findDeadLetter(state, jobId);
  const job = findJob(state, jobId) || (supports(state, "families") ? findDeleted(state, jobId) : 0);
  return { jobId, job: isOwn(state.ties.of(job).parent) ? job : 0, letter: isOwn(letter?.parent) ? letter : undefined };
}

/** Returns undefined if the job isn't the summary of any items. `isMarked` is for a job that has lost its labels. */
export function itemsOf(
  { labels, schedule }: Pick<SpecSettings, "labels" | "schedule">,
  isMarked = false,
): readonly UpstreamSpec[] | undefined {
  const isSummary = schedule.kind === "after" && (isMarked || Object.hasOwn(labels, GROUP_LABEL));
  return isSummary && schedule.upstreams.every(({ on }) => on === "completion") ? schedule.upstreams : undefined;
}

/** Whether this is a one-off job whose only dependent is a group's summary. */
export function isGroupItem(state: State, job: number): boolean {
  const { jobs, links } = state;
  const followers = links.followersOf(job);
  if (!supports(state, "groupActions") || followers.length !== 1 || !jobs.has(job, jobFlags.oneShot)) return false;
  const summary = followers.last() as number;
  // A row without a chain can't store `deletedEnd`.
  if (links.tellings.has(job) || links.isJoin(summary) || links.followerOf(summary)?.chain === undefined) return false;
  return itemsOf(specOf(definitionOf(state, summary))) !== undefined;
}

/** The summary that has no other item left to wait for, once this one is deleted. Otherwise 0. */
export function summaryReleasedBy(state: State, item: number): number {
  const { jobs, links } = state;
  const summary = links.followersOf(item).last() ?? 0;
  const isSettled = ({ upstream }: { upstream: number }): boolean =>
    upstream === 0 || upstream === item || jobs.has(upstream, jobFlags.deleted);
  return summary !== 0 && links.edgesOf(summary).every(isSettled) && isGroupItem(state, item) ? summary : 0;
}

/** How many children a failed workflow has left behind. */
export function unfinishedChildren(state: State, jobId: string): number {
  const letter = findDeadLetter(state, jobId);
  return (letter?.steps && familyOf(state, letter.sequence)?.children.length) || 0;
}
