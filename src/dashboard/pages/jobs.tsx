// The Jobs page: the job list with search, URL-backed filters and bulk actions.

import { useComputed } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import type { JobCounts } from "../../client/index.ts";
import { partsAt, SLOW_POLL_MS, useList, useParts } from "../app/use-list.ts";
import { lastRun } from "../jobs/last-run.ts";
import { badgesOf } from "../jobs/badges.ts";
import { namedFilters, type Filters } from "../actions/bulk-operations.ts";
import { BulkBar, type SelectionState } from "../actions/bulk-bar.tsx";
import { searchIn, SHARED, valuesOf, type Facet } from "../ui/facets.ts";
import { FilterBar } from "../ui/filter-bar.tsx";
import { hasFilters, jobsHeadline } from "../ui/list-headlines.ts";
import { JobName, ListHead, NoMatch, ShowMore } from "../ui/list-parts.tsx";
import { Empty, QueryStatus } from "../ui/page-layout.tsx";
import { LastLine } from "../runs/last-line.tsx";
import { Operations } from "../actions/bulk-progress.tsx";
import { State } from "../ui/status-badge.tsx";
import { RunStrip } from "../jobs/run-strip.tsx";
import { Time } from "../ui/timestamp.tsx";
import { currentRoute, to } from "../app/router.ts";
import type { ListedJob } from "../app/types.ts";
import { awaitedText, waitText } from "../format/wait-reason.ts";
import { scheduleSummary } from "../../descriptions/humanize.ts";
import { SelectAllHeader, SortHeader } from "../ui/data-table.tsx";
import { nameOf, withNames } from "../app/job-names.ts";
import { nextStartOf } from "../../protocol/next-start.ts";
import { isOneOff } from "../actions/offered-actions.ts";
import { live } from "../app/live-stats.ts";
import { useJobTypes } from "../jobs/type-table.tsx";
import { FoundChildren } from "../jobs/family.tsx";
import { failureCount } from "../overview/failing-jobs.ts";
import { nodeNowMs } from "../app/node-time.ts";
import { useFreeze } from "../app/stable-list.ts";

const STATES = {
  ...valuesOf("scheduled waiting paused queued running retrying sleeping"),
  due: "waiting to start",
  later: "due later",
  completed: "finished: completed",
  failed: "finished: failed",
  cancelled: "finished: cancelled",
  missed: "finished: missed",
  unknown: "finished: unknown",
};
const FACETS: readonly Facet[] = [
  { name: "last", label: "Last run", values: valuesOf("completed failed unknown missed skipped cancelled") },
  { name: "status", label: "State", values: STATES },
  ...SHARED,
  { name: "owner", label: "Owner", source: "suggestions" },
  { name: "queue", label: "Queue", source: "/queues" },
  {
    name: "due",
    label: "Next run",
    values: { overdue: "now or earlier", hour: "within an hour", day: "within a day", week: "within a week" },
  },
];
const SORTS = new Map(Object.entries({ job: "name", next: "next_run" }));
const RUNS = 24;
/** After this many requests, the headline settles for a lower bound. */
const COUNT_PARTS_MAX = 25;
const idOf = ({ job_id: id }: ListedJob): string => id;

function filtersIn(query: URLSearchParams): Filters {
  const { namespace = "", status = "", last = "", type = "", queue = "", due = "", owner = "" } = Object.fromEntries(query);
  return { ...searchIn(query), namespace, status, last, type, queue, due, owner };
}

function useJobCounts(filters: Filters | undefined) {
  const load = partsAt<JobCounts>((paging) => to(["counts", "jobs"], { ...(filters && namedFilters(filters, nodeNowMs())), ...paging }));
  return useParts(filters && JSON.stringify(filters), load, COUNT_PARTS_MAX, SLOW_POLL_MS).body?.at(-1);
}

export function Jobs() {
  const { query } = currentRoute.value;
  const filters = filtersIn(query);
  const key = JSON.stringify(filters);
  const by = SORTS.get(query.get("by") ?? "");
  const sort = by && query.has("reverse") ? `-${by}` : by;
  const list = useList(
    `${key} ${sort}`,
    (paging) => to(["jobs"], { ...namedFilters(filters, nodeNowMs()), sort, recent: RUNS, actions: "true", ...paging }),
    idOf,
    { pollMs: SLOW_POLL_MS },
  );
  const { rows = [], isStale, gone } = list;
  const counts = useJobCounts(filters);
  const [picked, pick] = useState<ReadonlySet<string>>(new Set());
  useEffect(() => pick(new Set()), [key, isStale]);
  // A job whose row has gone must not stay selected.
  const isOrphaned = rows.filter((job) => picked.has(idOf(job))).length < picked.size;
  useEffect(() => void (isOrphaned && pick(new Set())), [isOrphaned]);
  // The exact matches of a search are known long before the count reaches them.
  const shown = filters.search === "" || isStale ? 0 : rows.length - gone.size;
  const isBehind = counts !== undefined && !counts.complete && counts.total < shown;
  const counted = counts && (isBehind ? { ...counts, total: shown } : counts);
  const mayHaveFailed = counted?.complete && counted.finished > 0 && hasFilters(filters) && filters.status === "";
  const failed = useJobCounts(mayHaveFailed ? { ...filters, status: "failed" } : undefined);
  const totals = counted && { ...counted, finishedFailed: failed?.complete ? failed.finished : undefined };
  const failures = useComputed(() => failureCount(live.value)).value;
  const types = useJobTypes({ namespace: filters.namespace, job_type: filters.type, queue: filters.queue }, SLOW_POLL_MS);
  const { isStill, handlers } = useFreeze();
  const create = (
    <a class="button first" href={to(["new"])} title="Shortcut: n">
      New job
    </a>
  );
  return (
    <div class="list joblist" aria-busy={isStale && list.isLoading} {...handlers}>
      <ListHead title="Jobs" says={totals && jobsHeadline(totals, filters, failures, types.body)} actions={create} />
      <FilterBar facets={FACETS} isStale={isStale} />
      <Operations isStill={isStill} />
      <QueryStatus asked={list} what="Jobs" />
      {list.isEmpty ? <None isFiltered={hasFilters(filters)} /> : null}
      {rows.length === 0 ? null : <Table jobs={rows} gone={gone} picked={picked} pick={pick} />}
      {filters.search !== "" && rows[0] !== undefined && isOneOff(rows[0]) ? <FoundChildren job={rows[0]} /> : null}
      <ShowMore list={list} />
      {picked.size === 0 || isStale ? null : (
        <BulkBar picked={picked} jobs={rows} isMore={list.next !== undefined || list.isLoading} filters={filters} pick={pick} />
      )}
    </div>
  );
}

