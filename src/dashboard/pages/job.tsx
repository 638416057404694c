// The page for one job: its status, upcoming and recent runs, dependencies, timeline and definition.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { typeable } from "../../base/values.ts";
import { actionsOf } from "../actions/actions.ts";
import { useQuery } from "../app/use-query.ts";
import { atMoment } from "../format/timestamps.ts";
import { nowMs } from "../app/live-stats.ts";
import { ActionButton, Commands } from "../actions/buttons.tsx";
import { Head, Link, QueryStatus, Section } from "../ui/page-layout.tsx";
import { DidItRun } from "../jobs/why-form.tsx";
import { DependencyGraph } from "../graph/graph.tsx";
import { DefinitionSection } from "../jobs/definition.tsx";
import { DurationChart } from "../jobs/duration-chart.tsx";
import { Timeline, TimelineNotes } from "../jobs/timeline.tsx";
import { NextTimes } from "../editor/schedule-preview.tsx";
import { LatestRuns, isOver } from "../jobs/latest-runs.tsx";
import { currentRoute, to } from "../app/router.ts";
import { jobZone, zone } from "../app/preferences.ts";
import type { Execution, Graph, Job as Definition } from "../app/types.ts";
import { waitText } from "../format/wait-reason.ts";
import { fromNow } from "../format/humanize.ts";
import { NextAfterEnd, OneRunButtons, SkipMark, SkippedRuns } from "../jobs/upcoming-runs.tsx";
import { noNextRunText } from "../actions/trigger-skip.ts";
import { CopyList, CopyOf } from "../jobs/node-copies.tsx";
import { onlySleep } from "../jobs/last-run.ts";
import { BACKUP_JOB } from "../../definition/backup-job.ts";

const RUNS = 24;

export function Job() {
  const id = currentRoute.value.parts[1] ?? "";
  const path = `/jobs/${encodeURIComponent(id)}`;
  const result = useQuery<Definition>(path);
  const history = useQuery<Execution[]>(`${path}/executions?limit=${RUNS}`);
  const chain = useChain(path);
  const { body: job } = result;
  useJobZone(job);
  const trail = <Link path={["jobs"]}>Jobs</Link>;
  if (job === undefined || chain === undefined) {
    const what = result.status === 404 ? "This job doesn't exist, or was deleted" : "This job";
    return (
      <>
        <Head title={id} trail={trail} />
        <QueryStatus asked={result} what={what} />
      </>
    );
  }
  const again = (): void => {
    result.again();
    history.again();
  };
  const others = [typeable(["pawl", "job", "get", id]), typeable(["pawl", "job", "history", id])];
  return (
    <>
      <Head title={id} trail={trail} below={<Buttons job={job} again={again} />}>
        {history.body === undefined && history.error === undefined ? id : headline(job, history.body ?? [])}
      </Head>
      {job.description === "" ? null : <p class="about">{job.description}</p>}
      <TimelineNotes key={`notes ${id}`} job={job} runs={history.body} />
      {job.copy_of === undefined ? null : <CopyOf parent={job.copy_of} />}
      {hasTimes(job) && job.copies === undefined ? <DurationChart id={id} /> : null}
      {chain === null ? null : <DependencyGraph key={id} graph={chain} id={id} />}
      <SkippedRuns job={job} again={again} />
      {job.copies === undefined ? <LatestRuns key={id} job={job} history={history} again={again} /> : <CopyList copies={job.copies} />}
      <div class="job-facts">
        <Timeline key={`story ${id}`} job={job} runs={history.body} again={again} />
        <div class="job-times">
          {job.schedule === null || !hasTimes(job) ? null : (
            <Section title="Next runs">
              {job.schedule.after_end === true ? (
                <NextAfterEnd job={job} />
              ) : (
                <NextTimes schedule={job.schedule} job={id} mark={(at) => <SkipMark job={job} at={at} again={again} />} />
              )}
            </Section>
          )}
          <DidItRun key={id} id={id} />
        </div>
        <div>
          <DefinitionSection job={job} />
        </div>
      </div>
      <Commands id={id} actions={actionsOf(job)} others={others} />
    </>
  );
}

function hasTimes({ schedule }: Definition): boolean {
  return schedule !== null && schedule.at_boot !== true;
}

const CHAIN_POLL_MS = 5_000;
const ALONE_POLL_MS = 60_000;

/** Returns the job's dependency graph, or undefined while loading. Returns null if there are no edges or the request failed. */
function useChain(path: string): Graph | null | undefined {
  const [isAlone, setAlone] = useState(false);
  const { body, error } = useQuery<Graph>(`${path}/graph`, isAlone ? ALONE_POLL_MS : CHAIN_POLL_MS);
  const has = body === undefined ? undefined : body.edges.length > 0;
  useEffect(() => setAlone(has === false), [has]);
  if (body === undefined) return error === undefined ? undefined : null;
  return has === true ? body : null;
}

/** Makes the job's time zone available as a display option while this page is open. */
function useJobZone(job: Definition | undefined): void {
  const own = job?.schedule?.timezone;
  useEffect(() => {
    jobZone.value = own;
    return () => {
      jobZone.value = undefined;
    };
  }, [own]);
}

