// The parts of a run's page, which a one-off job's page shares: what went wrong, steps, output, attempts and facts.

import { SECOND_MS } from "../../base/duration.ts";
import { to } from "../app/router.ts";
import type { DeadLetter, Execution } from "../app/types.ts";
import { duration, outcomeText } from "../../descriptions/humanize.ts";
import { awaitedEvent, waitText } from "../format/wait-reason.ts";
import { isOpen } from "../jobs/last-run.ts";
import type { FactRow } from "../ui/description-list.tsx";
import { Section } from "../ui/page-layout.tsx";
import { Time } from "../ui/timestamp.tsx";
import { Attempts, wasRetried } from "./attempts.tsx";
import { isCancelledFailure, isForPast } from "./describe.ts";
import { LastLine } from "./last-line.tsx";
import { Outputs } from "./output.tsx";
import { RelatedSections, RunProgress, relatedRows } from "./related-runs.tsx";
import { Steps } from "./steps.tsx";
import { UnreadSignals } from "./unread-signals.tsx";

type RunProps = { readonly run: Execution };

/** What keeps the run from starting, and what went wrong. A retry that is held back has both. */
export function RunNotices({ run }: RunProps) {
  const { waiting_for: wait, status, detail } = run;
  const why = outcomeText(run);
  if (status === "unknown")
    return (
      <div class="why odd">
        <p>
          <b>Check whether the work was done.</b> This run's outcome was lost. Pawl didn't retry it, because it must not run twice.
        </p>
        <p class="soft">If it wasn't, run it again. If it was, set it aside.</p>
      </div>
    );
  return (
    <>
      {wait === undefined ? null : <p class="why calm">{waitText(wait)}.</p>}
      {why === "" || why === status ? null : (
        <p class={status === "failed" ? "why" : detail === "retrying" || detail === "warned" ? "why wary" : "why calm"}>
          {status === "running" ? "Previous attempt: " : null}
          <code>
            {why}
            {isOpen(run) ? null : <LastLine id={run.execution_id} error={why} attempt={run.attempt} />}
          </code>
        </p>
      )}
    </>
  );
}

/** A stored error looks like a new one, so without this an outage would seem to go on. */
export function FinalFailure({ run, letter }: RunProps & { readonly letter: DeadLetter | undefined }) {
  const { steps = [] } = run;
  const failed = steps.find(({ name, kind }) => kind === "failure" && name === letter?.final_failure);
  if (failed === undefined || letter?.execution_id !== run.execution_id) return null;
  const later = steps.slice(steps.indexOf(failed) + 1).find(({ kind, start_time: start }) => kind !== "sleep" && start >= failed.end_time);
  const sequel = later ? `${later.name} ran afterward` : "the run went on without it";
  return (
    <p class="why calm">
      {failed.name} failed <Time at={failed.end_time} worded />, and {sequel}. <b>Resuming won't run {failed.name} again,</b> and only
      repeats the error from then.
    </p>
  );
}

export function RunActivity({ run }: RunProps) {
  return (
    <>
      <RunProgress value={run.progress} />
      <Steps run={run} />
      <UnreadSignals run={run} />
      <Section title="Output">
        <Outputs key={run.execution_id} run={run} />
      </Section>
      {wasRetried(run) ? (
        <Section title="Attempts">
          <Attempts run={run} said={run.error} />
        </Section>
      ) : null}
      <RelatedSections run={run} />
    </>
  );
}

export function runFacts(run: Execution): readonly FactRow[] {
  const { next_attempt_at: next, attempts = [] } = run;
  const first = attempts.find(({ attempt }) => attempt === 1)?.start_time ?? (run.attempt > 1 ? undefined : run.start_time);
  const lateMs = first === null || first === undefined || isForPast(run) ? undefined : Date.parse(first) - Date.parse(run.scheduled_at);
  const started: FactRow = [
    run.attempt > 1 ? "First started" : "Started",
    <>
      <Time at={first} seconds none={isOpen(run) ? "not yet" : "never"} />
      {lateMs === undefined || lateMs < SECOND_MS ? "" : `, ${duration(lateMs)} later`}
    </>,
  ];
  return [
    [
      run.kind === "trigger" ? "Started manually" : run.kind === "backfill" ? "Backfill for" : run.kind === "redrive" ? "Was due" : "Due",
      <>
        <Time at={run.scheduled_at} seconds />
        {(run.range_count ?? 1) > 1 ? (
          <>
            {" "}
            to <Time at={run.range_to} seconds />, {run.range_count_estimated && "about "}
            {run.range_count} times
          </>
        ) : null}
      </>,
    ],
    ...(run.event_time === undefined ? [] : [["Event", <Time at={run.event_time} seconds />] as const]),
    ...(first || (run.attempt === 0 && !isCancelledFailure(run)) ? [started] : []),
    ...(run.end_time === null ? [] : [[isCancelledFailure(run) ? "Cancelled" : "Ended", <Time at={run.end_time} seconds />] as const]),
    ...(next === undefined || awaitedEvent(run)
      ? []
      : [[run.detail === "sleeping" ? "Sleeps until" : "Next attempt", <Time at={next} seconds />] as const]),
    ...relatedRows(run),
    ...Object.entries(run.inputs ?? {}).map(([name, value]) => [`Input ${name}`, <code key={name}>{value}</code>] as const),
    ["Node", run.node_id === null ? "none" : <a href={to(["nodes", run.node_id])}>{run.node_id}</a>],
    ...(run.pod ? [["Pod", `${run.pod.namespace}/${run.pod.name}`] as const] : []),
    ["Run ID", <code>{run.execution_id}</code>],
    ...(run.fencing_token ? [["Fencing token", <code>{run.fencing_token}</code>] as const] : []),
  ];
}
