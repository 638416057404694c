// The page for one run: its outcome, steps, attempts and live output. A one-off job's current run is shown on the job's page instead.

import { useEffect } from "preact/hooks";
import { operand, typeable } from "../../base/values.ts";
import { cancelRun, executionActions, wakeRun } from "../actions/actions.ts";
import { deadLetterActions, giveUpActions } from "../actions/dead-letter-actions.ts";
import { ActionButton, Commands } from "../actions/buttons.tsx";
import { isOneOff, isWorthResuming, redrivesOf, triggerAction } from "../actions/offered-actions.ts";
import { notice } from "../actions/run-action.ts";
import { setOptions } from "../actions/trigger-skip.ts";
import { needsNamedWake, waitActions } from "../actions/workflow-actions.ts";
import { nameOf } from "../app/job-names.ts";
import { nowMs } from "../app/live-stats.ts";
import { currentRoute, navigate, redirect, to } from "../app/router.ts";
import type { Execution as Run, Job } from "../app/types.ts";
import { useQuery, useRefreshOn } from "../app/use-query.ts";
import { isBad, isOpen } from "../jobs/last-run.ts";
import type { Revisions } from "../jobs/timeline-entries.ts";
import { useRunTimes } from "../runs/fetch-durations.ts";
import { RunPayload, RunResult } from "../runs/related-runs.tsx";
import { FinalFailure, RunActivity, RunNotices, runFacts } from "../runs/run-details.tsx";
import { RunHeadline } from "../runs/run-headline.tsx";
import { SlowBadge } from "../runs/slow-badge.tsx";
import { useDeadLetter, useJustEnded, useRun } from "../runs/use-run.ts";
import { FactList } from "../ui/description-list.tsx";
import { Menu } from "../ui/menu.tsx";
import { Head, JobLink, Link, QueryStatus, Section } from "../ui/page-layout.tsx";

export function Execution() {
  const id = currentRoute.value.parts[1] ?? "";
  const result = useRun(id);
  const { body: run } = result;
  const jobQuery = useQuery<Job>(run && `/jobs/${encodeURIComponent(run.job_id)}?actions=true`, 30_000);
  const { body: job } = jobQuery;
  const isLive = run !== undefined && isOpen(run);
  const isJobsPage = job !== undefined && isOneOff(job) && job.execution_id === id;
  useEffect(() => (isJobsPage ? redirect(to(["jobs", job.job_id])) : undefined), [isJobsPage]);
  // The job's actions change when its run ends.
  useRefreshOn(run && isLive);
  const { body: letter } = useDeadLetter(run?.failed_step && isBad(run) ? run.job_id : undefined);
  const runs = <Link path={["executions"]}>Runs</Link>;
  if (run === undefined || isJobsPage || (job ?? jobQuery.error) === undefined) {
    const what = result.status === 404 ? "This run doesn't exist, or is no longer in the history" : "This run";
    return (
      <>
        <Head title={id} trail={runs} />
        <QueryStatus asked={{ ...result, body: undefined }} what={what} />
      </>
    );
  }
  const trail = (
    <>
      {runs} /{" "}
      <a class="bare" href={to(["executions"], { job: run.job_id })}>
        {nameOf(run)}
      </a>
    </>
  );
  return (
    <>
      <Head title={`${nameOf(run)} ${run.detail ?? run.status}`} trail={trail} actions={<Buttons run={run} job={job} />}>
        <JobLink id={run.job_id} look="bare" /> <RunHeadline run={run} job={job} />
      </Head>
      <SlowNotice run={run} />
      {job !== undefined && isOneOff(job) ? (
        <p class="why calm">
          This isn't the job's latest run. <a href={to(["jobs", job.job_id])}>See the job as it is now</a>
        </p>
      ) : null}
      <RunNotices run={run} />
      <FinalFailure run={run} letter={letter} />
      <Columns run={run} job={job} />
      <Commands
        id={id}
        actions={isLive ? [executionActions.cancel, ...(canWake(run) ? [executionActions.wake] : [])] : []}
        others={[
          typeable(["pawl", "execution", "get", id]),
          typeable(["pawl", "execution", "logs", ...(isLive ? ["--follow"] : []), id]),
          ...(isLive || !canTrigger(job)
            ? []
            : [typeable(["pawl", "job", "trigger", operand(run.job_id), ...setOptions(Object.entries(run.inputs ?? {}))])]),
        ]}
      />
    </>
  );
}

