// The page for one execution: a timeline of its steps and attempts, its outcome, and its live output.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { typeable } from "../../base/values.ts";
import { cancelRun, executionActions, jobActions, redriveChoices } from "../actions/actions.ts";
import { useQuery } from "../app/use-query.ts";
import { notice } from "../actions/run-action.ts";
import { isBad, isOpen, tookMs } from "../jobs/last-run.ts";
import { nowMs } from "../app/live-stats.ts";
import { ActionButton, Commands } from "../actions/buttons.tsx";
import { Attempts } from "../runs/attempts.tsx";
import { RelatedSections, relatedRows } from "../runs/related-runs.tsx";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { Head, Link, QueryStatus, Section } from "../ui/page-layout.tsx";
import { LastLine } from "../runs/last-line.tsx";
import { Outputs } from "../runs/output.tsx";
import { SlowBadge } from "../runs/slow-badge.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { navigate, currentRoute, to } from "../app/router.ts";
import { isForPast } from "../runs/describe.ts";
import { useRunTimes } from "../runs/fetch-durations.ts";
import type { Execution as Run, Job } from "../app/types.ts";
import { runWith, setOptions } from "../actions/trigger-skip.ts";
import { sleepText, waitText } from "../format/wait-reason.ts";
import { count, duration, outcomeText } from "../format/humanize.ts";
import { Steps } from "../runs/steps.tsx";

/** A run with more steps than this is polled less often, because every response includes all of its steps. */
const FEW_STEPS = 100;

