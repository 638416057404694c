// Limits for attempts that outlive their worker.

export const adoptionLimits = {
  /** How often the leader looks for attempts without a worker, and how many it assigns at a time. */
  adoptionLookMs: 250,
  adoptionsAtOnceMax: 256,
  /**
   * When a worker takes over an attempt that is past its timeout, it gets this long to check whether the attempt's pod finished in time.
   */
  adoptionGraceMs: 10_000,
  /** If an attempt runs in a pod, the leader extends its deadline by this much, because a pod gets 30 seconds to exit by default. */
  podStopMs: 45_000,
  /** The delay between two writes that record why a pod is still waiting. A failed write is retried after the same delay. */
  podWriteMs: 500,
  podNameMaxChars: 253,
  /** When a worker asks the cluster which attempts have ended, one request can list this many fencing tokens. */
  endedTokensMax: 10_000,
} as const;
