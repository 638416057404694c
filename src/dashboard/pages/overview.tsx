// The Overview page: health headline, live statistics, activity chart, failing jobs, job types, upcoming runs and nodes.

import { deadLetterActions } from "../actions/dead-letter-actions.ts";
import { useQuery, type QueryResult } from "../app/use-query.ts";
import { FAILING_POLL_MS, JOBS_MAX, sortByFailure, useFailing } from "../overview/failing-jobs.ts";
import { failureCount, failedRuns, failingSince, failureSummary, streakOf } from "../overview/failing-jobs.ts";
import type { FailingJob } from "../overview/failing-jobs.ts";
import { useFreeze, useStableList, type StableList } from "../app/stable-list.ts";
import { lastRun } from "../jobs/last-run.ts";
import { areStatsForbidden, live, nowMs, leaderStatus } from "../app/live-stats.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Command } from "../ui/copy-command.tsx";
import { JobSample, peakMinutes } from "../overview/job-sample.tsx";
import { ExpiringCertificates } from "../cluster/certificates.tsx";
import { Errors } from "../runs/error-groups.tsx";
import { Empty, Head, QueryStatus, Section } from "../ui/page-layout.tsx";
import { LastLine } from "../runs/last-line.tsx";
import { BarDetails } from "../overview/bar-details.tsx";
import { LastNight } from "../overview/last-night.tsx";
import type { BarNote } from "../ui/time-axis.tsx";
import { NeverDue } from "../overview/never-due.tsx";
import { ActivityChart, FORECAST_POLL_MS, useActivityChart } from "../overview/activity-chart.tsx";
import { NodeState } from "../cluster/node-status.tsx";
import { Slots } from "../cluster/slots.tsx";
import { State } from "../ui/status-badge.tsx";
import { RunStrip } from "../jobs/run-strip.tsx";
import { Time } from "../ui/timestamp.tsx";
import { Undelivered } from "../alerts/undelivered.tsx";
import { headlineOf, needsYou } from "../overview/headline.ts";
import { NoNode, Sentences } from "../overview/health-headline.tsx";
import { to } from "../app/router.ts";
import { byName } from "../ui/row-order.ts";
import type { Alert, Cluster, DeadErrors, Execution, Forecast, ListedCalendar, Live, WorkerNode } from "../app/types.ts";
import { LATE_MS } from "../overview/health.ts";
import { count, duration } from "../../descriptions/humanize.ts";
import { nameOf, withNames } from "../app/job-names.ts";
import { JobName } from "../ui/list-parts.tsx";
import type { JobTypeSummary } from "../../client/types.ts";
import { BUILT_IN_TYPES } from "../../definition/job-types.ts";
import { isOneOff } from "../actions/offered-actions.ts";
import { Retrying, TypeTable, useJobTypes } from "../jobs/type-table.tsx";
import { runId } from "../runs/run-table.tsx";
import { HANDLED } from "../runs/dead-letters.ts";

/** Runs shorter than this are left off the chart, because they would keep shifting the layout. */
const LONG_MS = 30_000;
const CLUSTER_POLL_MS = 60_000;

