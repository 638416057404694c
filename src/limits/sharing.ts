// Limits that keep a waiting run from starving.

export const sharingLimits = {
  /** How long a run must be first in line before it can reserve the resource that it lacks. */
  claimAfterMs: 10_000,
  /** How many later runs with a higher priority or weight may overtake a run that has a reservation (a claim). */
  overtakesMax: 20,
  /** How often a waiting run tries to claim suitable nodes that no older run has claimed. */
  claimLookMs: 500,
} as const;
