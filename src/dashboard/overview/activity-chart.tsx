// The overview's activity chart. Past runs are on the left, upcoming runs are on the right, and runs in progress span the middle.

import { useQuery, type QueryResult } from "../app/use-query.ts";
import { nowMs } from "../app/live-stats.ts";
import { navigate, to } from "../app/router.ts";
import { scaleOf, stepsOf, medianDurationMs, type Scale, type SpanName, type Step } from "../ui/time-scale.ts";
import type { Activity, Execution, Forecast } from "../app/types.ts";
import { count, duration } from "../../descriptions/humanize.ts";
import { barUrl, barsOf, openBarMs } from "./bar-details.tsx";
import { Bars, TimeChart, percent, positionOn, spanName, type BarNote } from "../ui/time-axis.tsx";
import { Time } from "../ui/timestamp.tsx";
import { nameOf } from "../app/job-names.ts";

const SPANS: readonly SpanName[] = ["1h", "8h", "24h", "7d"];
export const FORECAST_POLL_MS = 15_000;

type ChartData = {
  readonly scale: Scale;
  readonly chosen: SpanName;
  readonly steps: readonly Step[];
  readonly forecast: QueryResult<Forecast>;
  /** There is no data before this time. Undefined until the node has responded. */
  readonly since: string | undefined;
};

export function useActivityChart(defaultSpan: SpanName): ChartData {
  const chosen = spanName(defaultSpan);
  const scale = scaleOf(chosen, nowMs.value);
  const from = new Date(scale.fromMs).toISOString();
  const { body: activity } = useQuery<Activity>(`/activity?from=${from}&step_minutes=${scale.stepMs / 60_000}`, 5_000, true);
  const forecast = useQuery<Forecast>(`/forecast?to=${new Date(scale.toMs).toISOString()}`, FORECAST_POLL_MS, true);
  // Take the start time from the response, not from the chart's scale. When the user picks a longer span, the scale changes at once, but
  // the data covers the old span until the next response arrives.
  const since = activity && (activity.from > activity.counted_since ? activity.from : activity.counted_since);
  return { scale, chosen, steps: stepsOf(scale, activity, forecast.body), forecast, since };
}

/** If `opens` is true, clicking a bar lists its runs. */
type ChartProps = ChartData & { readonly running: readonly Execution[]; readonly notes?: readonly BarNote[]; readonly opens?: boolean };

export function ActivityChart({ scale, chosen, steps, running, notes = [], since, opens = false }: ChartProps) {
  const knownMs = since === undefined ? nowMs.value : Date.parse(since);
  const bars = opens ? barsOf(steps, scale) : [];
  const legend = (
    <>
      <span>
        <i class="k-past" />
        starts per {duration(scale.stepMs).replace(/^1 min$/, "minute")}
      </span>
      <span>
        <i class="k-next" />
        upcoming
      </span>
      {running.length === 0 ? null : (
        <span class="wide">
          <i class="k-run" />
          running
        </span>
      )}
      <span>
        <i class="k-bad" />
        failed
      </span>
      {steps.some(({ odd }) => odd > 0) ? (
        <span>
          <i class="k-odd" />
          unknown or missed
        </span>
      ) : null}
      {since === undefined || knownMs <= scale.fromMs ? null : (
        <span>
          <i class="k-blank" />
          not counted before <Time at={since} />
        </span>
      )}
      {bars.length === 0 ? null : (
        <a class="on-focus" href={barUrl(bars.at(-1))}>
          List the runs in the latest bar
        </a>
      )}
    </>
  );
  return (
    <TimeChart label="Past, current and upcoming runs" scale={scale} names={SPANS} chosen={chosen} legend={legend}>
      <Bars
        steps={steps}
        scale={scale}
        told={summarize(steps)}
        knownMs={knownMs}
        top={(starts) => count(starts, "start")}
        notes={notes}
        openMs={openBarMs(scale)}
        onOpen={opens ? (atMs) => navigate(barUrl(atMs)) : undefined}
      />
      {running.length === 0 ? null : <Lanes running={running} scale={scale} />}
    </TimeChart>
  );
}

function summarize(steps: readonly Step[]): string {
  const sum = (of: (step: Step) => number): number => steps.reduce((total, step) => total + of(step), 0);
  const started = count(
    sum((step) => step.up),
    "run",
  );
  const wrong = `${sum((step) => step.bad)} failed, ${sum((step) => step.odd)} unknown or missed`;
  return `${started} started, ${wrong}; ${sum((step) => step.coming).toLocaleString("en")} upcoming`;
}

const LANES = 4;
const COMPLETED = { status: "completed", limit: 10 };
const USUAL_POLL_MS = 60_000;

function Lanes({ running, scale }: { readonly running: readonly Execution[]; readonly scale: Scale }) {
  const longest = running.toSorted((a, b) => startMs(a) - startMs(b)).slice(0, LANES);
  return (
    <ul class="lanes">
      {longest.map((run) => (
        <Lane key={run.execution_id} run={run} scale={scale} />
      ))}
      {running.length > LANES ? (
        <li>
          <p class="soft">
            and <a href={to(["executions"], { status: "running" })}>more</a>
          </p>
        </li>
      ) : null}
    </ul>
  );
}

function Lane({ run, scale }: { readonly run: Execution; readonly scale: Scale }) {
  const usualMs = medianDurationMs(useQuery<Execution[]>(to(["jobs", run.job_id, "executions"], COMPLETED), USUAL_POLL_MS).body ?? []);
  const now = positionOn(scale, nowMs.value);
  const from = positionOn(scale, startMs(run));
  const end = usualMs === undefined ? now : positionOn(scale, startMs(run) + usualMs);
  return (
    <li>
      <i class="was" style={{ left: percent(from), width: percent(Math.max(0.002, now - from)) }} />
      {end > now ? <i class="will" style={{ left: percent(now), width: percent(end - now) }} /> : null}
      <p>
        <a class="job" href={to(["executions", run.execution_id ?? ""])}>
          {nameOf(run)}
        </a>{" "}
        <span class="soft">
          {duration(Math.max(0, nowMs.value - startMs(run)))}
          {usualMs === undefined ? null : <span class="wide"> of about {duration(usualMs)}</span>}
        </span>
      </p>
    </li>
  );
}

function startMs({ start_time: start, scheduled_at: due }: Execution): number {
  return Date.parse(start ?? due);
}
