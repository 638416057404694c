// The headline of a job's page: what the job is doing or last did, and when it runs next.

import type { ComponentChildren } from "preact";
import { noNextRunText } from "../actions/trigger-skip.ts";
import { nowMs } from "../app/live-stats.ts";
import { zone } from "../app/preferences.ts";
import { to } from "../app/router.ts";
import type { Execution, Graph, Job, Why } from "../app/types.ts";
import { useQuery, type QueryResult } from "../app/use-query.ts";
import { fromNow } from "../../descriptions/humanize.ts";
import { atMoment } from "../format/timestamps.ts";
import { waitText } from "../format/wait-reason.ts";
import { isOpen } from "./last-run.ts";
import { jobPath } from "./rollback.tsx";
import { nameOf } from "../app/job-names.ts";

type Facts = { readonly job: Job; readonly runs: readonly Execution[]; readonly graph: Graph | undefined };

const BLOCKERS_POLL_MS = 15_000;
const OUTCOMES: Readonly<Record<string, string>> = {
  failed: "failed",
  completed: "completed",
  warned: "completed with a warning",
  unknown: "ended with an unknown outcome",
};
const CONDITIONS = { success: "succeeded", completion: "finished", failure: "failed" } as const;

export function JobHeadline(facts: Facts): ComponentChildren {
  const { job } = facts;
  const why = useQuery<Why>(job.next_run === null && job.status !== "queued" ? undefined : `${jobPath(job)}/why`, BLOCKERS_POLL_MS);
  return (
    <>
      {nameOf(job)}
      {job.copies === undefined ? <> {describeState(facts)}</> : `: ${job.copies.text.replace(/^\d+ of \d+/, "$& completed")}`}.{" "}
      <span>{describeNext(facts, why)}</span>
    </>
  );
}

function describeState({ job, runs, graph }: Facts): ComponentChildren {
  const link = (look: string, text: string, id = job.execution_id) => (
    <a class={look} href={id === null ? to(["executions"], { job: job.job_id }) : to(["executions", id])}>
      {text}
    </a>
  );
  if (job.state === "running") return link("running", "is running", runs.find(({ status }) => status === "running")?.execution_id);
  if (job.state === "sleeping") return link("sleeping", "is sleeping");
  if (job.state === "retrying") return link("retrying", "is waiting to retry");
  if (job.state === "waiting")
    return (
      <a class="retrying" href={to(["queues"])}>
        is waiting to start
      </a>
    );
  const queued = runs.find(isOpen);
  if (job.state === "paused" && queued !== undefined) return link("retrying", "has a run that is held", queued.execution_id);
  const newest = runs.find((run) => run.status !== "skipped" && !isOpen(run)) ?? runs.find((run) => !isOpen(run));
  if (newest === undefined) {
    // History expires, but the graph remembers how the last run ended.
    const hasRun = graph?.nodes.some(({ job_id: id, last_status: last }) => id === job.job_id && last !== null);
    return hasRun ? "has no runs in its history" : job.status === "cancelled" ? "was deleted before it ran" : "hasn't run yet";
  }
  const state = newest.detail === "warned" ? "warned" : newest.status;
  const when = atMoment(Date.parse(newest.end_time ?? newest.scheduled_at), nowMs.value, zone.value);
  return link(state === "completed" ? "" : state, `${OUTCOMES[state] ?? `was ${state}`} ${when}`, newest.execution_id);
}

function describeNext({ job, runs }: Facts, why: QueryResult<Why>): ComponentChildren {
  const { waiting_for: wait, alert, next_run: next } = job;
  if (wait !== undefined && wait.reason !== "upstream")
    return `${job.state === "running" ? "The next run is due. " : ""}${waitText(wait)}.`;
  if (job.status === "paused")
    return alert === undefined ? "It is paused until you resume it." : "It is paused and sends no notifications.";
  if (alert !== undefined)
    return (
      <>
        It is <a href={to(["alerts"])}>an alert</a> and runs when there is something to report.
      </>
    );
  const earlier = why.body?.blocked_by?.find((each) => each.job_id !== undefined)?.job_id;
  if (earlier !== undefined)
    return (
      <>
        It waits for the earlier job <a href={to(["jobs", earlier])}>{nameOf(earlier)}</a>, which has the same concurrency key.
      </>
    );
  if (job.depends_on !== undefined) return describeUpstreams(job);
  if (next !== null) {
    const when = fromNow(Math.max(nowMs.value, Date.parse(next)), nowMs.value);
    if ((why.body ?? why.error) === undefined) return "";
    const blocker = why.body?.blocked_by?.[0];
    if (blocker !== undefined) return `It is due ${when}, but can't start. ${waitText(blocker)}.`;
    // The overlap policy may skip or delay the next run.
    return `It ${job.running > 0 || why.body === undefined ? "is due" : "runs"} ${runs.length === 0 ? "" : "again "}${when}.`;
  }
  if (job.status === "cancelled") return runs.length === 0 ? "" : "It was deleted.";
  if (job.schedule?.at_boot) return "It runs at the next boot.";
  if (job.detail === "sleeping") return "Its run continues when the sleep ends.";
  return job.schedule === null && job.running > 0 ? "" : noNextRunText(job);
}

function describeUpstreams({ status, state, upstreams = [], waiting_for: wait, awaited_run: awaited }: Job): ComponentChildren {
  if (!["scheduled", "waiting", "queued", "running"].includes(status)) return "It won't run again.";
  const open = upstreams.filter(({ met }) => !met);
  const failed = state === "blocked" ? open.find(({ job_id: id }) => wait?.text.startsWith(`waits for ${id},`)) : undefined;
  if (failed !== undefined) {
    const id = failed.job_id;
    return (
      <>
        It is waiting for {nameOf(id)}, which{" "}
        <a class="failed" href={to(["failures"], { q: id, job: id })}>
          {failed.last_status === "unknown" ? "may have failed" : "failed"}
        </a>
        .
      </>
    );
  }
  if (open[0] === undefined) return "Its next run is due.";
  const { job_id: first, on: condition } = open[0];
  if (open.some(({ on }) => on !== condition)) return `It is waiting for ${open.length} other jobs.`;
  return (
    <>
      It runs when {open.length === 1 ? `${nameOf(first)} has` : `${open.length} other jobs have`} {CONDITIONS[condition]}
      {awaited && (
        <>
          {" "}
          for <a href={to(["executions", awaited.execution_id])}>this run of {nameOf(awaited.job_id ?? "the first job")}</a>
        </>
      )}
      .
    </>
  );
}
