// A job's history: its runs and changes in one table. Older runs that ended alike share a row, and an error isn't repeated.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import { useFreeze, useStableList } from "../app/stable-list.ts";
import type { Execution, Job } from "../app/types.ts";
import type { QueryResult } from "../app/use-query.ts";
import { count, duration } from "../../descriptions/humanize.ts";
import { LastLine } from "../runs/last-line.tsx";
import { explainRun, runId } from "../runs/run-table.tsx";
import { SlowBadge } from "../runs/slow-badge.tsx";
import type { TimedRun } from "../runs/usual-duration.ts";
import { DataTable } from "../ui/data-table.tsx";
import { Section, QueryStatus } from "../ui/page-layout.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { Changes } from "./diff.tsx";
import { isOpen, tookMs } from "./last-run.ts";
import { Compare, RollbackButton } from "./rollback.tsx";
import { describeAuthor, timeOf, timelineEntries, type Revision, type Revisions, type RunRow } from "./timeline-entries.ts";

export type HistoryProps = {
  readonly job: Job;
  readonly history: QueryResult<Execution[]>;
  /** Like `history`, but always with the last run that started. */
  readonly recent: readonly Execution[];
  readonly revisions: QueryResult<Revisions>;
  readonly times: readonly TimedRun[] | undefined;
  readonly rollBack: (to: number) => void;
};

const LINES_UNFOLDED = 4;
const LINES_SHOWN = 8;

/** `above` is the run that the page shows in detail. */
export function Timeline({
  job,
  history,
  revisions: result,
  times,
  rollBack,
  above,
}: HistoryProps & { readonly above: Execution | undefined }): ComponentChildren {
  const [isExpanded, showAll] = useState(false);
  const { isStill, handlers } = useFreeze();
  const { rows: runs = [] } = useStableList(history.body, runId, { isStill, lasts: (run) => !isOpen(run) });
  const { revisions = [] } = result.body ?? {};
  const lines = timelineEntries(revisions, runs, LINES_UNFOLDED);
  const shown = isExpanded ? lines : lines.slice(0, LINES_SHOWN);
  // Runs are paged in the order in which they ended, so a long run can lie below the cut.
  const last = history.next === undefined ? undefined : runs.at(-1);
  const cut = last && lines.findLast((line) => "newest" in line && timeOf(line.newest) >= timeOf(last));
  const numbers = revisions.flatMap(({ revision }) => revision ?? []);
  // Find the last revision that changed a field. The job has been the same since then, so only earlier revisions get a rollback button.
  const changedIn = revisions.find(({ changes }) => changes.length > 0)?.revision ?? 0;
  const button = ({ revision, action, truncated }: Revision): ComponentChildren =>
    revision !== null &&
    revision < changedIn &&
    (truncated === true || !/^(?:paused|resumed)$/.test(action)) && <RollbackButton job={job} to={revision} open={rollBack} />;
  let said = above?.error;
  const rows = shown.map((line) => {
    if ("revision" in line)
      return <ChangeLine key={`${line.revision.revision} ${line.revision.at}`} of={line.revision} button={button(line.revision)} />;
    const text = explainRun(line.newest, runs);
    const why = text === said ? `same ${/^exit code \d+$/.test(text) ? "exit code" : "error"} as above` : text;
    if (text === line.newest.error || line.newest.status === "missed") said = line.newest.error;
    return <RunLine key={runId(line.newest)} row={line} why={text === line.newest.status ? "" : why} times={times} isCut={line === cut} />;
  });
  return (
    <Section
      title="History"
      more={
        runs.length > 0 && (
          <a class="soft" href={to(["executions"], { job: job.job_id })}>
            All runs
          </a>
        )
      }
    >
      <QueryStatus asked={result} what="Revisions" />
      <div {...handlers}>
        <DataTable class="stack story" names={["When", "What", "Details", "Node", "Took"]} numbers={["Took"]} descending="When">
          {rows}
        </DataTable>
      </div>
      {shown.length === lines.length ? null : (
        <p class="more">
          <button type="button" class="link" onClick={() => showAll(true)}>
            Show {lines.length - shown.length} earlier
          </button>
        </p>
      )}
      {numbers.length > 1 ? <Compare job={job} numbers={numbers} /> : null}
    </Section>
  );
}

/** `isCut` marks the last loaded row of a job that has more runs. */
type RunLineProps = Pick<HistoryProps, "times"> & { readonly row: RunRow; readonly why: string; readonly isCut: boolean };

function RunLine({ row: { newest: run, oldest, count: many }, why, times, isCut }: RunLineProps): ComponentChildren {
  const { status, execution_id: id, job_id: job } = run;
  const isOne = many === 1 && id !== null;
  const ms = isOne ? tookMs(run, nowMs.value) : undefined;
  return (
    <>
      <tr>
        <td class="fit">
          <a href={isOne ? to(["executions", id]) : to(["executions"], { job, status })}>
            <Time at={timeOf(run)} seconds />
          </a>
        </td>
        <td class="fit">
          <State
            state={run.detail ?? status}
            {...(many > 1 && { word: `${isCut ? "At least " : ""}${count(many, "run")} ${run.detail ?? status}` })}
          />
        </td>
        <td class="cut soft" title={why}>
          {isOne ? <SlowBadge run={run} times={times} /> : null}
          {oldest === run ? null : (
            <>
              since <Time at={timeOf(oldest)} />
              {why && ", "}
            </>
          )}
          {isOne && run.retries > 0 ? `${run.retries + 1} attempts${why && ", "}` : null}
          {why}
          {isOne && run.kind === "backfill" ? (
            <>
              {" "}
              for <Time at={run.scheduled_at} />
            </>
          ) : null}
          {isOne && !isOpen(run) ? <LastLine id={id} error={why} attempt={run.attempt} /> : null}
        </td>
        <td class="fit soft later">{isOne ? run.node_id : null}</td>
        <td class="fit num when">{ms === undefined ? null : duration(ms)}</td>
      </tr>
      {isCut ? (
        <tr>
          <td />
          <td colSpan={4}>
            <a class="soft" href={to(["executions"], { job })}>
              Earlier runs…
            </a>
          </td>
        </tr>
      ) : null}
    </>
  );
}

function ChangeLine({ of, button }: { readonly of: Revision; readonly button: ComponentChildren }): ComponentChildren {
  const { revision, at, action, truncated, same_as: sameAs } = of;
  const isBulk = revision === null && action !== "deleted";
  return (
    <tr class="change">
      <td class="fit soft">
        <Time at={at} seconds none="earlier" />
      </td>
      <td colSpan={4}>
        <b>{describeAuthor(of)}</b> {action} it{isBulk ? " in a bulk operation" : ""}{" "}
        {revision === null ? null : (
          <span class="soft">
            · revision {revision}
            {sameAs === undefined ? "" : `, same as ${sameAs}`}
          </span>
        )}
        <span class="row-actions">{button}</span>
        {truncated === true ? <p class="soft">Earlier revisions aren't kept.</p> : <Changes {...of} />}
      </td>
    </tr>
  );
}
