// Limits that keep a waiting run from starving.

export const sharingLimits = {
  /** How long a run must be first in line before it can reserve the resource that it lacks. */
  claimAfterMs: 10_000,
  /** How many later runs with a higher priority or weight may still overtake a claim. */
  overtakesMax: 20,
  /** How often a claim looks for nodes that no older run needs. */
  claimLookMs: 500,
} as const;
