// The page for one execution: a timeline of its steps and attempts, its outcome, and its live output.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { SECOND_MS } from "../../base/duration.ts";
import { typeable } from "../../base/values.ts";
import { cancelRun, executionActions, jobActions, redriveChoices } from "../actions/actions.ts";
import { abortableAfter, useQuery } from "../app/use-query.ts";
import { notice } from "../actions/run-action.ts";
import { isBad, isOpen, tookMs } from "../jobs/last-run.ts";
import { nowMs } from "../app/live-stats.ts";
import { ActionButton, Commands } from "../actions/buttons.tsx";
import { Attempts } from "../runs/attempts.tsx";
import { RelatedSections, RunPayload, RunProgress, RunResult, relatedRows } from "../runs/related-runs.tsx";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { Head, Link, QueryStatus, Section } from "../ui/page-layout.tsx";
import { Menu } from "../ui/menu.tsx";
import { LastLine } from "../runs/last-line.tsx";
import { Outputs } from "../runs/output.tsx";
import { SlowBadge } from "../runs/slow-badge.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { navigate, currentRoute, to } from "../app/router.ts";
import { isForPast } from "../runs/describe.ts";
import { useRunTimes } from "../runs/fetch-durations.ts";
import type { DeadLetter, Execution as Run, Job } from "../app/types.ts";
import { runWith, setOptions } from "../actions/trigger-skip.ts";
import { sleepText, waitText } from "../format/wait-reason.ts";
import { count, duration, outcomeText } from "../format/humanize.ts";
import { Steps } from "../runs/steps.tsx";

/** A run with more steps than this is polled less often, because every response includes all of its steps. */
const FEW_STEPS = 100;
const GENERATED_ID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;
/** When a run ends, its buttons are disabled this long before others replace them, so a late click can't start a run. */
const SETTLE_MS = 1_500;

export function Execution() {
  const id = currentRoute.value.parts[1] ?? "";
  const [isOver, setOver] = useState(false);
  const [isLarge, setLarge] = useState(false);
  const result = useQuery<Run>(`/executions/${encodeURIComponent(id)}`, isOver ? 0 : isLarge ? 5_000 : 1_000, true);
  const { body: run } = result;
  const { body: job, again: reloadJob } = useQuery<Job>(run && `/jobs/${encodeURIComponent(run.job_id)}?actions=true`, 30_000);
  const isLive = run !== undefined && isOpen(run);
  if (run !== undefined && !isLive && !isOver) setOver(true);
  // A one-off job ends with its run.
  useEffect(() => (isOver && job !== undefined ? reloadJob() : undefined), [isOver]);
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
        actions={<Buttons run={run} job={job} again={result.again} />}
      >
        <Link path={["jobs", run.job_id]}>{GENERATED_ID.test(run.job_id) ? `This ${run.job_type} job` : run.job_id}</Link>{" "}
        {statusPhrase(run)}
        {took(run)}
      </Head>
      <SlowNotice run={run} />
      <Why run={run} />
      <Columns run={run} job={job} />
      <Commands
        id={id}
        actions={isLive ? [executionActions.cancel, ...(canWake(run) ? [executionActions.wake] : [])] : []}
        others={[
          typeable(["pawl", "execution", "get", id]),
          typeable(["pawl", "execution", "logs", ...(isLive ? ["--follow"] : []), id]),
          ...(isLive || !canTrigger(job)
            ? []
            : [typeable(["pawl", "job", "trigger", run.job_id, ...setOptions(Object.entries(run.inputs ?? {}))])]),
        ]}
      />
    </>
  );
}

type RunProps = { readonly run: Run; readonly job: Job | undefined };

