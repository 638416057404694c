// Limits of the job library (src/library).

export const libraryLimits = {
  /** How long a call keeps retrying by default. */
  retryForMs: 15_000,
  socketsPerServerMax: 64,
  /** How many batches can be in flight at once. Those of a stream take half the room on a member, and more keep it busy while it syncs. */
  batchesInFlightMax: 4,
  streamedBatchesInFlightMax: 8,
  /** While a batch of so many jobs is in flight, the next is sent only once it is full. Fewer jobs may have met by chance. */
  holdingBatchJobs: 8,
  /** A batch with so many jobs leaves without waiting for the end of the turn. */
  earlyBatchJobs: 32,
  /** `enqueueMany` sends this many jobs before it checks for failures. */
  sliceJobs: 4_096,
  /** If the application updates the same job key faster than the cluster responds, the requests for that key are spaced this far apart. */
  hotKeyMs: 50,
  waitersPerPollMax: 1_000,
  /**
   * How many long polls for results can be open with fewer than `waitersPerPollMax` waiters each. Beyond that, the remaining waiters share
   * one short poll.
   */
  partialPollsMax: 3,
  longPollMs: 10_000,
  shortPollMs: 200,
  /** The delay before repeating a poll that has `waitersPerPollMax` waiters, so that more results can accumulate. */
  fullPollPauseMs: 50,
  pollRetryMs: 500,
  /** How often a bulk call asks whether it has finished: while it makes progress, and otherwise. */
  operationPollMs: 50,
  operationIdlePollMs: 500,
  /** The least time between two passes of an erasure that waits for a job. */
  erasurePauseMs: 100,
  workerConcurrency: 10,
  workerTickMs: 100,
  workerWaitMaxMs: 20_000,
  /**
   * A worker keeps a call with results open, for up to this long, if its last `keepOpenStreak` responses each brought at most
   * `keepOpenAttemptsMax` attempts within this time of the one before.
   */
  keepOpenMs: 500,
  keepOpenStreak: 8,
  keepOpenAttemptsMax: 3,
  /** How long a busy worker's call stands. A member that hangs is noticed only after that. */
  standMs: 1_000,
  /** A job type is light if enough of its attempts ended in the last window, and their mean duration and processor time were this low. */
  lightWindowMs: 1_000,
  lightCountMin: 5,
  lightMeanMs: 50,
  lightProcessorMs: 4,
  /** A type stops being light if no window has confirmed it for this long. */
  lightExpiryMs: 2_000,
  /** How many queues' names a connection remembers, to warn of similar ones. */
  queueNamesMax: 1_000,
  progressEveryMs: 200,
  /** How long a departing worker waits for the cluster to confirm that it has left. */
  farewellMs: 5_000,
  /** How long after a drain a signal is raised again, if nothing but the workers has heard it. */
  resignalMs: 5_000,
  unsentOutputMaxChars: 65_536,
  /**
   * Limits on the attempt reports in one request from a worker. They leave room for the rest of the request: the worker's description and
   * the fencing tokens of its running attempts.
   */
  reportsMaxBytes: 800_000,
  reportsMaxKeys: 5_000,
  outboxRowsMax: 500,
  outboxPollMs: 200,
  outboxRetryMs: 1_000,
  /** How long a row that must wait is left out, and how often the sender says so. */
  outboxDeferMs: 3_000,
  outboxWarnMs: 30_000,
  /** A sender renews its lock this often. The database frees it after `outboxLockMs` of silence, before another sender's query gives up. */
  outboxRenewMs: 5_000,
  outboxLockMs: 20_000,
  outboxQueryMs: 30_000,
  /** How long a sender that stops still waits for its database. */
  outboxStopMs: 2_000,
} as const;
