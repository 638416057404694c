// How the values of runs are measured, and what becomes of a step that is too large (H47).

/** How much a value grows as a JSON string, which is how attempts and hooks get it. A run's totals include this. */
export function escapeBytes(value: string): number {
  return JSON.stringify(value).length - value.length - 2;
}

export const STEP_NOT_STORED =
  "A step did its work, but its value wasn't stored. A redrive repeats that work, and fails again unless the step returns less";
