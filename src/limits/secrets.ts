// Limits for secrets and the cluster key.

export const secretLimits = {
  /** How often a node that lacks the cluster's key asks for it again. */
  clusterKeyLookMs: 500,
  /** How long a request that sets a secret waits for that key. */
  clusterKeyWaitMs: 3_000,
  /** How many cluster keys are kept, including the current key. */
  clusterKeysKept: 16,
  secretMinBytes: 8,
  secretMaxBytes: 8_192,
  /** The maximum number of secrets that one request can be signed with. */
  signersMax: 4,
} as const;
