// The "Slower than usual" badge, for both finished runs and runs in progress.

import type { ComponentChildren } from "preact";
import { tookMs } from "../jobs/last-run.ts";
import { nowMs } from "../app/live-stats.ts";
import type { Execution } from "../app/types.ts";
import { isSlow, typicalDuration, type TimedRun } from "./usual-duration.ts";
import { duration } from "../../descriptions/humanize.ts";
import { State } from "../ui/status-badge.tsx";

type SlowBadgeProps = { readonly run: Execution; readonly times: readonly TimedRun[] | undefined };

export function SlowBadge({ run, times }: SlowBadgeProps): ComponentChildren {
  const usual = typicalDuration(times, run.execution_id);
  // Never mark a lost run as slow: its end time only shows when its node was declared dead.
  if (usual === undefined || run.status === "unknown" || !isSlow(tookMs(run, nowMs.value), usual)) return null;
  return (
    <span class="slower">
      <State state="warned" word={`Slower than usual (${duration(usual.ms)})`} />{" "}
    </span>
  );
}