function None({ isFiltered }: { readonly isFiltered: boolean }) {
  if (isFiltered) return <NoMatch what="jobs" />;
  return (
    <Empty>
      No jobs yet. <a href={to(["new"])}>Create one</a>, or import a crontab: <code>pawl job import crontab.txt</code>
    </Empty>
  );
}

type TableProps = SelectionState & { readonly jobs: readonly ListedJob[]; readonly gone: ReadonlySet<string> };

function Table({ jobs, gone, picked, pick }: TableProps) {
  const hasSpaces = jobs.some(({ namespace }) => namespace !== "default");
  const isAll = jobs.every(({ job_id: id }) => picked.has(id));
  return (
    <table class="stack jobs">
      <thead>
        <tr>
          <SelectAllHeader isAll={isAll} toggle={() => pick(new Set(isAll ? [] : jobs.map(idOf)))} />
          <SortHeader column="job">Job</SortHeader>
          {hasSpaces ? <th>Namespace</th> : null}
          <th>Last run</th>
          <th class="strips">Last {RUNS} runs</th>
          <th>Schedule</th>
          <SortHeader column="next" look="num">
            Next run
          </SortHeader>
        </tr>
      </thead>
      <tbody>
        {jobs.map((job) => (
          <Row key={job.job_id} job={job} hasSpaces={hasSpaces} isGone={gone.has(job.job_id)} picked={picked} pick={pick} />
        ))}
      </tbody>
    </table>
  );
}

function nextRunFallback({ status, schedule, running }: ListedJob): string {
  if (status === "waiting") return "after other jobs";
  if (schedule?.at_boot === true) return "at boot";
  return schedule?.after_end === true && running > 0 ? "after this run" : "none";
}

type RowProps = SelectionState & { readonly job: ListedJob; readonly hasSpaces: boolean; readonly isGone: boolean };

function Row({ job, hasSpaces, isGone, picked, pick }: RowProps) {
  const { job_id: id, description, error, start_time: start, recent = [] } = job;
  // An idle job in a chain always waits for its upstream jobs, which is no news.
  const wait = job.state === "idle" ? undefined : job.waiting_for;
  const trouble = job.copies !== undefined && job.copies.completed < job.copies.total ? job.copies.text : (error ?? job.warning);
  const awaited = wait === undefined && job.detail === "sleeping" ? awaitedText(recent[0]) : undefined;
  const summary = wait === undefined ? (awaited ?? (trouble && withNames(trouble))) : waitText(wait);
  const toggle = (): void =>
    pick((was) => {
      const ids = new Set(was);
      if (!ids.delete(id)) ids.add(id);
      return ids;
    });
  return (
    <tr class={isGone ? "gone" : ""}>
      <td class="fit pick">
        <input type="checkbox" aria-label={`Select ${nameOf(job)}`} checked={picked.has(id)} onChange={toggle} />
      </td>
      <td class="title">
        <JobName {...job} />
        {badgesOf(job).map(({ word, detail }) => (
          <span key={word} class="mark" title={detail}>
            {word}
          </span>
        ))}
        {/* A search may have matched the description. */}
        {description && currentRoute.value.query.has("q") ? <small class="soft">{description}</small> : null}
      </td>
      {hasSpaces ? <td class="fit soft space">{job.namespace}</td> : null}
      <td class="cut result" title={summary}>
        <div>
          <State {...lastRun(job)} {...(awaited && { word: "Waiting" })} />{" "}
          {start === null || wait !== undefined || job.state === "paused" ? null : <Time at={start} />} {summary}
          {job.end_time === null ? null : <LastLine id={job.execution_id} error={summary === error ? error : undefined} />}
        </div>
      </td>
      <td class="fit strips">{recent.length < (isOneOff(job) ? 2 : 1) ? null : <RunStrip runs={recent} />}</td>
      <td class="fit cron" title={scheduleSummary(job)}>
        {scheduleSummary(job)}
      </td>
      <td class="fit num next">
        {job.status === "paused" && nextStartOf(job) === null ? (
          <span class="soft">when resumed</span>
        ) : (
          <>
            {awaited && nextStartOf(job) ? <span class="soft">by </span> : <span class="narrow soft">next </span>}
            <Time at={nextStartOf(job)} none={awaited ? "after its wait" : nextRunFallback(job)} />
          </>
        )}
      </td>
    </tr>
  );
}
