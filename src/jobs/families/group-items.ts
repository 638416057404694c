// Lets a group's item be deleted although the group's summary depends on it (H33). The summary runs however its items end, so it can treat
// a deletion as one more outcome.

import { supports } from "../../base/state-versions.ts";
import { endings } from "../history.ts";
import { unnumbered, type End } from "../chains/spans.ts";
import type { State } from "../state.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { Edge } from "../chains/table.ts";
import { release } from "../chains/dependencies.ts";
import { noteReaders } from "../finished/leftovers.ts";

/** A class, for the same reason as `noEnd`. */
class DeletedEnd {
  readonly ordinal = 0;
  readonly ending = endings.indexOf("cancelled");
  readonly from = unnumbered.from;
  readonly to = unnumbered.to;
}

/** The outcome of a deleted item. It has no history record. */
export const deletedEnd: End = new DeletedEnd();

/** Gives a deleted item's last outcome to its summary, and unlinks the two. */
export function leaveGroup(state: State, item: number, end: End): void {
  const { jobs, links } = state;
  const followers = links.followersOf(item);
  noteReaders(state, item);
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
