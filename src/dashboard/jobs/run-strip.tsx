// A small bar chart of a job's recent runs, oldest on the left. Height shows duration, and failures hang below the line.

import type { Execution, RecentRun } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";

const SLOTS = 24;
const LINE = 14;
const classes: Readonly<Record<string, string>> = {
  completed: "good",
  failed: "bad",
  unknown: "odd",
  missed: "odd",
  skipped: "skip",
  cancelled: "skip",
  running: "live",
  queued: "live",
};

function tookMs(run: Execution | RecentRun): number {
  if (!("start_time" in run)) return run.took_ms ?? 0;
  return run.start_time === null || run.end_time === null ? 0 : Date.parse(run.end_time) - Date.parse(run.start_time);
}

/** `runs` is newest first, as the API returns them. */
export function RunStrip({ runs }: { readonly runs: readonly (Execution | RecentRun)[] }) {
  const shown = runs.slice(0, SLOTS).reverse();
  const maxMs = Math.max(1, ...shown.map(tookMs));
  const sums = new Map<string, number>();
  for (const { status } of shown) sums.set(status, (sums.get(status) ?? 0) + 1);
  const summary = [...sums].map(([status, n]) => `${n} ${status}`).join(", ");
  return (
    <svg class="strip" viewBox="0 0 120 22" role="img" aria-label={`${count(shown.length, "recent run")}: ${summary || "none"}`}>
      {Array.from({ length: SLOTS - shown.length }, (_, i) => (
        <rect key={i} class="none" x={5 * i} y={13} width={4} height={1} />
      ))}
      {shown.map((run, i) => {
        const isBad = ["failed", "unknown", "missed"].includes(run.status);
        const height = isBad ? 7 : 2 + Math.round((10 * Math.sqrt(tookMs(run))) / Math.sqrt(maxMs));
        const x = 5 * (SLOTS - shown.length + i);
        return (
          <rect
            key={run.execution_id ?? run.scheduled_at}
            class={run.detail === "warned" ? "warn" : (classes[run.status] ?? "none")}
            x={x}
            y={isBad ? LINE + 1 : LINE - height}
            width={4}
            height={height}
          />
        );
      })}
    </svg>
  );
}
