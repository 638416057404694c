// Time scales for the timeline charts. A scale is divided into equal steps, and the runs in each step are drawn as one bar.

import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../base/duration.ts";
import type { Activity, Execution, Forecast } from "../app/types.ts";

/** The fraction of the chart that shows the past. */
const PAST = 0.65;

export const spans = {
  "1h": { label: "1 h", ms: HOUR_MS, stepMs: MINUTE_MS, tickMs: 10 * MINUTE_MS },
  "8h": { label: "8 h", ms: 8 * HOUR_MS, stepMs: 5 * MINUTE_MS, tickMs: HOUR_MS },
  "24h": { label: "24 h", ms: DAY_MS, stepMs: 15 * MINUTE_MS, tickMs: 3 * HOUR_MS },
  "7d": { label: "7 days", ms: 7 * DAY_MS, stepMs: 2 * HOUR_MS, tickMs: DAY_MS },
  "6w": { label: "6 weeks", ms: 42 * DAY_MS, stepMs: 12 * HOUR_MS, tickMs: 7 * DAY_MS },
} as const;
export type SpanName = keyof typeof spans;

export type Scale = {
  readonly fromMs: number;
  readonly toMs: number;
  readonly stepMs: number;
  readonly tickMs: number;
  readonly steps: number;
};

export function scaleOf(name: SpanName, nowMs: number): Scale {
  const { ms, stepMs, tickMs } = spans[name];
  const fromMs = Math.floor((nowMs - PAST * ms) / stepMs) * stepMs;
  return { fromMs, toMs: fromMs + ms, stepMs, tickMs, steps: ms / stepMs };
}

/**
 * The bar heights for one time step. `up` (past runs) and `coming` (upcoming runs) are drawn above the axis. `bad` (failed runs) and `odd`
 * (unknown or missed runs) are drawn below it.
 */
export type Step = { readonly up: number; readonly bad: number; readonly odd: number; readonly coming: number };

function emptySteps({ steps }: Scale): { up: number; bad: number; odd: number; coming: number }[] {
  return Array.from({ length: steps }, () => ({ up: 0, bad: 0, odd: 0, coming: 0 }));
}

const indexOf = ({ fromMs, stepMs }: Scale, at: string): number => Math.floor((Date.parse(at) - fromMs) / stepMs);

export function stepsOf(scale: Scale, activity: Activity | undefined, forecast: Forecast | undefined): readonly Step[] {
  const steps = emptySteps(scale);
  for (const each of activity?.steps ?? []) {
    const step = steps[indexOf(scale, each.at)];
    if (step === undefined) continue;
    step.up += each.started;
    step.bad += each.failed;
    step.odd += each.unknown + each.missed;
  }
  for (const each of forecast?.steps ?? []) {
    const step = steps[indexOf(scale, each.at)];
    if (step !== undefined) step.coming += each.count;
  }
  return steps;
}

export function runDurationMs({ start_time: start, end_time: end }: Pick<Execution, "start_time" | "end_time">, nowMs: number): number {
  return start === null ? 0 : Math.max(1, (end === null ? nowMs : Date.parse(end)) - Date.parse(start));
}

/** Builds bars from one job's run durations. Upcoming runs get the typical duration. */
export function runSteps(scale: Scale, runs: readonly Execution[], coming: readonly string[], nowMs: number): readonly Step[] {
  const steps = emptySteps(scale);
  for (const run of runs) {
    const step = steps[indexOf(scale, run.scheduled_at)];
    if (step === undefined) continue;
    if (run.status === "failed") step.bad++;
    else if (run.status === "unknown" || run.status === "missed") step.odd++;
    else step.up = Math.max(step.up, Math.sqrt(runDurationMs(run, nowMs)));
  }
  const usualMs = Math.sqrt(medianDurationMs(runs) ?? 0) || Math.max(1, ...steps.map(({ up }) => up)) / 2;
  for (const at of coming) {
    const step = steps[indexOf(scale, at)];
    if (step !== undefined && step.up === 0) step.coming = usualMs;
  }
  return steps;
}

export function medianDurationMs(runs: readonly Pick<Execution, "status" | "start_time" | "end_time">[]): number | undefined {
  const took = runs.filter(({ status }) => status === "completed").map((run) => runDurationMs(run, 0));
  return took.sort((a, b) => a - b)[Math.floor(took.length / 2)];
}

/** Returns the shortest span that extends at least `aheadMs` into the future. */
export function spanFor(aheadMs: number | undefined): SpanName {
  const names = Object.keys(spans) as SpanName[];
  return names.find((name) => aheadMs !== undefined && (1 - PAST) * spans[name].ms >= aheadMs) ?? "6w";
}

/** Returns the times of the scale's tick marks. `offsetMs` is the UTC offset, so that ticks fall on round local times. */
export function ticksOf({ fromMs, toMs, tickMs }: Scale, offsetMs = 0): readonly number[] {
  const ticks: number[] = [];
  for (let atMs = Math.ceil((fromMs + offsetMs) / tickMs) * tickMs - offsetMs; atMs < toMs; atMs += tickMs) ticks.push(atMs);
  return ticks;
}
