// "Slower than usual" beside a run, also while it still runs.

import type { ComponentChildren } from "preact";
import { tookMs } from "../lastrun.ts";
import { nowMs } from "../live.ts";
import type { Execution } from "../types.ts";
import { isSlow, usualOf } from "../usual.ts";
import type { TimedRun } from "../usual.ts";
import { duration } from "../words.ts";
import { State } from "./state.tsx";

type SlowerProps = { readonly run: Execution; readonly times: readonly TimedRun[] | undefined };

export function Slower({ run, times }: SlowerProps): ComponentChildren {
  const usual = usualOf(times, run.execution_id);
  // A lost run ends when its node is given up, which says nothing about its speed.
  if (usual === undefined || run.status === "unknown" || !isSlow(tookMs(run, nowMs.value), usual)) return null;
  return (
    <span class="slower">
      <State state="warned" word={`Slower than usual (${duration(usual.ms)})`} />{" "}
    </span>
  );
}
