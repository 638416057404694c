// Knows who belongs to whom: a workflow and its children, a run and its hook, a summary and its items (H44). Each has its own kind of
// stored link, so actions and views ask here. Nothing in this file changes the state.

import { hookedJobId, hookedSequence } from "../../base/abilities.ts";
import { GROUP_LABEL } from "../../base/derived-ids.ts";
import { supports } from "../../base/state-versions.ts";
import { executionId } from "../../base/token.ts";
import type { Relatives } from "../../definition/actions.ts";
import type { JobSpec, SpecSettings, UpstreamSpec } from "../../definition/spec.ts";
import { specOf } from "../definition.ts";
import type { State } from "../state.ts";
import { findDeadLetter, type DeadLetterRow } from "../tables/deadletters.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findDeleted } from "../tables/deletedrows.ts";
import { findJob } from "../tables/job-ids.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { runKind } from "../tables/livetable.ts";
import type { ParentLink } from "../tables/ties.ts";
import { childId } from "../waits.ts";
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

/** Returns undefined for a job without relatives. An item loses its link when it finishes, and so does a child, unless it fails. */
export function relativesOf(state: State, jobId: string, spec: JobSpec): Relatives | undefined {
  const { jobs, live, links } = state;
  const job = findJob(state, jobId);
  const letter = findDeadLetter(state, jobId);
  const slot = jobs.liveHead[job] as number;
  const sequence = slot !== 0 && live.kindOf(slot) !== runKind.plain ? live.sequence[slot] : letter?.steps && letter.sequence;
  const children = sequence === undefined ? undefined : familyOf(state, sequence)?.children.length;
  if (itemsOf(spec) !== undefined) {
    return { role: "summary", unfinished: children ?? links.edgesOf(job).filter(({ upstream }) => upstream !== 0).length };
  }
  const above = parentOf(state, jobId, job);
  return (above ?? children) === undefined ? undefined : { ...above, unfinished: children ?? 0 };
}

function parentOf(state: State, jobId: string, job: number): Omit<Relatives, "unfinished"> | undefined {
  const { idSpace, links } = state;
  const owner = hookedJobId(jobId);
  if (owner !== undefined) return { role: "hook", parentId: owner, parentRunId: executionId(idSpace, hookedSequence(jobId)) };
  const nameOf = (other: number): string | undefined =>
    job !== 0 && other !== 0 && state.spaceOf(other) === state.spaceOf(job) ? definitionOf(state, other).jobId : undefined;
  if (job !== 0 && isGroupItem(state, job)) return { role: "item", parentId: nameOf(links.followersOf(job).last() as number) };
  const link = state.ties.of(job).parent ?? findDeadLetter(state, jobId)?.parent;
  const [parent] = ancestorsFrom(state, link?.root ?? 0);
  return parent && { role: "child", parentId: nameOf(parent.job), parentRunId: executionId(idSpace, parent.sequence || parent.root) };
}
