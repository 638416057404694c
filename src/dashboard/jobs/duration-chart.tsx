// A job's timeline chart, with past run durations on the left and upcoming runs on the right.

import { useAnswer } from "../app/use-query.ts";
import { isBad } from "./last-run.ts";
import { nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import { runSteps, scaleOf, spanFor, usual, type SpanName } from "../ui/time-scale.ts";
import type { Execution, Occurrences } from "../app/types.ts";
import { count, duration, whyOf } from "../format/humanize.ts";
import { Bars, Names, Plane, spanName, type Said } from "../ui/time-axis.tsx";

const SPANS: readonly SpanName[] = ["1h", "24h", "7d", "6w"];
const RUNS = 500;
const COMING = 100;
const NEAR = 4;
const SAID_CHARS = 40;

export function JobRibbon({ id }: { readonly id: string }) {
  const path = `/jobs/${encodeURIComponent(id)}`;
  const near = useAnswer<Occurrences>(`${path}/occurrences?limit=${NEAR}`, 0);
  // Wait for the next run times, since they determine the chart's scale.
  if (near.body === undefined && near.error === undefined) return <div class="ribbon later" aria-busy="true" />;
  return <Ribbon path={path} fitting={spanFor(aheadMs(near.body?.occurrences ?? []))} />;
}

/** Returns the time until the last of the next few runs. */
function aheadMs(occurrences: Occurrences["occurrences"]): number | undefined {
  const last = occurrences.findLast(({ status }) => status === "scheduled");
  return last === undefined ? undefined : Date.parse(last.at) - Date.now();
}

function Ribbon({ path, fitting }: { readonly path: string; readonly fitting: SpanName }) {
  const chosen = spanName(fitting === "8h" ? "24h" : fitting);
  const scale = scaleOf(chosen, nowMs.value);
  const from = new Date(scale.fromMs).toISOString();
  const past = useAnswer<Execution[]>(`${path}/executions?from=${from}&limit=${RUNS}`, 10_000, true);
  const soon = new Date(Math.floor(nowMs.value / scale.stepMs) * scale.stepMs).toISOString();
  const until = new Date(scale.toMs).toISOString();
  const next = useAnswer<Occurrences>(`${path}/occurrences?from=${soon}&to=${until}&limit=${COMING}`, 60_000, true);
  const runs = past.body ?? [];
  const coming = (next.body?.occurrences ?? []).filter(({ status }) => status === "scheduled").map(({ at }) => at);
  const usualMs = usual(runs);
  const bad = runs.filter(isBad);
  const ahead = `${coming.length === COMING ? "more than " : ""}${coming.length} upcoming`;
  const told = `${count(runs.length, "run")}, of which ${bad.length} went wrong; ${ahead}`;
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
    <Plane label="Past and upcoming runs" scale={scale} names={SPANS} chosen={chosen} legend={legend}>
      <Bars steps={runSteps(scale, runs, coming, nowMs.value)} scale={scale} told={told} />
      <Names scale={scale} said={saidOf(bad)} />
    </Plane>
  );
}

/** Labels each distinct failure reason once, at its most recent run. */
function saidOf(bad: readonly Execution[]): readonly Said[] {
  const newest = new Map<string, Execution>();
  for (const run of bad) {
    const text = whyOf(run).slice(0, SAID_CHARS);
    if (!newest.has(text)) newest.set(text, run);
  }
  return [...newest].map(([text, { scheduled_at: at, status, execution_id: id }]) => {
    return { atMs: Date.parse(at), state: status, text, address: to(["executions", id ?? ""]) };
  });
}
