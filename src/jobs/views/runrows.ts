// Packs recent runs into a flat array for the main thread. Sending them as objects was the main cost of serving a page.

import { executionId } from "../../base/token.ts";
import { endings, type HistoryRow } from "../history.ts";
import { liveStateNames } from "../tables/livetable.ts";
import type { ExecutionViewStatus, RunRows } from "../views.ts";
import { isWarned } from "../warnings.ts";

/** An execution in few words; of due times that became none the id is "". `tookMs`: of those that have started and ended. */
export type RecentRun = {
  readonly executionId: string;
  readonly scheduledAtMs: number;
  readonly status: ExecutionViewStatus;
  readonly tookMs?: number | undefined;
  readonly isWarned?: true;
};

/** Each run is stored as four numbers: its sequence, scheduled time, status and duration (-1 if it has none). */
export const RUN_NUMBERS = 4;

/** A pseudo-status for a run that completed with a warning. */
const WARNED = -1;

export function pushLive(out: number[], sequence: number, scheduledAtMs: number, state: number): void {
  out.push(sequence, scheduledAtMs, endings.length + state, -1);
}

export function pushEnded(out: number[], { sequence, scheduledAtMs, startAtMs, endAtMs, ending, note }: HistoryRow): void {
  const status = isWarned(ending, note !== "") ? WARNED : ending;
  out.push(sequence, scheduledAtMs, status, startAtMs === 0 ? -1 : Math.max(0, endAtMs - startAtMs));
}

export function runsOf({ idSpace, numbers }: RunRows): RecentRun[] {
  const runs: RecentRun[] = [];
  for (let at = 0; at < numbers.length; at += RUN_NUMBERS) {
    const sequence = numbers[at] as number;
    const status = numbers[at + 2] as number;
    const tookMs = numbers[at + 3] as number;
    runs.push({
      executionId: sequence === 0 ? "" : executionId(idSpace, sequence),
      scheduledAtMs: numbers[at + 1] as number,
      status: (endings[status] ?? liveStateNames[status - endings.length]) as ExecutionViewStatus,
      tookMs: tookMs < 0 ? undefined : tookMs,
      ...(status === WARNED && { status: "completed", isWarned: true }),
    });
  }
  return runs;
}
