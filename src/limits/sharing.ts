// Owns: the bounds that keep a waiting run from being passed over for ever. Part of `limits`.

export const sharingLimits = {
  /** How long a run is first in its line before it may claim what it lacks. */
  claimAfterMs: 10_000,
  /** How many later runs may then go first by right of priority or weight. */
  overtakesMax: 20,
  /** How often it looks for nodes that no older run needs. */
  claimLookMs: 500,
} as const;
