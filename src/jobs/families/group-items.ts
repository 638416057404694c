// Lets a group's item be deleted although the group's summary depends on it (H33). The summary runs however its items end, so it can treat
// a deletion as one more outcome.

import { supports } from "../../base/state-versions.ts";
import { GROUP_LABEL } from "../../base/derived-ids.ts";
import type { JobSpec, UpstreamSpec } from "../../definition/spec.ts";
import { specOf } from "../definition.ts";
import { endings } from "../history.ts";
import { unnumbered, type End } from "../spans.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { Edge } from "../tables/linkrows.ts";
import { release } from "../apply/dependencies.ts";

/** A class, for the same reason as `noEnd`. */
class DeletedEnd {
  readonly ordinal = 0;
  readonly ending = endings.indexOf("cancelled");
  readonly from = unnumbered.from;
  readonly to = unnumbered.to;
}

/** The outcome of a deleted item. It has no history record. */
export const deletedEnd: End = new DeletedEnd();

/** Returns undefined if the job isn't the summary of any items. */
export function itemsOf({ labels, schedule }: JobSpec): readonly UpstreamSpec[] | undefined {
  const isSummary = schedule.kind === "after" && Object.hasOwn(labels, GROUP_LABEL);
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

/** Gives a deleted item's last outcome to its summary, and unlinks the two. */
export function leaveGroup(state: State, item: number, end: End): void {
  const { jobs, links } = state;
  const followers = links.followersOf(item);
  for (const summary of followers.first(followers.length)) {
    const edge = links.edgesOf(summary).find(({ upstream }) => upstream === item) as Edge;
    links.setEnds(edge, [end]);
    links.detach(summary, edge);
    links.keep(summary);
    if (links.isReleased(summary)) release(state, summary);
  }
  links.forgetTelling(item);
  jobs.mark(item, jobFlags.followed, false);
}

/** How a deleted one-off job's attempt ended, unless as cancelled. Its group still reports that outcome. */
export function endingAfterDeletion(state: State, job: number): number | undefined {
  const ending = state.jobs.lastEnding(job);
  const isOneOff = state.jobs.has(job, jobFlags.oneShot) && state.classOf(job).spec.everyNode !== true;
  return isOneOff && ending !== deletedEnd.ending && supports(state, "groupActions") ? ending : undefined;
}
