// The health headline on the overview and wall pages, and the list of jobs that no node can run.

import type { ComponentChildren } from "preact";
import { failureCount } from "./failing-jobs.ts";
import { ELECTING } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import type { ListedJob, Live } from "../app/types.ts";
import { heldBack, isLate, isMajority, worstProblem } from "./health.ts";
import { waitText } from "../format/wait-reason.ts";
import { count } from "../format/humanize.ts";

/** Counts failing jobs plus jobs that no node can run. A job known to be in both lists counts once. */
export function attentionCount(now: Live, failing: readonly ListedJob[] = []): number {
  const both = now.no_node?.jobs.filter(({ job_id: id }) => failing.some((job) => job.job_id === id)).length ?? 0;
  return failureCount(now) + (now.no_node?.count ?? 0) - both;
}

const headline = (first: ComponentChildren, rest: ComponentChildren) => (
  <>
    {first}. <span>{rest}</span>
  </>
);

const alarm = (address: string, text: string) => (
  <a class="failed" href={address}>
    {text}
  </a>
);

/** `attentionUrl` is the URL of the list of jobs that need attention. */
export function healthHeadline(now: Live, failing: readonly ListedJob[] | undefined, attentionUrl: string) {
  const { members, jobs, leader_id: leader } = now;
  if (leader === ELECTING) return headline("A new leader is being elected", "Runs that are due will start shortly.");
  if (leader === null) {
    const why = isMajority(members) ? "The cluster has no leader" : "The cluster has no majority";
    return headline(alarm(to(["cluster"]), why), "No runs can start until it has one.");
  }
  const problems = attentionCount(now, failing);
  const needYou = alarm(attentionUrl, `${count(problems, "job needs", "jobs need")} you`);
  const worst = worstProblem(now);
  const held = heldBack(now);
  const limited = held === 0 ? "" : ` A limit or a pause is holding back ${count(held, "run")}.`;
  const pace = isLate(now) ? ", but late" : " on time";
  const rest = (text: string): string => (now.paused ? "The cluster is paused." : `${text}${limited}`);
  if (worst !== undefined) {
    const others = (now.health?.problems.length ?? 1) - 1;
    const more = others === 0 ? "" : `The cluster has ${count(others, "more problem")}.`;
    return headline(alarm(to(["cluster"]), worst), problems > 0 ? [needYou, "."] : rest(more));
  }
  if (problems > 0) {
    const others = jobs - now.failing - (problems - failureCount(now));
    const text = others <= 0 ? "" : `The other ${count(others, "runs", "run")}${pace}.`;
    return headline(needYou, rest(text));
  }
  if (jobs === 0)
    return headline("Nothing is scheduled yet", [
      <a key="new" href={to(["new"])}>
        Create your first job
      </a>,
      ".",
    ]);
  if (now.paused) return headline("The cluster is paused", "Runs wait until somebody resumes it.");
  if (isLate(now)) return headline("Jobs are starting late", rest("Nothing else needs you."));
  return headline("All is well", rest(`${count(jobs, "job runs", "jobs run")} on time.`));
}

export function NoNode({ found }: { readonly found: Live["no_node"] }) {
  if (found === undefined) return null;
  const more = found.count - found.jobs.length;
  return (
    <div class="why">
      <b>
        {count(found.count, "job is", "jobs are")} due, but no node can run {found.count === 1 ? "it" : "them"}.
      </b>
      <ul>
        {found.jobs.map((job) => (
          <li key={job.job_id}>
            <a href={to(["jobs", job.job_id])}>{job.job_id}</a>: {waitText(job)}.
          </li>
        ))}
        {more > 0 ? <li>And {more.toLocaleString("en")} more.</li> : null}
      </ul>
    </div>
  );
}