export function Overview() {
  const chart = useActivityChart("1h");
  const running = useQuery<Execution[]>("/executions?status=running&limit=100");
  const found = useFailing();
  const needsErrors = areStatsForbidden.value || failureCount(live.value) > JOBS_MAX;
  const errors = useQuery<DeadErrors>(needsErrors ? "/dead-letters/errors?by=type&child=false" : undefined, FAILING_POLL_MS);
  const failures = areStatsForbidden.value ? errors.body?.matching : failureCount(live.value);
  const alerts = useQuery<Alert[]>("/alerts", FAILING_POLL_MS);
  const cluster = useQuery<Cluster>("/cluster", CLUSTER_POLL_MS);
  const calendars = useQuery<ListedCalendar[]>("/calendars", CLUSTER_POLL_MS);
  const types = useJobTypes();
  const { isStill, handlers } = useFreeze();
  const { rows: typeRows = [] } = useStableList(types.body, ({ job_type: type }) => type, { isStill });
  const isRetrying = typeRows.some(({ retrying }) => retrying > 0);
  const long = running.body?.filter((run) => nowMs.value - Date.parse(run.start_time ?? run.scheduled_at) > LONG_MS);
  const { rows: lanes = [] } = useStableList(long, runId, { isStill });
  const failing = useStableList(found.body && sortByFailure(found.body), ({ job_id: id }) => id, { isStill });
  const { rows: kinds } = useStableList(errors.body?.errors, ({ job_type: type, pattern }) => `${type} ${pattern}`, { isStill });
  const { rows: alertRows = [] } = useStableList(alerts.body, ({ job_id: id }) => id, { isStill });
  // The sections appear together, so that none of them pushes another down.
  const isLoading = [found, running, ...(areStatsForbidden.value ? [] : [types])].some(({ body, error }) => (body ?? error) === undefined);
  return (
    <div class="overview" {...handlers}>
      <Headline failures={failures} types={types.body} />
      {live.value?.jobs === 0 && typeRows.length === 0 ? <FirstSteps /> : <LastNight />}
      {areStatsForbidden.value ? (
        <Empty>The activity chart needs the permission cluster:read.</Empty>
      ) : (
        <div class="activity">
          <ActivityChart {...chart} running={lanes} notes={(failing.rows ?? []).map(failureNote)} opens />
          <BarDetails scale={chart.scale} steps={chart.steps} />
        </div>
      )}
      {isLoading ? null : (
        <>
          <Undelivered alerts={alertRows} />
          <ExpiringCertificates cluster={cluster.body} />
          <NeverDue calendars={calendars.body} />
          <NoNode found={live.value?.no_node} />
          <Retrying types={typeRows} />
          {kinds === undefined || (failures ?? 0) <= JOBS_MAX ? (
            isRetrying && failing.rows?.length === 0 ? null : (
              <NeedsYou {...failing} found={found} />
            )
          ) : (
            <FailuresByError errors={kinds} />
          )}
          {types.error === undefined ? null : <QueryStatus asked={types} what="Job types" />}
          <Types types={typeRows} />
          <div class="two">
            {areStatsForbidden.value ? <Running query={running} /> : <Upcoming query={chart.forecast} />}
            <Nodes />
          </div>
        </>
      )}
    </div>
  );
}

function failureNote(job: FailingJob): BarNote {
  return { atMs: Date.parse(failingSince(job) ?? ""), text: `${nameOf(job)} ${streakOf(job).isWhole ? "started" : "was"} failing` };
}

function FirstSteps() {
  return (
    <Section title="Get started">
      <ol class="steps">
        <li>
          <a class="button first" href={to(["new"])}>
            Create a job
          </a>{" "}
          <span class="soft">in a form that shows when it will run.</span>
        </li>
        <li>
          <b>Or use the command line</b>
          <Command text="pawl job add --every 10s --type noop" />
        </li>
        <li>
          <b>Or import your existing jobs</b> <span class="soft">from cron:</span>
          <Command text="crontab -l | pawl job import -" />
        </li>
      </ol>
    </Section>
  );
}

function Headline({ failures, types }: Readonly<{ failures: number | undefined; types: readonly JobTypeSummary[] | undefined }>) {
  const now = live.value;
  if (areStatsForbidden.value) {
    return <Head title="Overview">{failures === undefined ? "Overview" : <Sentences of={[needsYou(failures)]} />}</Head>;
  }
  const sentences = now && headlineOf(now, types);
  return (
    <Head
      title={sentences?.find(({ isAlarm, isWarning }) => isAlarm || isWarning)?.text ?? "Overview"}
      below={now === undefined ? <p class="facts">&nbsp;</p> : <Facts now={now} />}
    >
      {sentences === undefined ? "Loading…" : <Sentences of={sentences} />}
    </Head>
  );
}

function Facts({ now }: { readonly now: Live }) {
  const { members } = now;
  const lateMs = now.unheld_late_p99_ms ?? 0;
  return (
    <ul class="facts">
      <li>
        <a href={to(["executions"], { status: "running" })}>
          <b>{now.running.toLocaleString("en")}</b> running on {count(now.slots, "slot")}
        </a>
      </li>
      <li>
        <a href={to(["queues"])}>
          <b>{now.due_waiting.toLocaleString("en")}</b> due and waiting
        </a>
      </li>
      {now.sleeping ? (
        <li>
          <a href={to(["executions"], { status: "sleeping" })}>
            <b>{now.sleeping.toLocaleString("en")}</b> sleeping
          </a>
        </li>
      ) : null}
      {lateMs > LATE_MS ? (
        <li title="The 99th percentile over the last minute">
          Slow starts are <b>{duration(lateMs)}</b> late
        </li>
      ) : null}
      <li>
        <a class={members.healthy < members.all ? "failed" : ""} href={to(["cluster"])}>
          <b>
            {members.healthy} of {members.all}
          </b>{" "}
          members up
        </a>
      </li>
      <li class="wide to-wall">
        <a class="button" href={to(["wall"])}>
          Show on a wall
        </a>
      </li>
    </ul>
  );
}