function Buttons({ job, again }: { readonly job: Definition; readonly again: () => void }) {
  const id = job.job_id;
  const actions = actionsOf(job);
  return (
    <div class="acts">
      {actions.slice(0, 2).map((action, i) => (
        <ActionButton key={action.name} action={action} ids={[id]} spaces={job.namespace} after={again} look={i === 0 ? "first" : ""} />
      ))}
      {actions.length === 0 ? null : <OneRunButtons job={job} again={again} />}
      {actions.length === 0 || job.copy_of !== undefined || id === BACKUP_JOB ? null : (
        <a class="button" href={to(["jobs", id, "edit"])} data-key="e">
          Edit <kbd>e</kbd>
        </a>
      )}
      {id === BACKUP_JOB ? null : (
        <a class="button" href={to(["new"], { like: id })}>
          Copy to a new job
        </a>
      )}
      {actions.slice(2).map((action) => (
        <ActionButton key={action.name} action={action} ids={[id]} spaces={job.namespace} after={again} look="plain" />
      ))}
    </div>
  );
}

function headline(job: Definition, runs: readonly Execution[]): ComponentChildren {
  const newest = runs.find(isOver);
  const wait = job.waiting_for;
  const state = onlySleep(runs) ? "sleeping" : "running";
  const runningLink = job.running > 0 && (
    <a class={state} href={to(["executions", job.execution_id ?? ""])}>
      is {state}
    </a>
  );
  if (job.alert !== undefined || job.depends_on !== undefined)
    return (
      <>
        {job.job_id} {runningLink || outcomeLink(newest) || "hasn't run yet"}. <span>{describeTrigger(job)}</span>
      </>
    );
  if (wait !== undefined && !runs.some(({ status }) => status === "running"))
    return (
      <>
        {job.job_id}{" "}
        <a class="retrying" href={to(["queues"])}>
          is waiting to start
        </a>
        . <span>{waitText(wait)}.</span>
      </>
    );
  const next = job.next_run === null ? undefined : fromNow(Math.max(nowMs.value, Date.parse(job.next_run)), nowMs.value);
  const after =
    job.status === "paused"
      ? "It is paused until you resume it."
      : next === undefined
        ? job.schedule?.at_boot
          ? "It runs at the next boot."
          : job.detail === "sleeping"
            ? "Its run continues when the sleep ends."
            : noNextRunText(job)
        : `It runs ${newest === undefined && job.running === 0 ? "" : "again "}${next}.`;
  if (job.copies !== undefined)
    return (
      <>
        {job.job_id}: {job.copies.text.replace(/^\d+ of \d+/, "$& completed")}. <span>{after}</span>
      </>
    );
  if (runningLink)
    return (
      <>
        {job.job_id} {runningLink}. <span>{wait === undefined ? after : `The next run is due. ${waitText(wait)}.`}</span>
      </>
    );
  if (newest === undefined)
    return (
      <>
        {job.job_id} hasn't run yet. <span>{after}</span>
      </>
    );
  return (
    <>
      {job.job_id} {outcomeLink(newest)}. <span>{after}</span>
    </>
  );
}

/** Describes what will trigger the next run of an alert or a dependent job. Neither has a schedule. */
function describeTrigger({ status, alert, upstreams = [], waiting_for: wait, awaited_run: awaited }: Definition): ComponentChildren {
  if (status === "paused") return alert === undefined ? "It is paused until you resume it." : "It is paused and sends no notifications.";
  if (alert !== undefined)
    return (
      <>
        It is <a href={to(["alerts"])}>an alert</a> and runs when there is something to report.
      </>
    );
  const open = upstreams.filter(({ met }) => !met);
  const failed = open.find(({ on, last_status: last }) => on === "success" && (last === "failed" || last === "unknown"));
  const isHandled = wait?.text.includes(", which ") !== true;
  const run = awaited && (
    <>
      {" "}
      for <a href={to(["executions", awaited.execution_id])}>this run of {awaited.job_id ?? "the first job"}</a>
    </>
  );
  if (failed !== undefined && status === "waiting")
    return (
      <>
        It is waiting for {failed.job_id}
        {run}, which{" "}
        <a class="failed" href={isHandled ? to(["jobs", failed.job_id]) : to(["failures"], { q: failed.job_id, job: failed.job_id })}>
          failed
        </a>
        .
      </>
    );
  if (wait !== undefined && wait.reason !== "upstream") return `${waitText(wait)}.`;
  if (!["scheduled", "waiting", "queued", "running"].includes(status)) return "It won't run again.";
  return (
    <>
      It runs when {open.length === 1 ? `${open[0]?.job_id} has` : `${open.length} other jobs have`} finished{run}.
    </>
  );
}

function outcomeLink(newest: Execution | undefined): ComponentChildren {
  if (newest === undefined) return undefined;
  const when = atMoment(Date.parse(newest.end_time ?? newest.scheduled_at), nowMs.value, zone.value);
  const word = {
    failed: "failed",
    completed: newest.warning === undefined ? "completed" : "completed with a warning",
    unknown: "ended with an unknown outcome",
    cancelled: "was cancelled",
    missed: "was missed",
    skipped: "was skipped",
  }[newest.status as string];
  return (
    <a class={newest.status === "completed" ? (newest.detail ?? "") : newest.status} href={to(["executions", newest.execution_id ?? ""])}>
      {word} {when}
    </a>
  );
}
