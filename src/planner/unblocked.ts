// Predicts which dependent jobs will be unblocked by the results in a log entry. The same entry can then start those jobs, which saves one
// entry per step of a chain. A wrong guess has no effect. If the prediction misses a job, the job starts in the usual way
// (jobs/chains/dependencies.ts).

import { resultOutcome, type ResultCursor } from "../jobs/items.ts";
import { countingEnds } from "../definition/spec.ts";
import type { State } from "../jobs/state.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";

/** No prediction is made for a job with more dependents than this, because such a job notifies its dependents gradually. */
const FOLLOWERS_MAX = 16;
const FAILURE = countingEnds.indexOf("failure");

/** Predicts which dependent jobs will be unblocked by the result at the cursor. */
export function releasedBy({ jobs, links, live }: State, { outcome, sequence, token }: ResultCursor): number[] {
  const slot = live.find(sequence);
  const job = slot === 0 || live.token[slot] !== token ? 0 : (live.job[slot] as number);
  const hasCompleted = outcome === resultOutcome.completed || outcome === resultOutcome.warned;
  if (job === 0 || !hasCompleted || !jobs.has(job, jobFlags.followed) || links.tellings.has(job)) return [];
  const followers = links.followersOf(job);
  if (followers.length > FOLLOWERS_MAX) return [];
  return followers.first(FOLLOWERS_MAX).filter((each) => {
    const isIdle = jobs.enabled(each) && jobs.dueAtMs[each] === 0 && jobs.liveCount[each] === 0;
    return isIdle && links.edgesOf(each).every(({ upstream, on, ends }) => (upstream === job ? on !== FAILURE : ends.length > 0));
  });
}
