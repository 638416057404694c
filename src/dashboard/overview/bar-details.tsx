// Lists the runs in one bar of the activity chart, failures first. The URL's `at` parameter selects the bar.

import type { FetchOptions } from "../app/api.ts";
import { useStableList } from "../app/stable-list.ts";
import { useLoader } from "../app/use-query.ts";
import { iso, runsAround } from "../runs/finished-runs.ts";
import { clock } from "../format/timestamps.ts";
import { endedMs } from "./night-totals.ts";
import { currentRoute, to } from "../app/router.ts";
import type { Scale, Step } from "../ui/time-scale.ts";
import { zone } from "../app/preferences.ts";
import type { Execution } from "../app/types.ts";
import { Empty, Section, QueryStatus } from "../ui/page-layout.tsx";
import { RunTable, runId } from "../runs/run-table.tsx";
import { Time } from "../ui/timestamp.tsx";

const STATUSES = ["failed", "unknown", "missed", "running", "cancelled", "completed"];
const SHOWN_MAX = 20;
const READ_MAX = 300;
const POLL_MS = 30_000;

export function barUrl(atMs?: number): string {
  return to([], { ...Object.fromEntries(currentRoute.value.query), at: atMs === undefined ? undefined : iso(atMs) });
}

/** Returns the start time of each non-empty bar. */
export function barsOf(steps: readonly Step[], { fromMs, stepMs }: Scale): number[] {
  return steps.flatMap(({ up, bad, odd }, i) => (up + bad + odd === 0 ? [] : [fromMs + i * stepMs]));
}

/** Returns the selected bar's start time, or NaN if none is selected. */
export function openBarMs({ stepMs }: Scale): number {
  return Math.floor(Date.parse(currentRoute.value.query.get("at") ?? "") / stepMs) * stepMs;
}

async function fetchRuns(fromMs: number, toMs: number, options: FetchOptions) {
  const found = await Promise.all(STATUSES.map((status) => runsAround(status, { fromMs, toMs }, READ_MAX, options)));
  const isIn = (atMs: number): boolean => atMs >= fromMs && atMs < toMs;
  const isInBar = (run: Execution): boolean => isIn(Date.parse(run.start_time ?? "")) || (run.status !== "completed" && isIn(endedMs(run)));
  const runs = found.flatMap((each) => each.runs).filter(isInBar);
  return { body: { runs: runs.slice(0, SHOWN_MAX), isWhole: runs.length <= SHOWN_MAX && found.every(({ isWhole }) => isWhole) } };
}

export function BarDetails({ scale, steps }: { readonly scale: Scale; readonly steps: readonly Step[] }) {
  const fromMs = openBarMs(scale);
  const toMs = fromMs + scale.stepMs;
  const key = fromMs > 0 ? `bar ${fromMs} ${toMs}` : undefined;
  const query = useLoader(key, (options) => fetchRuns(fromMs, toMs, options), POLL_MS);
  const held = useStableList(query.body?.runs, runId, { key: String(key) });
  if (!(fromMs > 0)) return null;
  const bars = barsOf(steps, scale);
  const link = (words: string, atMs: number | undefined) => (atMs === undefined ? null : <a href={barUrl(atMs)}>{words}</a>);
  const more = (
    <p class="span">
      {link(
        "Earlier",
        bars.findLast((atMs) => atMs < fromMs),
      )}
      {link(
        "Later",
        bars.find((atMs) => atMs > fromMs),
      )}
      <a href={barUrl()}>Close</a>
    </p>
  );
  const note = (
    <>
      <Time at={iso(fromMs)} /> to {clock(toMs, zone.value)}
    </>
  );
  return (
    <Section title="Runs in this bar" id="behind" more={more}>
      <p class="soft">{note}</p>
      <QueryStatus asked={query} what="Runs" />
      {held.rows?.length === 0 ? <Empty>No runs found in this period.</Empty> : null}
      {held.rows?.length ? <RunTable held={held} by="State" /> : null}
      {query.body?.isWhole === false ? (
        <p class="more">
          There are more. <a href={to(["executions"], { from: iso(fromMs), to: iso(toMs) })}>View all runs due in this period</a>
        </p>
      ) : null}
    </Section>
  );
}
