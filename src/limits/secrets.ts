// Limits for secrets and the cluster key.

export const secretLimits = {
  /** How often a node that lacks the cluster's key asks for it again. */
  clusterKeyLookMs: 500,
  /** How many cluster keys are kept, including the current key. */
  clusterKeysKept: 16,
  secretMinBytes: 8,
  secretMaxBytes: 8_192,
  /** Signing secrets per request. */
  signersMax: 4,
} as const;
