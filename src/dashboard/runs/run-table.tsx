// A table of executions. Visible rows update in place, and new ones appear on request, so nothing moves under the pointer.

import type { StableList } from "../app/stable-list.ts";
import { isOpen, tookMs } from "../jobs/last-run.ts";
import { nowMs } from "../app/live-stats.ts";
import { isForPast, unstartedBefore } from "./describe.ts";
import type { Execution } from "../app/types.ts";
import type { TimedRun } from "./usual-duration.ts";
import { awaitedEvent, sleepText, waitText } from "../format/wait-reason.ts";
import { duration, outcomeText } from "../../descriptions/humanize.ts";
import { LastLine } from "./last-line.tsx";
import { SlowBadge } from "./slow-badge.tsx";
import { SortHeader } from "../ui/data-table.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { to } from "../app/router.ts";
import { JobName } from "../ui/list-parts.tsx";
import { withNames } from "../app/job-names.ts";

export const runId = ({ execution_id: id, job_id: job, scheduled_at: due }: Execution): string => id ?? `${job} ${due}`;

type RunTableProps = {
  readonly held: StableList<Execution>;
  /** The column that the rows are already sorted by. */
  readonly by: "Ended" | "Took" | "Due" | "State";
  readonly timesOf?: (jobId: string) => readonly TimedRun[] | undefined;
};

export function RunTable({ held: { rows = [], gone }, by, timesOf }: RunTableProps) {
  const shared = { rows, hasEnd: by === "Ended" || by === "Took" };
  return (
    <table class="stack runs">
      <thead>
        <tr>
          <th>Job</th>
          <th aria-sort={by === "State" ? "ascending" : undefined}>State</th>
          <th aria-sort={by === "Due" ? "descending" : undefined}>Due</th>
          {shared.hasEnd ? <th aria-sort={by === "Ended" ? "descending" : undefined}>Ended</th> : null}
          {shared.hasEnd ? (
            <SortHeader column="took" look="num" isLargestFirst>
              Took
            </SortHeader>
          ) : (
            <th class="num">Took</th>
          )}
          <th class="minor">Node</th>
          <th>Details</th>
        </tr>
      </thead>
      <tbody>
        {rows.map((run) => (
          <Row key={runId(run)} {...shared} run={run} times={timesOf?.(run.job_id)} isGone={gone.has(runId(run))} />
        ))}
      </tbody>
    </table>
  );
}

/** A shorter delay isn't worth mentioning. */
const LATE_MS = 1_000;
const KINDS = { trigger: "started manually", backfill: "backfill", redrive: "redriven after a failure" } as const;

export function explainRun(run: Execution, rows: readonly Execution[]): string {
  const { waiting_for: wait, kind } = run;
  if (wait !== undefined) return waitText(wait);
  const before = unstartedBefore(run, rows);
  if (before === undefined) return sleepText(run) || outcomeText(run) || (kind === undefined ? "" : KINDS[kind]);
  return `an earlier run was still waiting to start${before.waiting_for === undefined ? "" : `. ${waitText(before.waiting_for)}`}`;
}

type RowProps = {
  readonly run: Execution;
  readonly rows: readonly Execution[];
  readonly times: readonly TimedRun[] | undefined;
  readonly hasEnd: boolean;
  readonly isGone: boolean;
};

function Row({ run, rows, times, hasEnd, isGone }: RowProps) {
  const { execution_id: id, range_count: many = 1 } = run;
  const why = explainRun(run, rows);
  const took = tookMs(run, nowMs.value);
  const lateMs = isForPast(run) || run.attempt > 1 ? 0 : (run.lateness_ms ?? 0);
  const note = run.retries > 0 ? `attempt ${run.retries + 1}` : lateMs >= LATE_MS ? `${duration(lateMs)} late` : "";
  const due = <Time at={run.scheduled_at} seconds />;
  return (
    <tr class={isGone ? "gone" : ""}>
      <td class="name">
        <JobName {...run} />
      </td>
      <td class="fit">
        <State
          state={run.detail ?? run.status}
          {...(run.detail === "sleeping" && (run.waiting_for ?? awaitedEvent(run)) && { word: "Waiting" })}
        />
      </td>
      <td class="fit">
        {id === null ? due : <a href={to(["executions", id])}>{due}</a>}
        {many > 1 ? `, ${run.range_count_estimated ? "about " : ""}${many.toLocaleString("en")} times` : ""}
      </td>
      {hasEnd ? <td class="fit soft later">{isOpen(run) ? "not yet" : <Time at={run.end_time ?? run.scheduled_at} seconds />}</td> : null}
      <td class="fit num when">{took === undefined ? "" : duration(took)}</td>
      <td class="fit later minor">{run.node_id}</td>
      <td class="cut soft result" title={why}>
        <div>
          {isGone ? null : <SlowBadge run={run} times={times} />}
          {withNames(why)}
          {isOpen(run) ? null : <LastLine id={id} error={why} attempt={run.attempt} />}
          {note === "" ? null : <span class="mark">{note}</span>}
        </div>
      </td>
    </tr>
  );
}
