// The page for a one-off job, which is also the page of its run. The definition is folded in below the run's details.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { JOB_PAUSED } from "../../definition/stop-waits.ts";
import { hookedJobId } from "../../base/abilities.ts";
import { operand, typeable } from "../../base/values.ts";
import { cancelOnlyRun, cancelRun, type Action } from "../actions/actions.ts";
import { ActionButton, Commands } from "../actions/buttons.tsx";
import { actionsOf, isWorthResuming, redrivesOf } from "../actions/offered-actions.ts";
import { waitActions } from "../actions/workflow-actions.ts";
import { nameOf } from "../app/job-names.ts";
import { nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import type { Execution, Graph, Job } from "../app/types.ts";
import { DependencyGraph } from "../graph/graph.tsx";
import { JobDefinition, labelLinks } from "../jobs/definition.tsx";
import { JobHeadline } from "../jobs/headline.tsx";
import { isOpen } from "../jobs/last-run.ts";
import { Managed } from "../jobs/managed-banner.tsx";
import { CopyOf } from "../jobs/node-copies.tsx";
import { Rollback } from "../jobs/rollback.tsx";
import { Timeline, type HistoryProps } from "../jobs/timeline.tsx";
import { OneRunButtons, SkippedRuns } from "../jobs/upcoming-runs.tsx";
import { DidItRun } from "../jobs/why-form.tsx";
import { Payload, RunPayload, RunResult } from "../runs/related-runs.tsx";
import { FinalFailure, RunActivity, RunNotices, runFacts } from "../runs/run-details.tsx";
import { RunHeadline } from "../runs/run-headline.tsx";
import { useDeadLetter, useJustEnded, useRun } from "../runs/use-run.ts";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { Menu } from "../ui/menu.tsx";
import { Head, QueryStatus, Section } from "../ui/page-layout.tsx";
import { Time } from "../ui/timestamp.tsx";
import { EraseButton } from "../jobs/erase-dialog.tsx";
import { Trail } from "../jobs/family.tsx";
import { resumingAncestor } from "../../descriptions/consequences.ts";
import { useRefreshOn } from "../app/use-query.ts";

type OneOffProps = Omit<HistoryProps, "times" | "rollBack"> & { readonly graph: Graph | undefined };

/** These wait in the menu, because they don't move the run that the job has. */
const IN_MENU = ["trigger", "delete"];

const REMOVED = {
  expired: "The time to keep this job's payload, result and output has passed.",
  erased: "This job's data was erased.",
  lost: "This job's payload and result were lost: no member had them, or the backup left them out.",
};

export function OneOffJob({ graph, ...props }: OneOffProps) {
  const { job, recent, revisions } = props;
  const { job_id: id, payload } = job;
  const query = useRun(job.execution_id);
  const run = query.body ?? recent.find(({ execution_id: each }) => each !== null && each === job.execution_id);
  const letter = useDeadLetter(job.actions?.includes("put_aside") ? id : undefined);
  // The run is polled more often than the job, whose actions depend on it.
  useRefreshOn(run && [run.execution_id, run.status, run.detail, run.waiting_for?.reason].join());
  const actions = actionsOf(job, letter.body, run);
  return (
    <>
      <Head title={nameOf(job)} trail={<Trail job={job} />} actions={<Buttons job={job} run={run} actions={actions} />}>
        <Headline {...props} run={run} graph={graph} />
      </Head>
      {job.description === "" ? null : <p class="about">{job.description}</p>}
      {job.copy_of === undefined ? null : <CopyOf parent={job.copy_of} />}
      {job.paused && run !== undefined && isOpen(run) && job.waiting_for?.text !== JOB_PAUSED.text ? <PausedNotice job={job} /> : null}
      {run === undefined ? null : <RunNotices run={run} />}
      {run === undefined ? null : <FinalFailure run={run} letter={letter.body} />}
      <div class="two run-page">
        <div>
          {query.error === undefined ? null : <QueryStatus asked={query} what="Its run" />}
          {run === undefined ? null : <RunActivity run={run} />}
          {graph?.edges[0] && <DependencyGraph graph={graph} id={id} />}
          <History {...props} run={run} />
        </div>
        <div>
          {job.removed === undefined ? null : <p class="why calm">{REMOVED[job.removed]}</p>}
          {job.removed === undefined && run === undefined ? <Payload value={payload} /> : null}
          {job.removed === undefined && run !== undefined ? <RunPayload run={run} payload={payload} revisions={revisions} /> : null}
          <RunResult value={run?.result} />
          <SkippedRuns job={job} />
          <Managed name={job.managed_by} drift={revisions.body?.managed} />
          <Details job={job} run={run} expiresAt={letter.body?.expires_at} />
          <EraseButton job={job} />
          <Commands id={id} actions={actions} others={commandsFor(id, run)} />
        </div>
      </div>
    </>
  );
}

type JobAndRun = { readonly job: Job; readonly run: Execution | undefined };

function Headline({ job, run, history, recent, graph }: JobAndRun & OneOffProps): ComponentChildren {
  // A job that is due again, or was deleted after an extra run, has more to say than how that run ended.
  if (run === undefined || (!isOpen(run) && ["scheduled", "waiting", "paused"].includes(job.status)) || isDeletedAfter(job, run))
    return (history.body ?? history.error) === undefined ? nameOf(job) : <JobHeadline job={job} runs={recent} graph={graph} />;
  return (
    <>
      {nameOf(job)} <RunHeadline run={run} job={job} />
    </>
  );
}

function isDeletedAfter(job: Job, run: Execution): boolean {
  return job.status === "cancelled" && !isOpen(run) && run.status !== "cancelled";
}

function PausedNotice({ job: { queue } }: Pick<JobAndRun, "job">) {
  return (
    <p class="why calm">
      <b>This job is paused, but its run continues.</b> To hold the run, <a href={to(["queues"])}>pause the queue {queue}</a>. To stop it,
      cancel it.
    </p>
  );
}

type ButtonsProps = JobAndRun & { readonly actions: readonly Action[] };

function Buttons({ job, run, actions }: ButtonsProps) {
  const isLive = run !== undefined && isOpen(run);
  const shared = { spaces: job.namespace, over: useJustEnded(isLive) };
  // Running a child again by itself would leave its parent failed.
  const { body: above } = useDeadLetter(resumingAncestor(job));
  const resume = above && !above.payload_changed ? redrivesOf(above)[0] : undefined;
  // Nobody enqueues a child or a hook by its key, and a job that is due again keeps its key anyway.
  const cancel = job.ancestors?.[0] || hookedJobId(job.job_id) || job.next_run ? cancelRun : cancelOnlyRun;
  const main = resume ?? actions.find(({ name }, at) => ["wake", "redrive", "resume"].includes(name) || (name === "put-aside" && at === 0));
  const button = (action: Action) => (
    <ActionButton key={action.label} {...shared} action={action} ids={[job.job_id]} look={action === main ? "first" : ""} />
  );
  const inMenu = (name: string) => actions.filter((action) => action.name === name).map(button);
  return (
    <>
      {above && resume && (
        <ActionButton
          {...shared}
          action={resume}
          label={`Resume ${nameOf(above)}`}
          ids={[above.job_id]}
          look={isWorthResuming(above) ? "first" : ""}
        />
      )}
      {actions.filter(({ name }) => !IN_MENU.includes(name)).map(button)}
      {isLive && run.detail !== "cancelling"
        ? [...waitActions(run), cancel(run, nowMs.value)].map((action) => (
            <ActionButton key={action.name} {...shared} action={action} ids={[run.execution_id ?? ""]} />
          ))
        : null}
      <Menu label="More actions">
        {job.actions?.includes("update") ? (
          <a href={to(["jobs", job.job_id, "edit"])} data-key="e" title="Edit (e)">
            Edit
          </a>
        ) : null}
        {inMenu("trigger")}
        {job.actions?.includes("trigger") ? <OneRunButtons job={job} /> : null}
        <a href={to(["new"], { like: job.job_id })}>Copy to a new job</a>
        {inMenu("delete")}
      </Menu>
    </>
  );
}

/** Most one-off jobs are created once and run once, and the rest of the page already says so. */
function History({ run, ...props }: JobAndRun & Omit<OneOffProps, "graph">) {
  const { job, recent, revisions } = props;
  const [target, rollBack] = useState<number>();
  if (run !== undefined && recent.length < 2 && (revisions.body?.revisions.length ?? 0) < 2) return null;
  return (
    <>
      <Timeline {...props} times={undefined} rollBack={rollBack} above={run} />
      {target === undefined ? null : <Rollback job={job} to={target} close={() => rollBack(undefined)} />}
    </>
  );
}

function Details({ job, run, expiresAt }: JobAndRun & { readonly expiresAt: string | undefined }) {
  const { job_id: id, namespace, queue, owner, labels, next_run: next } = job;
  const link = (name: string, value: string) => <a href={to(["jobs"], { [name]: value })}>{value}</a>;
  const rows: readonly FactRow[] = [
    ...(next === null ? [] : [[run === undefined ? "Due" : "Due again", <Time at={next} seconds />] as const]),
    ...(run === undefined ? [] : runFacts(run)),
    ...(expiresAt === undefined ? [] : [["Expires", <Time at={expiresAt} />] as const]),
    ...(job.kept_until === undefined || expiresAt !== undefined ? [] : [["Kept until", <Time at={job.kept_until} />] as const]),
    ["Job ID", <code>{id}</code>],
    ...(namespace === "default" ? [] : [["Namespace", link("namespace", namespace)] as const]),
    ...(queue === namespace ? [] : [["Queue", link("queue", queue)] as const]),
    ...(owner === undefined ? [] : [["Owner", link("owner", owner)] as const]),
    ...(Object.keys(labels).length === 0 ? [] : [["Labels", labelLinks(labels)] as const]),
  ];
  return (
    <Section title="Details">
      <FactList rows={rows} />
      <details class="commands">
        <summary>Definition</summary>
        <JobDefinition job={job} />
      </details>
      <DidItRun id={id} />
    </Section>
  );
}

function commandsFor(id: string, run: Execution | undefined): readonly string[] {
  const runId = run?.execution_id;
  const ofRun = run && runId ? [["get"], isOpen(run) ? ["logs", "--follow"] : ["logs"]] : [];
  return [typeable(["pawl", "job", "get", operand(id)]), ...ofRun.map((words) => typeable(["pawl", "execution", ...words, runId ?? ""]))];
}
