// Lists bulk operations, newest first, with an estimate of the work left in each.

import type { State } from "../../jobs/state.ts";
import { isAtLetters, type OperationRow } from "../../jobs/operations/table.ts";
import type { OperationView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { worded } from "../../jobs/refusals.ts";
import { refusalFrom } from "../../migrations/old-refusals.ts";

export function operationViews(state: State, number: number | undefined): OperationView[] {
  const { operations, clockMs } = state;
  const shown = [...operations.rows.values()].filter((operation) => {
    const isRecent = operation.endedAtMs === 0 || clockMs - operation.endedAtMs < limits.operationShownMs;
    return isRecent && (number === undefined || operation.number === number);
  });
  return shown
    .sort((a, b) => b.number - a.number)
    .map((operation) => {
      const refusals = operation.refusals.map((each) => ({ jobId: each.jobId, ...worded(refusalFrom(each)) }));
      return { ...operation, refusals, left: remainingCount(state, operation) };
    });
}

function remainingCount(state: State, operation: OperationRow): number {
  const { endedAtMs, backfill, at, end } = operation;
  if (endedAtMs !== 0) return 0;
  if (backfill !== undefined) return backfill.count - Number(at);
  if (isAtLetters(operation)) return state.deadLetters;
  const { pool } = state.jobs;
  return Math.max(0, Math.min(end - Number(at), pool.end - Number(at), pool.count));
}
