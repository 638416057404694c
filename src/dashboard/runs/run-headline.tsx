// The headline of a run's page: what the run is doing or how it ended, and what happens next.

import type { ComponentChildren } from "preact";
import { nowMs } from "../app/live-stats.ts";
import { zone } from "../app/preferences.ts";
import type { Execution, Job } from "../app/types.ts";
import { count, duration } from "../../descriptions/humanize.ts";
import { atMoment } from "../format/timestamps.ts";
import { awaitedEvent, sleepText } from "../format/wait-reason.ts";
import { tookMs } from "../jobs/last-run.ts";
import { isForPast } from "./describe.ts";

type RunProps = { readonly run: Execution; readonly job: Pick<Job, "retry"> | undefined };

const statusPhrases: Readonly<Record<Execution["status"], string>> = {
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

/** Continues a sentence that begins with the job's name. */
export function RunHeadline({ run, job }: RunProps): ComponentChildren {
  return (
    <>
      {statusPhrase(run)}
      {run.detail === "retrying" ? <span>. {retryText(run, job?.retry.max_attempts)}</span> : progressText(run)}
      {run.hook?.status === "failed" ? <span> Its {run.hook.name} hook failed.</span> : null}
    </>
  );
}

/**
 * `detail` stays "sleeping" until the next attempt starts, even after the wake-up time has passed. So also check that the run isn't waiting
 * for something else.
 */
function isAsleep({ detail, waiting_for: wait }: Execution): boolean {
  return detail === "sleeping" && wait === undefined;
}

function statusPhrase(run: Execution): ComponentChildren {
  if (run.warning !== undefined) return <b class="warned">completed with a warning</b>;
  if (isAsleep(run) && awaitedEvent(run)) return <b class="sleeping">is waiting</b>;
  if (run.detail === "sleeping") return <b class="sleeping">{isAsleep(run) ? "is sleeping" : "is waiting to continue"}</b>;
  if (run.detail === "retrying") return <b class="retrying">is retrying</b>;
  if (run.detail === "cancelling") return <b class="cancelled">is being cancelled</b>;
  return <b class={run.status}>{statusPhrases[run.status]}</b>;
}

/** An attempt that was lost, or that asked to be retried without counting, isn't among the failed ones. */
function retryText(run: Execution, attemptsMax: number | undefined): string {
  const { failed_attempts: failed = 0, failed_step: step, next_attempt_at: next } = run;
  const backoff = run.waits?.find(({ kind }) => kind === "retry");
  const nextMs = Date.parse(next ?? "");
  const attempt = attemptsMax !== undefined && attemptsMax > failed ? `${failed} of ${attemptsMax}` : failed;
  const past = failed === 0 ? "" : `Attempt ${attempt} failed${step ? ` in ${step.name}` : ""}. `;
  return (
    (backoff?.tries ? `${backoff.name} has failed ${count(backoff.tries, "time")}. ` : past) +
    (nextMs > nowMs.value ? `It retries ${atMoment(nextMs, nowMs.value, zone.value)}.` : "Its retry is due.")
  );
}

function progressText(run: Execution): ComponentChildren {
  const { status, end_time: end, retries } = run;
  if (isAsleep(run)) return <span> {sleepText(run)}.</span>;
  const current = run.current_step;
  if (current !== undefined)
    return (
      <span>
        . It has been in {current.name} for {duration(nowMs.value - Date.parse(current.started_at))}.
      </span>
    );
  if (run.failed_step !== undefined) {
    const { name, attempts } = run.failed_step;
    return (
      <>
        {" "}
        in {name}
        {attempts > 1 ? <span>, after {attempts} attempts.</span> : "."}
      </>
    );
  }
  // Show the number of steps. A run with steps may have slept for days, so its last attempt's duration means little.
  if (run.steps !== undefined) return <span> after {count(run.steps.length, "step")}.</span>;
  const ms = tookMs(run, nowMs.value);
  const isDue = end === null && !isForPast(run);
  if (ms === undefined) return isDue ? <span>, due {duration(Math.max(0, nowMs.value - Date.parse(run.scheduled_at)))} ago.</span> : ".";
  const text = `${duration(ms)}${end === null ? " so far" : ""}${retries > 0 ? `, on attempt ${retries + 1}` : ""}`;
  return (
    <span>
      {status === "unknown" ? ". It was lost after" : end === null ? " for" : " after"} {text}.
    </span>
  );
}