const toFailures = (
  <a class="soft" href={to(["failures"])}>
    Review failures
  </a>
);

/** When there are many failures, this groups them by error, since they usually have only a few causes. */
function FailuresByError({ errors }: { readonly errors: Readonly<DeadErrors["errors"]> }) {
  return (
    <Section title="Needs you" note="By type and error" more={toFailures}>
      <Errors errors={errors.slice(0, JOBS_MAX)} />
    </Section>
  );
}

function NeedsYou({ rows = [], gone, found }: StableList<FailingJob> & { readonly found: QueryResult<readonly FailingJob[]> }) {
  if (rows.length === 0) {
    if (found.body?.length === 0 && (live.value?.jobs === 0 || live.value?.no_node !== undefined)) return null;
    const none = "Nothing right now. A job appears here when its latest run fails or has an unknown outcome.";
    return (
      <Section title="Needs you">
        <QueryStatus asked={found} what="Failures" />
        {found.body === undefined ? null : <Empty>{found.body.length === 0 ? none : toFailures}</Empty>}
      </Section>
    );
  }
  return (
    <Section title="Needs you" note="Latest run failed, or its outcome is unknown" more={toFailures}>
      <DataTable class="stack" descending="When" names={["State", "Job", "What happened", "Last 24 runs", "When", "Next run"]} hasActions>
        {rows.map((job) => (
          <FailingRow key={job.job_id} job={job} isGone={gone.has(job.job_id)} />
        ))}
      </DataTable>
    </Section>
  );
}

function FailingRow({ job, isGone }: { readonly job: FailingJob; readonly isGone: boolean }) {
  const { job_id: id, recent = [], next_run: next, letter } = job;
  const { newest } = failedRuns(job);
  const what = withNames(failureSummary(job));
  const { failures, isWhole } = streakOf(job);
  const run = to(["executions", newest?.execution_id ?? ""]);
  const { redrive } = deadLetterActions(new Map());
  return (
    <tr class={isGone ? "gone" : ""}>
      <td class="fit">{isGone ? "Out of date" : <State state={newest?.status ?? lastRun(job).state} />}</td>
      <td class="name">
        <JobName {...job} />
      </td>
      <td class="cut" title={what}>
        <a class="bare" href={run}>
          {what}
          {job.end_time === null ? null : <LastLine id={job.execution_id} error={job.error} />}
        </a>
      </td>
      <td class="fit strips">{recent.length < (isOneOff(job) ? 2 : 1) ? null : <RunStrip runs={recent} />}</td>
      <td class="fit when">
        {failures < 2 ? "" : isWhole ? "since " : "at least since "}
        <Time at={failingSince(job)} />
      </td>
      <td class="fit soft later">{job.paused ? <State state="paused" /> : <Time at={next} relative none="none" />}</td>
      <td class="fit num">
        <span class="row-actions">
          {newest?.status === "unknown" || (letter?.steps ?? letter?.workflow ?? letter?.redrive_warning) !== undefined ? (
            <a class="button" href={letter?.execution_id ? to(["executions", letter.execution_id]) : to(["failures"], { q: id, job: id })}>
              Review
            </a>
          ) : (
            <ActionButton
              action={redrive}
              ids={[id]}
              spaces={job.namespace}
              look="small"
              label="Run again"
              over={isGone ? HANDLED : undefined}
            />
          )}
        </span>
      </td>
    </tr>
  );
}

const TYPES_MAX = 12;

/** Shown once an application has jobs of its own types. If there are many types, it keeps the busiest. */
function Types({ types }: { readonly types: readonly JobTypeSummary[] }) {
  if (types.every(({ job_type: type }) => BUILT_IN_TYPES.has(type))) return null;
  const load = (each: JobTypeSummary): number => each.due + each.queued + each.retrying + each.failed + (each.completed_last_hour ?? 0);
  const busiest = types.toSorted((a, b) => load(b) - load(a)).slice(0, TYPES_MAX);
  const all = (
    <a class="soft" href={to(["types"])}>
      All
    </a>
  );
  return (
    <Section title="Job types" note={types.length > TYPES_MAX ? `The busiest ${TYPES_MAX} of ${types.length}` : ""} more={all}>
      <TypeTable types={types.filter((each) => busiest.includes(each))} />
    </Section>
  );
}

