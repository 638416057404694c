// How the values of jobs with `large_values` are measured, and how messages name their limits (H47). The job library imports this file too.

import { valueLimits } from "../limits/values.ts";

/** It is true for every job, since whoever refuses a value may not know the job. */
export function bothLimits(usualBytes: number, largeBytes: number = valueLimits.largeValueMaxBytes): string {
  return `${usualBytes}, or ${largeBytes} with large_values`;
}

/** How much a value grows as a JSON string, which is how attempts and hooks get it. A run's totals include this. */
export function escapeBytes(value: string): number {
  return JSON.stringify(value).length - value.length - 2;
}

/** Whether a run failed because a step's value couldn't be stored. A resume would do that step's work again, and fail in the same way. */
export function isStepTooLarge(error: string): boolean {
  return /step ".*" (?:returned \d+ bytes, but the limit is|takes the run's values beyond) \d/.test(error);
}

export const STEP_TOO_LARGE =
  "A step did its work, but its value wasn't stored. A redrive repeats that work, and fails again unless the step returns less. " +
  "A job that has large_values from the start has more room";
