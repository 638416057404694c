// The page for one job: its status, upcoming and recent runs, dependencies, timeline and definition. A one-off job has another layout.

import { operand, typeable } from "../../base/values.ts";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Action } from "../actions/actions.ts";
import { actionsOf, isOneOff } from "../actions/offered-actions.ts";
import { useQuery, useRefreshOn, type QueryResult } from "../app/use-query.ts";
import { ActionButton, Commands } from "../actions/buttons.tsx";
import { Head, Link, QueryStatus, Section } from "../ui/page-layout.tsx";
import { DidItRun } from "../jobs/why-form.tsx";
import { DependencyGraph } from "../graph/graph.tsx";
import { JobHeadline } from "../jobs/headline.tsx";
import { JobDefinition, JobSummary } from "../jobs/definition.tsx";
import { DurationChart } from "../jobs/duration-chart.tsx";
import { Managed } from "../jobs/managed-banner.tsx";
import type { Revisions } from "../jobs/timeline-entries.ts";
import { Menu } from "../ui/menu.tsx";
import { LatestRuns } from "../jobs/latest-runs.tsx";
import { currentRoute, to } from "../app/router.ts";
import { jobZone } from "../app/preferences.ts";
import type { Execution, Graph, Job as Definition } from "../app/types.ts";
import { NextRuns, OneRunButtons, SkippedRuns } from "../jobs/upcoming-runs.tsx";
import { CopyList, CopyOf } from "../jobs/node-copies.tsx";
import { BACKUP_JOB } from "../../definition/backup-job.ts";
import { nameOf } from "../app/job-names.ts";
import { useDeadLetter } from "../runs/use-run.ts";
import { OneOffJob } from "./one-off-job.tsx";
import { noteErasure } from "../app/live-stats.ts";
import { EraseButton } from "../jobs/erase-dialog.tsx";
import { endsDeadLetter } from "../../descriptions/consequences.ts";

const RUNS = 24;
const REVISIONS_POLL_MS = 30_000;

export function Job() {
  const id = currentRoute.value.parts[1] ?? "";
  const path = `/jobs/${encodeURIComponent(id)}`;
  const result = useQuery<Definition>(`${path}?actions=true`);
  const history = useQuery<Execution[]>(`${path}/executions?limit=${RUNS}`);
  const chain = useGraph(path);
  const { body: graph } = chain;
  const { body: job } = result;
  const revisions = useQuery<Revisions>(job && `${path}/revisions`, REVISIONS_POLL_MS);
  useRefreshOn(job && `${job.revision} ${job.status} ${job.state}`);
  const recent = useRecentRuns(job, history);
  const letter = useDeadLetter(job?.trigger_repeats === "steps" && job.actions?.includes("redrive") && !isOneOff(job) ? id : undefined);
  useJobZone(job);
  useRemovalNotice(job);
  const trail = <Link path={["jobs"]}>Jobs</Link>;
  if (job === undefined || (graph ?? chain.error) === undefined) {
    const what = result.status === 404 ? "This job doesn't exist, or was deleted" : "This job";
    return (
      <>
        <Head title={id} trail={trail} />
        <QueryStatus asked={result} what={what} />
      </>
    );
  }
  if (isOneOff(job)) return <OneOffJob job={job} history={history} recent={recent} revisions={revisions} graph={graph} />;
  const actions = actionsOf({ ...job, recent }, letter.body).filter(({ name }) => name !== "put-aside");
  const others = [typeable(["pawl", "job", "get", operand(id)]), typeable(["pawl", "job", "history", operand(id)])];
  const hasRun = history.body?.some(({ attempt }) => attempt > 0) === true || job.start_time !== null;
  return (
    <>
      <Head title={nameOf(job)} trail={trail} actions={<Buttons job={job} actions={actions} />}>
        {history.body === undefined ? nameOf(job) : <JobHeadline job={job} runs={recent} graph={graph} />}
      </Head>
      <JobSummary job={job} />
      {job.copy_of === undefined ? null : <CopyOf parent={job.copy_of} />}
      <div key={id} class="job-page">
        <div>
          <LatestRuns job={job} history={history} recent={recent} revisions={revisions}>
            {job.copies === undefined ? null : <CopyList copies={job.copies} />}
            {graph?.edges[0] && <DependencyGraph graph={graph} id={id} />}
            {hasRun && hasTimes(job) && job.copies === undefined ? <DurationChart id={id} /> : null}
          </LatestRuns>
        </div>
        <div class="job-side">
          {hasTimes(job) ? <NextRuns job={job} /> : null}
          <SkippedRuns job={job} />
          <Managed name={job.managed_by} drift={revisions.body?.managed} />
          <Section title="Definition">
            <JobDefinition job={job} />
          </Section>
          <DidItRun id={id} />
          <EraseButton job={job} />
          <Commands id={id} actions={actions} others={others} />
        </div>
      </div>
    </>
  );
}

/** The loaded runs, plus the last one that started if skipped runs have pushed it off the page. */
function useRecentRuns(job: Definition | undefined, { body: runs = [], next }: QueryResult<Execution[]>): readonly Execution[] {
  const id = next !== undefined && runs.every(({ execution_id: own }) => own === null) ? job?.execution_id : undefined;
  const { body: last } = useQuery<Execution>(id ? `/executions/${encodeURIComponent(id)}` : undefined);
  return last === undefined ? runs : [...runs, last];
}

/** The live stream doesn't report the end of a `keep`, and some users may not read it. */
function useRemovalNotice(job: Definition | undefined): void {
  const before = useRef(job);
  useEffect(() => {
    if (before.current !== undefined && job?.removed !== before.current.removed) noteErasure();
    before.current = job;
  }, [job]);
}

function hasTimes({ schedule }: Definition): boolean {
  return schedule !== null && schedule.at_boot !== true;
}

const CHAIN_POLL_MS = 5_000;
const ALONE_POLL_MS = 60_000;

function useGraph(path: string): QueryResult<Graph> {
  const [isAlone, setAlone] = useState(false);
  const result = useQuery<Graph>(`${path}/graph`, isAlone ? ALONE_POLL_MS : CHAIN_POLL_MS);
  const edges = result.body?.edges.length;
  useEffect(() => setAlone(edges === 0), [edges]);
  return result;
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

function Buttons({ job, actions }: { readonly job: Definition; readonly actions: readonly Action[] }) {
  const id = job.job_id;
  const primary = actions.find(({ name }) => name === "resume") ?? actions[0];
  const buttons = actions.map((action) => (
    <ActionButton key={action.label} action={action} ids={[id]} spaces={job.namespace} look={action === primary ? "first" : ""} />
  ));
  const remove = job.actions?.includes("cancel") && !endsDeadLetter(job) && buttons.pop();
  const copy = id !== BACKUP_JOB && (
    <a class={primary ? "" : "button first"} href={to(["new"], { like: id })}>
      Copy to a new job
    </a>
  );
  if (primary === undefined) return <>{copy}</>;
  return (
    <>
      {buttons}
      {!job.actions?.includes("update") || id === BACKUP_JOB ? null : (
        <a class="button" href={to(["jobs", id, "edit"])} data-key="e" title="Edit (e)">
          Edit
        </a>
      )}
      <Menu label="More actions">
        <OneRunButtons job={job} />
        {copy}
        {remove}
      </Menu>
    </>
  );
}