const RUNNING_MAX = 8;

/** Lists the runs in progress. For users who can't view statistics, this section replaces the list of upcoming runs. */
function Running({ query }: { readonly query: QueryResult<Execution[]> }) {
  return (
    <Section
      title="Running"
      more={
        <a class="soft" href={to(["executions"], { status: "running" })}>
          All
        </a>
      }
    >
      <QueryStatus asked={query} what="Runs" />
      {query.body?.length === 0 ? <Empty>Nothing is running.</Empty> : null}
      <ul class="times">
        {query.body?.slice(0, RUNNING_MAX).map(({ execution_id: id, job_id: job, start_time: start }) => (
          <li key={id}>
            <a class="job" href={to(["executions", id ?? ""])}>
              {nameOf(job)}
            </a>
            <span class="soft">
              <Time at={start} relative />
            </span>
          </li>
        ))}
      </ul>
    </Section>
  );
}

const SOON = 3;
const PEAKS = 3;

/** Lists the next few minutes that have runs, and the busiest minutes in the chart's range. */
function Upcoming({ query }: { readonly query: QueryResult<Forecast> }) {
  const { body: forecast } = query;
  const minuteMs = Math.floor(nowMs.value / 60_000) * 60_000;
  const steps = peakMinutes(
    (forecast?.steps ?? []).filter(({ at }) => Date.parse(at) > nowMs.value),
    forecast,
  );
  const untilMs = Date.parse(steps[SOON - 1]?.at ?? steps.at(-1)?.at ?? new Date(minuteMs).toISOString()) + 60_000;
  // The API lists job names only for the busiest minutes of the requested range. To get the names of the jobs that are due soon, make a
  // second request for a short range.
  const soon = useQuery<Forecast>(
    steps.length === 0 ? undefined : `/forecast?to=${new Date(untilMs).toISOString()}`,
    FORECAST_POLL_MS,
    true,
  );
  const named = new Map([...(forecast?.busiest ?? []), ...(soon.body?.busiest ?? [])].map((each) => [each.at, each.jobs]));
  const near = steps.slice(0, SOON);
  const isNear = (at: string): boolean => near.some((step) => step.at === at);
  const peaks = (forecast?.busiest ?? []).filter(({ at }) => steps.some((step) => step.at === at) && !isNear(at)).slice(0, PEAKS);
  const rows = [...near, ...peaks].sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  return (
    <Section
      title="Upcoming"
      note="Next runs and busiest minutes"
      more={
        <a class="soft" href={to(["forecast"])}>
          Forecast
        </a>
      }
    >
      <QueryStatus asked={query} what="The forecast" />
      {forecast !== undefined && rows.length === 0 ? <Empty>Nothing is due in the period shown.</Empty> : null}
      {rows.length === 0 ? null : (
        <DataTable class="coming" ascending="Due" names={["Due", "From now", "Starts", "Including"]} numbers={["Starts"]}>
          {rows.map(({ at, count: due }) => (
            <tr key={at}>
              <td class="fit">
                <Time at={at} />
              </td>
              <td class="fit soft">
                <Time at={at} relative />
              </td>
              <td class="fit num">
                <b>{due.toLocaleString("en")}</b>
              </td>
              <td class="cut">
                <JobSample jobs={named.get(at) ?? []} of={due} />
              </td>
            </tr>
          ))}
        </DataTable>
      )}
    </Section>
  );
}

function Nodes() {
  const query = useQuery<WorkerNode[]>("/nodes");
  return (
    <Section
      title="Nodes"
      more={
        <a class="soft" href={to(["cluster"])}>
          All
        </a>
      }
    >
      <QueryStatus asked={query} what="Nodes" />
      <DataTable ascending="Node" names={["State", "Node", "Slots", "Busy"]} numbers={["Busy"]}>
        {byName(query.body ?? [], ({ node_id: id }) => id).map((node) => {
          const { node_id: id, slots, running } = node;
          return (
            <tr key={id}>
              <td class="fit">
                <NodeState node={node} />
              </td>
              <td class="name">
                <a class="bare" href={to(["nodes", id])} title={id}>
                  <b>{id}</b>
                </a>{" "}
                <span class="soft">{leaderStatus.value?.leaderId === id ? "leader" : ""}</span>
              </td>
              <td>
                <Slots busy={running} of={slots} />
              </td>
              <td class="fit num">
                {running} of {slots}
              </td>
            </tr>
          );
        })}
      </DataTable>
    </Section>
  );
}
