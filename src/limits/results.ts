// Limits for waiting on results, and for the progress that handlers report.

export const resultLimits = {
  resultWaitMaxMs: 30_000,
  resultJobsPerRequestMax: 1_000,
  /** How many requests can be waiting for results on one node. Their connections don't count toward `connectionsMax`. */
  resultWaitsMax: 8_192,
  /** How many jobs those requests can be waiting for in total. */
  resultJobsMax: 65_536,
  /**
   * If a node fails this many readiness checks in a row, it tells the callers that are waiting for results to try another node. A normal
   * election finishes before that happens.
   */
  resultUnreadyChecksMax: 4,
  resultReadyCheckMs: 1_000,
  /** How many of a job's history records are searched, newest first, to find the run whose result a caller wants. */
  resultRecordsMax: 10_000,
  /**
   * The minimum interval at which an attempt sends progress updates, and at which a member forwards them. Only the newest value is sent.
   */
  progressShareMs: 100,
  /** The maximum size of a progress message between members. It is kept small so that it doesn't delay heartbeats on the same link. */
  progressShareMaxChars: 65_536,
  /** A member remembers the progress of up to this many attempts. Beyond that, it evicts the least recently updated attempt. */
  progressKeptMax: 10_000,
  /** A step is reported as the one in progress once it has run this long. */
  stepShownAfterMs: 1_000,
} as const;
