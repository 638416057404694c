// How the values of runs are measured, and what becomes of a step that is too large (H47).

/** How much a value grows as a JSON string, which is how attempts and hooks get it. A run's totals include this. */
export function escapeBytes(value: string): number {
  return JSON.stringify(value).length - value.length - 2;
}

/** Whether a run failed because a step's value couldn't be stored. A resume would do that step's work again, and fail in the same way. */
export function isStepTooLarge(error: string): boolean {
  return /step ".*" (?:returned \d+ bytes, but the limit is|takes the run's values beyond) \d/.test(error);
}

export const STEP_NOT_STORED =
  "A step did its work, but its value wasn't stored. A redrive repeats that work, and fails again unless the step returns less";
