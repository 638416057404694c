// Shows one of a job's runs in detail, above its history. That is the latest run, until the user starts a run or touches the one shown.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { cancelRun } from "../actions/actions.ts";
import { useRun } from "../runs/use-run.ts";
import { notice } from "../actions/run-action.ts";
import { isBad, isOpen, tookMs } from "./last-run.ts";
import { nowMs } from "../app/live-stats.ts";
import { useRunTimes } from "../runs/fetch-durations.ts";
import type { Execution } from "../app/types.ts";
import { sleepText, waitText } from "../format/wait-reason.ts";
import { duration, outcomeText } from "../../descriptions/humanize.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { Attempts, foldAttempts, wasRetried } from "../runs/attempts.tsx";
import { QueryStatus } from "../ui/page-layout.tsx";
import { LastLine } from "../runs/last-line.tsx";
import { LinkToRun, Outputs } from "../runs/output.tsx";
import { SlowBadge } from "../runs/slow-badge.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { FailingSince } from "./failing-since.tsx";
import { Rollback } from "./rollback.tsx";
import { Timeline, type HistoryProps } from "./timeline.tsx";
import { refresh } from "../app/api.ts";

type PageProps = { readonly children: ComponentChildren };

/** `children` go between the run and the history. */
export function LatestRuns({ children, ...props }: Omit<HistoryProps, "times" | "rollBack"> & PageProps): ComponentChildren {
  const { job, history, recent } = props;
  const runs = job.copies === undefined ? recent : [];
  const [pinned, pin] = useState<string>();
  const [target, rollBack] = useState<number>();
  const shared = { ...props, times: useRunTimes(job.job_id), rollBack };
  const started = notice.value?.started;
  const seen = useRef(started);
  useEffect(() => {
    if (started?.jobId === job.job_id && started !== seen.current && job.copies === undefined) pin(started.executionId);
  }, [started]);
  const latest = runs.find(({ status }) => status === "running") ?? runs.find((run) => run.attempt > 0 || isBad(run));
  const id = pinned ?? latest?.execution_id ?? undefined;
  const listed = runs.find((each) => each.execution_id === id);
  const query = useRun(id);
  const isDone = query.body !== undefined && !isOpen(query.body);
  // The rest of the page may not know yet that the run has ended.
  useEffect(() => (isDone && (listed === undefined || isOpen(listed)) ? void refresh() : undefined), [id, isDone]);
  const run = query.body ?? listed;
  const isOld = run !== undefined && latest !== undefined && latest.scheduled_at > run.scheduled_at;
  const newer = isOld && (
    <button type="button" class="link" onClick={() => pin(undefined)}>
      A newer run {isOpen(latest) ? "is in progress" : isBad(latest) ? "went wrong" : "has finished"}
    </button>
  );
  return (
    <>
      {history.body === undefined ? <QueryStatus asked={history} what="Runs" /> : null}
      {id === undefined ? null : (
        <div class="one-run panel" data-status={run?.status} onPointerDown={() => pin(id)} onFocusIn={() => pin(id)}>
          {run === undefined ? (
            <QueryStatus asked={query} what="This run" />
          ) : (
            <Detail {...shared} run={run} newer={newer}>
              <FailingSince {...shared} />
            </Detail>
          )}
        </div>
      )}
      {children}
      <Timeline {...shared} above={run} />
      {target === undefined ? null : <Rollback job={job} to={target} close={() => rollBack(undefined)} />}
    </>
  );
}

function titleOf(run: Execution, isOld: boolean): string {
  if (run.detail === "sleeping") return "Current run";
  if (isOpen(run)) return run.status === "running" ? "Running now" : `Waiting to ${run.error ? "retry" : "start"}`;
  return isOld ? "Earlier run" : "Last run";
}

type DetailProps = HistoryProps & PageProps & { readonly run: Execution; readonly newer: ComponentChildren };

function Detail({ run, job, times, newer, children }: DetailProps): ComponentChildren {
  const { execution_id: id, attempt, retries, waiting_for: wait, next_attempt_at: next } = run;
  const ms = tookMs(run, nowMs.value);
  const took =
    ms === undefined ? "" : `${isOpen(run) ? "for" : "after"} ${duration(ms)}${retries > 0 ? `, on attempt ${retries + 1}` : ""}`;
  const why = outcomeText(run);
  const state = run.detail ?? run.status;
  const inputs = Object.entries(run.inputs ?? {}).map((pair) => pair.join("="));
  return (
    <>
      <div class="run-line">
        <h2>{titleOf(run, Boolean(newer))}</h2>
        {state === "running" ? null : <State state={state} />}
        <span class="soft">
          {sleepText(run) ??
            (next === undefined ? (
              took
            ) : (
              <>
                attempt {(run.failed_attempts ?? 0) + 1} is due <Time at={next} relative />
              </>
            ))}
        </span>
        {run.event_time === undefined ? null : (
          <span class="soft">
            for the event <Time at={run.event_time} worded />
          </span>
        )}
        <SlowBadge run={run} times={times} />
        {inputs.length === 0 ? null : <code>with {inputs.join(", ")}</code>}
        <span class="acts">
          {newer}
          {isOpen(run) ? <ActionButton action={cancelRun(run, nowMs.value)} ids={[id ?? ""]} spaces={job.namespace} /> : null}
          <LinkToRun run={run} text="View run" />
        </span>
      </div>
      {why === "" || why === run.status ? null : (
        <p class={isOpen(run) ? "soft" : `run-error ${state}`}>
          {isOpen(run) && why === run.error ? "Previous attempt: " : ""}
          {why}
          {isOpen(run) ? null : <LastLine id={id} error={why} attempt={attempt} />}
        </p>
      )}
      {wait === undefined || next !== undefined ? null : <p>{waitText(wait)}.</p>}
      {children}
      {wasRetried(run) && foldAttempts(run).length > 1 ? <Attempts run={run} said={why} /> : null}
      <Outputs key={id} run={run} />
    </>
  );
}
