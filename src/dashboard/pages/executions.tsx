// The Runs page: executions of all jobs, unfinished ones first.

import type { ExecutionCounts } from "../../client/index.ts";
import { partsAt, SLOW_POLL_MS, useList, useParts } from "../app/use-list.ts";
import { isOpen, tookMs } from "../jobs/last-run.ts";
import { nowMs } from "../app/live-stats.ts";
import { SHARED, sharedFilters, valuesOf, type Facet } from "../ui/facets.ts";
import { FilterBar } from "../ui/filter-bar.tsx";
import { runsHeadline } from "../ui/list-headlines.ts";
import { ListHead, NoMatch } from "../ui/list-parts.tsx";
import { Empty, QueryStatus } from "../ui/page-layout.tsx";
import { RunTable, runId } from "../runs/run-table.tsx";
import { currentRoute, to } from "../app/router.ts";
import type { Query } from "../app/url.ts";
import { latestFirst } from "../ui/row-order.ts";
import { useTimedJobs } from "../runs/fetch-durations.ts";
import { SLOWER_BY_MS } from "../runs/usual-duration.ts";
import { HOUR_MS } from "../../base/duration.ts";
import { nodeNowMs } from "../app/node-time.ts";

const FACETS: readonly Facet[] = [
  {
    name: "status",
    label: "State",
    values: valuesOf("queued running retrying sleeping completed warned failed cancelled missed skipped unknown"),
  },
  ...SHARED,
  { name: "job", label: "Job ID" },
  { name: "node", label: "Node", source: "/nodes" },
  { name: "due", label: "Due", values: { hour: "in the last hour", day: "in the last day", week: "in the last week" } },
  { name: "from", label: "Due from", fromLink: "time" },
  { name: "to", label: "Due until", fromLink: "time" },
];
/** The history can be huge, so the headline soon settles for a lower bound. */
const COUNT_PARTS_MAX = 5;
const SINCE_MS = new Map(Object.entries({ hour: HOUR_MS, day: 24 * HOUR_MS, week: 168 * HOUR_MS }));

function apiQuery(query: URLSearchParams): Query {
  const { status, job, node, due = "", from, to: until } = Object.fromEntries(query);
  const sinceMs = SINCE_MS.get(due);
  const start = sinceMs === undefined ? from : new Date(nodeNowMs() - sinceMs).toISOString();
  return { ...sharedFilters(query), status, job_id: job, ran_on: node, from: start, to: until };
}

export function Executions() {
  const { query } = currentRoute.value;
  const { cursor, ...filters } = Object.fromEntries(query);
  const isOfOpen = ["queued", "running", "retrying", "sleeping"].includes(filters["status"] ?? "");
  const by = isOfOpen ? "Due" : query.get("by") === "took" ? "Took" : "Ended";
  const sort = by === "Took" ? (query.has("reverse") ? "duration" : "-duration") : undefined;
  const list = useList(query.toString(), (paging) => to(["executions"], { ...apiQuery(query), sort, ...paging }), runId, {
    firstCursor: cursor,
    lasts: (run) => !isOpen(run),
    ...(sort === undefined && { order: latestFirst }),
  });
  const load = partsAt<ExecutionCounts>((paging) => to(["counts", "executions"], { ...apiQuery(query), ...paging }));
  const counts = useParts(to(["counts"], filters), load, COUNT_PARTS_MAX, SLOW_POLL_MS);
  const totals = counts.body?.at(-1);
  const long = list.rows?.filter((run) => (tookMs(run, nowMs.value) ?? 0) > SLOWER_BY_MS) ?? [];
  const jobs = useTimedJobs([...new Set(long.map(({ job_id: id }) => id))].sort());
  const none = query.size === 0 ? <Empty>Nothing has run yet. Runs of all your jobs will appear here.</Empty> : <NoMatch what="runs" />;
  return (
    <div class="list" aria-busy={list.isStale && list.isLoading}>
      <ListHead title="Runs" says={totals && runsHeadline(totals, filters)} />
      <FilterBar facets={FACETS} isStale={list.isStale} />
      <QueryStatus asked={list} what="Runs" />
      {list.isEmpty ? none : null}
      {list.rows?.length ? <RunTable held={list} by={by} timesOf={(id) => jobs.get(id)?.recent} /> : null}
      {list.next === undefined ? null : (
        <p class="more">
          <a href={to(["executions"], { ...filters, cursor: list.next })}>{sort ? "More runs" : "Older runs"}</a>
        </p>
      )}
    </div>
  );
}