export function Execution() {
  const id = currentRoute.value.parts[1] ?? "";
  const [isOver, setOver] = useState(false);
  const [isLarge, setLarge] = useState(false);
  const result = useQuery<Run>(`/executions/${encodeURIComponent(id)}`, isOver ? 0 : isLarge ? 5_000 : 1_000, true);
  const { body: run } = result;
  const isLive = run !== undefined && isOpen(run);
  if (run !== undefined && !isLive && !isOver) setOver(true);
  if (!isLarge && (run?.steps?.length ?? 0) > FEW_STEPS) setLarge(true);
  const trail = (
    <>
      <Link path={["executions"]}>Runs</Link>
      {run === undefined ? null : (
        <>
          {" "}
          /{" "}
          <a class="bare" href={to(["executions"], { job: run.job_id })}>
            {run.job_id}
          </a>
        </>
      )}
    </>
  );
  if (run === undefined)
    return (
      <>
        <Head title={id} trail={trail} />
        <QueryStatus asked={result} what={result.status === 404 ? "This run doesn't exist, or is no longer in the history" : "This run"} />
      </>
    );
  return (
    <>
      <Head
        title={`${run.job_id} ${isAsleep(run) ? "sleeping" : run.status}`}
        trail={trail}
        below={<Buttons run={run} again={result.again} />}
      >
        <Link path={["jobs", run.job_id]}>{run.job_id}</Link> {statusPhrase(run)}
        {took(run)}
      </Head>
      <SlowNotice run={run} />
      <Why run={run} />
      <div class="two">
        <div>
          <Steps key={id} run={run} />
          <Section title={count(Math.max(1, run.attempt), "attempt")}>
            <Attempts run={run} />
            <Outputs key={id} run={run} />
          </Section>
          <RelatedSections run={run} />
        </div>
        <Facts run={run} />
      </div>
      <Commands
        id={id}
        actions={isLive ? [executionActions.cancel, ...(isAsleep(run) ? [executionActions.wake] : [])] : []}
        others={[
          typeable(["pawl", "execution", "get", id]),
          typeable(["pawl", "execution", "logs", ...(isLive ? ["--follow"] : []), id]),
          ...(isLive ? [] : [typeable(["pawl", "job", "trigger", run.job_id, ...setOptions(Object.entries(run.inputs ?? {}))])]),
        ]}
      />
    </>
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

/** Buttons keep their positions when the run ends, so a click at that moment can't hit the wrong one. */
function Buttons({ run, again }: { readonly run: Run; readonly again: () => void }) {
  const [wasOpen] = useState(isOpen(run));
  const { body: job } = useQuery<Job>(`/jobs/${encodeURIComponent(run.job_id)}`, 0);
  const shared = { spaces: job?.namespace, ids: [run.job_id], after: () => openStartedRun(run) };
  const trigger = (run.inputs && job && runWith(job, run.inputs)) ?? jobActions.trigger;
  // Disable rerunning until the job has loaded. Otherwise the new run would get the default inputs instead of this run's.
  const unready = run.inputs !== undefined && job === undefined ? "Its job hasn't loaded" : undefined;
  // Send this execution's id with the redrive, so that the server refuses the request if the job has run again since.
  const redrives = redriveChoices(
    new Map([[run.job_id, { execution_id: run.execution_id, status: "unknown", steps: run.steps?.length ?? 0 }]]),
  );
  return (
    <div class="acts">
      {isOpen(run) ? <ActionButton {...shared} action={cancelRun(run, nowMs.value)} ids={[run.execution_id ?? ""]} after={again} /> : null}
      {wasOpen && !isOpen(run) ? (
        <button type="button" aria-disabled="true" title="This run has finished">
          Cancel run
        </button>
      ) : null}
      {isBad(run) && !wasOpen && run.put_aside === undefined
        ? redrives.map((action) => <ActionButton key={action.label} {...shared} action={action} />)
        : null}
      <ActionButton {...shared} action={trigger} label={isBad(run) ? "Run the job now" : "Run the job again"} over={unready} />
      <a class="button" href={to(["jobs", run.job_id])}>
        View job
      </a>
      {isAsleep(run) ? <ActionButton {...shared} action={executionActions.wake} ids={[run.execution_id ?? ""]} after={again} /> : null}
    </div>
  );
}

const statusPhrases: Readonly<Record<Run["status"], string>> = {
  completed: "completed",
  queued: "is waiting to start",
  running: "is running",
  missed: "was missed",
  skipped: "was skipped",
  cancelled: "was cancelled",
  unknown: "has an unknown outcome",
  failed: "failed",
  scheduled: "is scheduled",
  paused: "is paused",
};

/**
 * `detail` stays "sleeping" until the next attempt starts, even after the wake-up time has passed. So also check that the run isn't waiting
 * for something else.
 */
function isAsleep({ detail, waiting_for: wait }: Run): boolean {
  return detail === "sleeping" && wait === undefined;
}

function statusPhrase(run: Run): ComponentChildren {
  if (run.warning !== undefined) return <b class="warned">completed with a warning</b>;
  if (run.detail === "sleeping") return <b class="sleeping">{isAsleep(run) ? "is sleeping" : "is waiting to continue"}</b>;
  return <b class={run.status}>{statusPhrases[run.status]}</b>;
}

function took(run: Run): ComponentChildren {
  const { status, end_time: end, attempt } = run;
  if (isAsleep(run)) return <span> {sleepText(run)}.</span>;
  // Show the number of steps. A run with steps may have slept for days, so its last attempt's number and duration mean little.
  if (run.steps !== undefined) return <span> after {count(run.steps.length, "step")}.</span>;
  const ms = tookMs(run, nowMs.value);
  const isDue = end === null && !isForPast(run);
  if (ms === undefined) return isDue ? <span>, due {duration(Math.max(0, nowMs.value - Date.parse(run.scheduled_at)))} ago.</span> : ".";
  const text = `${duration(ms)}${end === null ? " so far" : ""}${attempt > 1 ? `, on attempt ${attempt}` : ""}`;
  return (
    <span>
      {status === "unknown" ? ". It was lost after" : end === null ? " for" : " after"} {text}.
    </span>
  );
}

function Why({ run }: { readonly run: Run }) {
  const { waiting_for: wait } = run;
  const why = wait === undefined ? outcomeText(run) : waitText(wait);
  if (run.status === "unknown")
    return (
      <div class="why odd">
        <p>
          <b>Check whether the work was done.</b> This run's outcome was lost. Pawl didn't retry it, because it must not run twice.
        </p>
        <p class="soft">
          If it wasn't, run it again. If it was, set it aside. You can do either on the{" "}
          <a href={to(["failures"], { q: run.job_id, job: run.job_id })}>Failures page</a>.
        </p>
      </div>
    );
  if (why === "" || why === run.status) return null;
  return (
    <p class={run.status === "failed" ? "why" : "why calm"}>
      <State state={run.detail ?? run.status} />{" "}
      {wait === undefined ? (
        <code>
          {why}
          {isOpen(run) ? null : <LastLine id={run.execution_id} error={why} attempt={run.attempt} />}
        </code>
      ) : (
        `${why}.`
      )}
    </p>
  );
}

function Facts({ run }: { readonly run: Run }) {
  const { next_attempt_at: next, attempts = [] } = run;
  const first = attempts.find(({ attempt }) => attempt === 1)?.start_time ?? (run.attempt > 1 ? undefined : run.start_time);
  const lateMs = first === null || first === undefined || isForPast(run) ? undefined : Date.parse(first) - Date.parse(run.scheduled_at);
  const rows: readonly FactRow[] = [
    [
      run.kind === "trigger" ? "Started manually" : run.kind === "backfill" ? "Backfill for" : run.kind === "redrive" ? "Was due" : "Due",
      <>
        <Time at={run.scheduled_at} seconds />
        {(run.range_count ?? 1) > 1 ? (
          <>
            {" "}
            to <Time at={run.range_to} seconds />, {run.range_count} times
          </>
        ) : null}
      </>,
    ],
    [
      "First started",
      <>
        <Time at={first} seconds none={run.attempt > 0 ? "no longer known" : "none"} />
        {lateMs === undefined ? "" : `, ${duration(lateMs)} later`}
      </>,
    ],
    ["Ended", <Time at={run.end_time} seconds none="not yet" />],
    ...(next === undefined ? [] : [[run.detail === "sleeping" ? "Sleeps until" : "Next attempt", <Time at={next} seconds />] as const]),
    ...relatedRows(run),
    ...Object.entries(run.inputs ?? {}).map(([name, value]) => [`Input ${name}`, <code key={name}>{value}</code>] as const),
    ["Node", run.node_id === null ? "none" : <a href={to(["nodes", run.node_id])}>{run.node_id}</a>],
    ...(run.pod ? [["Pod", `${run.pod.namespace}/${run.pod.name}`] as const] : []),
    ["Type", run.job_type],
    ["Run ID", <code>{run.execution_id}</code>],
    ["Fencing token", <code>{run.fencing_token ?? "none"}</code>],
  ];
  return (
    <Section title="What happened">
      <FactList rows={rows} />
    </Section>
  );
}
