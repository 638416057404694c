// Limits for steering new runs away from sick nodes.

export const fitnessLimits = {
  /** A member asks its main thread at the first beat after this long. */
  probeEveryMs: 700,
  /** A node is a last choice once its main thread or its log is this late. */
  symptomMinMs: 1_000,
  /** How long it stays one. A blocked thread is reported with every beat, but a slow disk's delay rises and falls with each write. */
  symptomKeptMs: { blocked: 1_200, behind: 5_000 },
  /** Health mentions it from this delay on. */
  symptomNoteMs: 1_400,
  /** A worker is a last choice once its heartbeat is a second late. */
  workerOverdueMs: 2_000,
  /** How often a member that is behind may ask a worker to try another. */
  moveEveryMs: 10_000,
  /** How often the leader reconsiders, unless it hears something new. */
  reviewMs: 100,
  /** A node is suspect after this many failures in a row, of which this many runs then completed elsewhere. */
  suspectFailures: 5,
  suspectConfirmations: 3,
  /** Runs with one attempt avoid a node once it has failed this many different runs in a row. */
  doubtRuns: 10,
  /** The attempt before a run's last avoids a node that has failed this many different runs in a row. */
  oftenRuns: 3,
  /** A job type counts as busy for this long after a result. */
  busyTypeMs: 30_000,
  /** A last attempt avoids at most this many of the nodes that have failed its run. */
  failedNodesMax: 8,
  /** It stops waiting for another node once no run like it has started for this long, or for its timeout if that is longer. */
  otherNodeWaitMs: 3_600_000,
  /** A node's successes count as evidence only while it fails at most this share of its recent attempts. */
  witnessFailureShare: 0.25,
  recentAttempts: 32,
  trialEveryMs: 3_000,
  /** An avoided node gets a last attempt that fits nowhere else, this long after its latest run. A suspect's wait doubles each time. */
  lastResortEveryMs: 8_000,
  /** How long evidence lasts without a new result: that against a suspect node, and any other. */
  suspectKeptMs: 300_000,
  evidenceKeptMs: 60_000,
  /** How long the leader remembers that a node's latest result was a failure. */
  failingKeptMs: 86_400_000,
  /** How many job types and failed runs the leader keeps evidence about. Beyond that, it ignores new types and forgets the oldest runs. */
  failingTypesMax: 1_024,
  failedRunsMax: 16_384,
} as const;
