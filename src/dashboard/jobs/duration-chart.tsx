// A job's timeline chart, with past run durations on the left and upcoming runs on the right.

import { useQuery } from "../app/use-query.ts";
import { isBad } from "./last-run.ts";
import { nowMs } from "../app/live-stats.ts";
import { runSteps, scaleOf, spanFor, medianDurationMs, type SpanName } from "../ui/time-scale.ts";
import type { Execution, Occurrences } from "../app/types.ts";
import { count, duration, outcomeText } from "../../descriptions/humanize.ts";
import { Bars, TimeChart, spanName } from "../ui/time-axis.tsx";
import { nodeNowMs } from "../app/node-time.ts";

const SPANS: readonly SpanName[] = ["1h", "24h", "7d", "6w"];
const RUNS = 500;
const UPCOMING_MAX = 100;
const NEAR = 4;

export function DurationChart({ id }: { readonly id: string }) {
  const path = `/jobs/${encodeURIComponent(id)}`;
  const near = useQuery<Occurrences>(`${path}/occurrences?limit=${NEAR}`, 0);
  // Wait for the next run times, since they determine the chart's scale.
  if (near.body === undefined && near.error === undefined) return <div class="ribbon later" aria-busy="true" />;
  return <Chart path={path} fitting={spanFor(aheadMs(near.body?.occurrences ?? []))} />;
}

/** Returns the time from now until the last scheduled run in `occurrences`. */
function aheadMs(occurrences: Occurrences["occurrences"]): number | undefined {
  const last = occurrences.findLast(({ status }) => status === "scheduled");
  return last === undefined ? undefined : Date.parse(last.at) - nodeNowMs();
}

function Chart({ path, fitting }: { readonly path: string; readonly fitting: SpanName }) {
  const chosen = spanName(fitting === "8h" ? "24h" : fitting);
  const scale = scaleOf(chosen, nowMs.value);
  const from = new Date(scale.fromMs).toISOString();
  const past = useQuery<Execution[]>(`${path}/executions?from=${from}&limit=${RUNS}`, 10_000, true);
  const soon = new Date(Math.floor(nowMs.value / scale.stepMs) * scale.stepMs).toISOString();
  const until = new Date(scale.toMs).toISOString();
  const next = useQuery<Occurrences>(`${path}/occurrences?from=${soon}&to=${until}&limit=${UPCOMING_MAX}`, 60_000, true);
  const runs = past.body ?? [];
  const coming = (next.body?.occurrences ?? []).filter(({ status }) => status === "scheduled").map(({ at }) => at);
  const usualMs = medianDurationMs(runs);
  const bad = runs.filter(isBad);
  const ahead = `${coming.length === UPCOMING_MAX ? "more than " : ""}${coming.length} upcoming`;
  const knownMs = runs.length < RUNS ? 0 : Date.parse(runs.at(-1)?.scheduled_at ?? "");
  const summary = `${knownMs > 0 ? "The latest " : ""}${count(runs.length, "run")}, of which ${bad.length} went wrong; ${ahead}`;
  const legend = (
    <>
      <span>
        <i class="k-past" />
        run duration
      </span>
      <span>
        <i class="k-next" />
        upcoming{usualMs === undefined ? "" : `, about ${duration(usualMs)} each`}
      </span>
      <span>
        <i class="k-bad" />
        below the line: went wrong
      </span>
    </>
  );
  return (
    <TimeChart label="Past and upcoming runs" scale={scale} names={SPANS} chosen={chosen} legend={legend}>
      <Bars
        steps={runSteps(scale, runs, coming, nowMs.value)}
        scale={scale}
        told={summary}
        knownMs={knownMs}
        {...(usualMs !== undefined && { top: (height: number) => duration(height ** 2) })}
        notes={bad.map((run) => ({ atMs: Date.parse(run.scheduled_at), text: outcomeText(run) }))}
      />
    </TimeChart>
  );
}