function Columns({ run, job }: RunProps) {
  return (
    <div class="two run-page">
      <div>
        <RunProgress value={run.progress} />
        <Steps run={run} />
        <Section title="Output">
          <Outputs key={run.execution_id} run={run} />
        </Section>
        {run.attempt > 1 && run.attempts?.length ? (
          <Section title={count(run.attempt, "attempt")}>
            <Attempts run={run} said={run.error} />
          </Section>
        ) : null}
        <RelatedSections run={run} />
      </div>
      <div>
        {job?.payload === undefined || job.payload === null ? null : <RunPayload key={job.revision} run={run} payload={job.payload} />}
        <RunResult value={run.result} />
        <Facts run={run} />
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

function canWake({ next_attempt_at: next, waiting_for: wait }: Run): boolean {
  return next !== undefined && wait === undefined;
}

function canTrigger(job: Job | undefined): boolean {
  return job?.actions?.includes("trigger") ?? true;
}

function Buttons({ run, job, again }: RunProps & { readonly again: () => void }) {
  const isLive = isOpen(run);
  const [isSettled, settle] = useState(!isLive);
  useEffect(() => (isLive ? undefined : abortableAfter(SETTLE_MS, () => settle(true))), [isLive]);
  const letters = useQuery<DeadLetter[]>(isBad(run) ? `/dead-letters?limit=1&prefix=${encodeURIComponent(run.job_id)}` : undefined, 0);
  const shared = { spaces: job?.namespace, ids: [run.job_id], after: () => openStartedRun(run) };
  if (!isSettled) {
    const own = { ...shared, ids: [run.execution_id ?? ""], after: again, over: isLive ? undefined : "This run has finished" };
    return (
      <>
        {canWake(run) ? <ActionButton {...own} action={executionActions.wake} look="first" /> : null}
        <ActionButton {...own} action={cancelRun(run, nowMs.value)} />
      </>
    );
  }
  if (isBad(run) && letters.body === undefined && letters.error === undefined) return null;
  const action = (run.inputs && job && runWith(job, run.inputs)) ?? jobActions.trigger;
  // Disable rerunning until the job has loaded. Otherwise the new run would get the default inputs instead of this run's.
  const over = run.inputs !== undefined && job === undefined ? "Its job hasn't loaded" : undefined;
  // Only a dead letter can be redriven.
  const letter = letters.body?.find(({ execution_id: id }) => id === run.execution_id);
  const trigger = <ActionButton {...shared} action={action} label="Start a new run" over={over} look={letter ? "" : "first"} />;
  if (letter === undefined) return canTrigger(job) ? trigger : null;
  // With the status "unknown", the redrive names this run, so the server refuses it if the job has run again since.
  const redrives = redriveChoices(new Map([[run.job_id, { ...letter, status: "unknown" }]])).slice(letter.payload_changed ? -1 : 0);
  return (
    <>
      {redrives.map((each, at) => (
        <ActionButton key={each.label} {...shared} action={each} look={at === 0 ? "first" : ""} />
      ))}
      {canTrigger(job) ? <Menu label="More actions">{trigger}</Menu> : null}
    </>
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
      {run.detail === undefined ? null : <State state={run.detail} />}{" "}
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
      run.attempt > 1 ? "First started" : "Started",
      <>
        <Time at={first} seconds none={run.attempt > 0 ? "no longer known" : isOpen(run) ? "not yet" : "never"} />
        {lateMs === undefined || lateMs < SECOND_MS ? "" : `, ${duration(lateMs)} later`}
      </>,
    ],
    ...(run.end_time === null ? [] : [["Ended", <Time at={run.end_time} seconds />] as const]),
    ...(next === undefined ? [] : [[run.detail === "sleeping" ? "Sleeps until" : "Next attempt", <Time at={next} seconds />] as const]),
    ...relatedRows(run),
    ...Object.entries(run.inputs ?? {}).map(([name, value]) => [`Input ${name}`, <code key={name}>{value}</code>] as const),
    ["Node", run.node_id === null ? "none" : <a href={to(["nodes", run.node_id])}>{run.node_id}</a>],
    ...(run.pod ? [["Pod", `${run.pod.namespace}/${run.pod.name}`] as const] : []),
    ["Type", <a href={to(["executions"], { type: run.job_type })}>{run.job_type}</a>],
    ["Run ID", <code>{run.execution_id}</code>],
    ...(run.fencing_token ? [["Fencing token", <code>{run.fencing_token}</code>] as const] : []),
  ];
  return (
    <Section title="Details">
      <FactList rows={rows} />
    </Section>
  );
}