type RunProps = { readonly run: Run; readonly job: Job | undefined };

function Columns({ run, job }: RunProps) {
  const hasPayload = job?.payload !== undefined && job.payload !== null;
  const revisions = useQuery<Revisions>(hasPayload ? `/jobs/${encodeURIComponent(run.job_id)}/revisions` : undefined, 0);
  useRefreshOn(job?.revision);
  const type = <a href={to(["executions"], { type: run.job_type })}>{run.job_type}</a>;
  return (
    <div class="two run-page">
      <div>
        <RunActivity run={run} />
      </div>
      <div>
        <RunPayload run={run} payload={job?.payload} revisions={revisions} />
        <RunResult value={run.result} />
        <Section title="Details">
          <FactList rows={[...runFacts(run), ["Type", type]]} />
        </Section>
      </div>
    </div>
  );
}

function SlowNotice({ run }: { readonly run: Run }) {
  const times = useRunTimes(run.job_id);
  return (
    <p class="pace">
      <SlowBadge run={run} times={times} />
    </p>
  );
}

/** Opens the run that was just started, unless the user has navigated away. */
function openStartedRun(from: Run): void {
  const started = notice.value?.started;
  if (started !== undefined && currentRoute.value.parts[1] === from.execution_id) navigate(to(["executions", started.executionId]));
}

function canWake(run: Run): boolean {
  return run.next_attempt_at !== undefined && run.waiting_for === undefined && !needsNamedWake(run);
}

/** Without the job, nothing tells whether a new run would repeat work. A one-off job offers that on its own page. */
function canTrigger(job: Job | undefined): job is Job {
  return job?.actions?.includes("trigger") === true && !isOneOff(job);
}

function Buttons({ run, job }: RunProps) {
  const isLive = isOpen(run);
  const over = useJustEnded(isLive);
  const letters = useDeadLetter(isBad(run) ? run.job_id : undefined);
  const shared = { spaces: job?.namespace, ids: [run.job_id], after: () => openStartedRun(run) };
  if (isLive || over !== undefined) {
    const own = { ...shared, ids: [run.execution_id ?? ""], after: undefined, over };
    return (
      <>
        {canWake(run) ? <ActionButton {...own} action={wakeRun(run)} look="first" /> : null}
        {waitActions(run).map((action) => (
          <ActionButton key={action.name} {...own} action={action} />
        ))}
        <ActionButton {...own} action={cancelRun(run, nowMs.value)} />
      </>
    );
  }
  if (letters.isLoading) return null;
  // Only a dead letter can be redriven.
  const letter = letters.body?.execution_id === run.execution_id ? letters.body : undefined;
  const trigger = canTrigger(job) && (
    <ActionButton {...shared} action={triggerAction(job, run.inputs)} label="Start a new run" look={letter ? "" : "first"} />
  );
  if (letter === undefined) return trigger;
  const seen = new Map([[run.job_id, letter]]);
  const { putAside } = deadLetterActions(seen);
  return (
    <>
      {redrivesOf(letter, run).map((each, at) => (
        <ActionButton key={each.label} {...shared} action={each} look={at === 0 && isWorthResuming(letter) ? "first" : ""} />
      ))}
      <ActionButton {...shared} action={putAside} look={isWorthResuming(letter) ? "" : "first"} after={undefined} />
      {giveUpActions(seen).map((each) => (
        <ActionButton key={each.name} {...shared} action={each} />
      ))}
      {trigger && <Menu label="More actions">{trigger}</Menu>}
    </>
  );
}
