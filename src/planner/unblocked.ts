// Owns: who will be due once the results that an entry begins with are applied: those that run after what has completed. They are started
// by the same entry, so that a chain does not wait for one entry more at each of its links.
// - It is a guess at what apply does (jobs/apply/dependencies.ts): a wrong one has no effect, and who is released is found due like any
//   other.

import { resultOutcome, type ResultCursor } from "../jobs/items.ts";
import { countingEnds } from "../definition/spec.ts";
import type { State } from "../jobs/state.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";

/** A wide fan is told by and by. */
const FEW = 16;
const FAILURE = countingEnds.indexOf("failure");

/** By the result that the cursor stands on. */
export function releasedBy({ jobs, links, live }: State, { outcome, sequence, token }: ResultCursor): number[] {
  const slot = live.find(sequence);
  const job = slot === 0 || live.token[slot] !== token ? 0 : (live.job[slot] as number);
  const hasCompleted = outcome === resultOutcome.completed || outcome === resultOutcome.warned;
  if (job === 0 || !hasCompleted || !jobs.has(job, jobFlags.followed) || links.tellings.has(job)) return [];
  const followers = links.followersOf(job);
  if (followers.length > FEW) return [];
  return followers.first(FEW).filter((each) => {
    const isIdle = jobs.enabled(each) && jobs.dueAtMs[each] === 0 && jobs.liveCount[each] === 0;
    return isIdle && links.edgesOf(each).every(({ upstream, on, ends }) => (upstream === job ? on !== FAILURE : ends.length > 0));
  });
}
