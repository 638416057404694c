// How the values of runs are measured (H47). The rest is for state version 7, where the limits depend on `large_values`, and for the dead
// letters that it has left. The job library imports this file too.

import { valueLimits } from "../limits/values.ts";

/** It is true for every job, since whoever refuses a value may not know the job. */
export function bothLimits(usualBytes: number): string {
  return `${usualBytes}, or ${valueLimits.largeValueMaxBytes} with large_values`;
}

/** Follows `bothLimits`, where the job is known to have the setting. */
export const HAS_LARGE_VALUES = ", which this job has";

/** How much a value grows as a JSON string, which is how attempts and hooks get it. A run's totals include this. */
export function escapeBytes(value: string): number {
  return JSON.stringify(value).length - value.length - 2;
}

/** Whether a run failed because a step's value couldn't be stored. A resume would do that step's work again, and fail in the same way. */
export function isStepTooLarge(error: string): boolean {
  return /step ".*" (?:returned \d+ bytes, but the limit is|takes the run's values beyond) \d/.test(error);
}

/** Whether such a step would have fitted if its job had `large_values`. */
export function needsLargeValues(error: string): boolean {
  if (!isStepTooLarge(error) || error.includes(HAS_LARGE_VALUES) || error.includes(`beyond ${valueLimits.largeValuesMaxBytes}`))
    return false;
  return Number(/" returned (\d+) bytes, but/.exec(error)?.[1] ?? 0) <= valueLimits.largeValueMaxBytes;
}

/** Completes a problem of `stepSizeProblem` for a job whose setting is known. */
export function withSizeRemedy(problem: string, hasLargeValues: boolean): string {
  if (hasLargeValues) return problem.replace(/, or \d+ with large_values(?=;)/, `$&${HAS_LARGE_VALUES}`);
  return needsLargeValues(problem) ? `${problem}, or run \`pawl dead-letter redrive JOB --resume --large-values\`` : problem;
}

export const STEP_NOT_STORED =
  "A step did its work, but its value wasn't stored. A redrive repeats that work, and fails again unless the step returns less";
export const STEP_NEEDS_ROOM = `${STEP_NOT_STORED}, or the job gets large_values`;
export const CHILD_NEEDS_ROOM = `${STEP_NOT_STORED}. The step is a child's, so first redrive that child with large_values`;
/** Before state version 7, a failed job can't get the setting. */
export const STEP_TOO_LARGE = `${STEP_NOT_STORED}. A job that has large_values from the start has more room`;
