// Extra details about a run: its last line of output, and which earlier run caused a skip.

import { isOpen } from "../jobs/last-run.ts";
import type { Execution } from "../app/types.ts";

export type OutputPiece = { readonly attempt: number; readonly stream: string; readonly text: string };

const LINE_MAX_CHARS = 200;
/** ANSI escape sequences, control characters and bidirectional marks. */
const UNPRINTABLE = /\p{Cc}\[[\d;?]*[A-Za-z]|[\p{Cc}\p{Bidi_Control}]/gu;

/** Returns an attempt's last output line, preferring stderr. `attempt` defaults to the latest attempt that has output. */
export function lastLineOf(pieces: readonly OutputPiece[], attempt = Math.max(...pieces.map((piece) => piece.attempt))): string {
  const [error, other] = ["stderr", "stdout"].map((stream) => {
    const text = pieces.flatMap((piece) => (piece.attempt === attempt && piece.stream === stream ? piece.text : [])).join("");
    return text
      .split(/[\r\n]/)
      .map(printable)
      .findLast((line) => line !== "");
  });
  const line = error ?? other ?? "";
  return line.length > LINE_MAX_CHARS ? `${line.slice(0, LINE_MAX_CHARS)}…` : line;
}

function printable(line: string): string {
  return line.replaceAll("\t", " ").replace(UNPRINTABLE, "").trim();
}

/** Whether the run is a backfill or a redrive. These deliberately start after their due time, so they don't count as late. */
export function isForPast({ kind }: Pick<Execution, "kind">): boolean {
  return kind === "backfill" || kind === "redrive";
}

/** A failed workflow is cancelled through a redrive that never starts. */
export function isCancelledFailure({ kind, status, attempt }: Execution): boolean {
  return kind === "redrive" && status === "cancelled" && attempt === 0;
}

/** If a run was skipped because an earlier run was still waiting to start, returns that earlier run. */
export function unstartedBefore(skipped: Execution, runs: readonly Execution[]): Execution | undefined {
  if (skipped.reason !== "overlap") return undefined;
  const dueMs = Date.parse(skipped.scheduled_at);
  const unfinished = runs.filter((run) => {
    const isEarlier = run.job_id === skipped.job_id && run.execution_id !== null && Date.parse(run.scheduled_at) < dueMs;
    return isEarlier && (isOpen(run) || Date.parse(run.end_time ?? "") > dueMs);
  });
  const hadStarted = ({ attempt, start_time: start }: Execution): boolean =>
    start === null ? attempt > 0 : attempt > 1 || Date.parse(start) <= dueMs;
  return unfinished.some(hadStarted) ? undefined : unfinished[0];
}
