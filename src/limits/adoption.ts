// Limits for attempts that outlive their worker.

export const adoptionLimits = {
  /** How often the leader looks for attempts without a worker, and how many it assigns at a time. */
  adoptionLookMs: 250,
  adoptionsAtOnceMax: 256,
  /** A worker that takes over an overdue attempt gets this long to see whether the pod finished in time. */
  adoptionGraceMs: 10_000,
  /** The leader's deadline is this much later for a pod, which by default gets 30 seconds to exit. */
  podStopMs: 45_000,
  /** The pause between two writes about one pod's wait, and before a failed write is repeated. */
  podWriteMs: 500,
  podNameMaxChars: 253,
  /** How many fencing tokens one read checks. */
  endedTokensMax: 10_000,
} as const;
