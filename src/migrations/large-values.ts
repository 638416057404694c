// The limits for steps and signals before state version 8, which depended on a job's `large_values` (H47). Replaying an old log stores
// these texts, and the dead letters of that time still have them.

import { STEP_NOT_STORED } from "../definition/large-values.ts";
import { STEP_SIZES, type SizeLimit, type StepSizes } from "../definition/steps.ts";
import { stepLimits } from "../limits/steps.ts";
import { valueLimits } from "../limits/values.ts";
import { textMeans } from "./old-errors.ts";

/**
 * Which limits a run has. From state version 8 there is "one" set, which earlier versions give only to "large" runs. Those "before" state
 * version 6 are the usual ones.
 */
export type RunValueSizes = "before" | "usual" | "large" | "one";

export function areLarge(sizes: RunValueSizes): boolean {
  return sizes === "one" || sizes === "large";
}

export const whichLimit: Readonly<Record<RunValueSizes, string>> = {
  before: "",
  usual: ", the limit without large_values",
  large: ", the limit with large_values",
  one: "",
};

/** It is true for every job, since whoever refuses a value may not know the job. */
function bothLimits(usualBytes: number): string {
  return `${usualBytes}, or ${valueLimits.largeValueMaxBytes} with large_values`;
}

export function stepSizesOf(sizes: RunValueSizes): StepSizes {
  if (sizes === "one") return STEP_SIZES;
  const { stepValueMaxBytes, stepsMaxBytes } = stepLimits;
  const [valueBytes, totalBytes] =
    sizes === "large" ? [valueLimits.largeValueMaxBytes, valueLimits.largeValuesMaxBytes] : [stepValueMaxBytes, stepsMaxBytes];
  return {
    value: { maxBytes: valueBytes, text: sizes === "before" ? String(valueBytes) : bothLimits(stepValueMaxBytes) },
    total: { maxBytes: totalBytes, text: `${totalBytes} bytes${whichLimit[sizes]}` },
  };
}

export const USUAL_SIGNAL_SIZE: SizeLimit = { maxBytes: stepLimits.signalMaxBytes, text: bothLimits(stepLimits.signalMaxBytes) };

/** Follows `bothLimits`, where the job is known to have the setting. */
const HAS_LARGE_VALUES = ", which this job has";

/** Whether a step that was too large would have fitted if its job had `large_values`. */
export function needsLargeValues(error: string): boolean {
  if (
    !textMeans("step_too_large", error) ||
    error.includes(HAS_LARGE_VALUES) ||
    error.includes(`beyond ${valueLimits.largeValuesMaxBytes}`)
  )
    return false;
  return Number(/" returned (\d+) bytes, but/.exec(error)?.[1] ?? 0) <= valueLimits.largeValueMaxBytes;
}

/** Completes a problem of `stepSizeProblem` for a job whose setting is known. */
export function withSizeRemedy(problem: string, hasLargeValues: boolean): string {
  if (hasLargeValues) return problem.replace(/, or \d+ with large_values(?=;)/, `$&${HAS_LARGE_VALUES}`);
  return needsLargeValues(problem) ? `${problem}, or run \`pawl dead-letter redrive JOB --resume --large-values\`` : problem;
}

export const STEP_NEEDS_ROOM = `${STEP_NOT_STORED}, or the job gets large_values`;
export const CHILD_NEEDS_ROOM = `${STEP_NOT_STORED}. The step is a child's, so first redrive that child with large_values`;
/** Before state version 7, a failed job can't get the setting. */
export const STEP_TOO_LARGE = `${STEP_NOT_STORED}. A job that has large_values from the start has more room`;
