// Limits for bulk operations and backfills.

export const operationLimits = {
  /**
   * How many operations can run at once. Never change this limit, `operationsKeptMax` or `operationShownMs`, because all replicas must use
   * the same values.
   */
  operationsMax: 16,
  /** From state version 5, this many more are only for callers who have none running, so that one caller can't block the rest. */
  operationsSpare: 48,
  /** How many jobs one `pawl job backfill` handles at once. This leaves half of `operationsMax` for other callers. */
  backfillJobsAtOnce: 8,
  /** How long a backfill waits to start when too many other operations are running. */
  backfillWaitMaxMs: 3_600_000,
  backfillJobsMax: 100_000,
  /** After resuming a job, we wait at most this long for its next run time to move past the pause. */
  takeoverWaitMaxMs: 10_000,
  /** How long to wait for a backfill's last runs to finish, in order to see which scheduled runs they displaced. */
  takeoverBackfillWaitMaxMs: 600_000,
  operationsKeptMax: 256,
  operationShownMs: 86_400_000,
  operationRefusalsMax: 10,
  /** How far down a chain a bulk deletion looks for the dependents that it must delete first. */
  deletedChainDepthMax: 1_000,
  /** How many of a job's newest runs a trigger searches for stored steps. Never change it, because the reply is stored. */
  repeatCheckRunsMax: 16,
  /** How many items of a group, or dead letters, are cancelled or set aside at once. */
  groupCancelsAtOnce: 64,
  asidesAtOnce: 32,
  operationLabelsMax: 8,
  operationRateMax: 10_000_000,

  /** How many definitions an operation remembers its verdict on. Half of them must cover the relatives of one job. */
  verdictsKeptMax: 131_072,

  /**
   * How many plain jobs one step handles, so that it is applied within a few milliseconds. A job with a large definition, runs,
   * copies or dependents counts as several. `countedPerStepMax` is for dry runs.
   */
  pausedPerStepMax: 4_096,
  resumedPerStepMax: 1_024,
  triggeredPerStepMax: 128,
  cancelledPerStepMax: 64,
  countedPerStepMax: 65_536,
  /** This much of a definition, or this many unfinished runs or dependencies, count as another job. */
  stepBytesPerJob: 4_096,
  stepRunsPerJob: 4,
  /** The maximum size of a step's encoded job list. Consecutive jobs are encoded as a single item. */
  stepMaxBytes: 65_536,
  /** The same for the records of passed due times that go before it. The jobs that get none are left to the next step. */
  stepRecordsMaxBytes: 16_384,
  /**
   * How long the leader may scan jobs in one turn of the event loop. It then rests for up to `operationRestTimes` times as long as
   * that scan or step took (cluster/upkeep/rest.ts).
   */
  operationSliceMs: 1.5,
  /** Between long turns, a slice grows up to this, so that operations keep their share. */
  operationSliceMaxMs: 4,
  /** At most this much of an entry's time is put down to a full step. The rest is other work's. */
  operationStepMs: 5,
  operationRestTimes: 8,
  operationRestMaxMs: 100,
  /** A follower that lacks more entries than this makes operations rest in full. */
  operationLagEntries: 64,
  operationStepsPerSecond: 10,
  /** If a rate-limited operation falls behind, it may catch up by at most this much. */
  operationBehindMs: 1_000,
  /** How long a blocked operation waits before it tries again. A step also waits at most this long to collect more jobs. */
  operationWaitMs: 100,
  /** How often an operation saves its progress while it finds no matching jobs. */
  operationQuietMs: 1_000,
  /** New jobs keep their own lines for this long after a cancellation or pause, while the leader clears the old lines. */
  cohortMs: 5_000,
  /** Bulk triggers and redrives wait while the table of live executions is more than this fraction full. */
  operationLiveShare: 0.5,

  /** How long the CLI waits between progress checks. It starts with the shorter interval and slows down to the longer one. */
  operationPollMinMs: 50,
  operationPollMs: 500,

  /** How many due times a backfill may have. Counting continues up to `backfillCountMax`, so an error can report the real number. */
  backfillTimesMax: 10_000,
  backfillCountMax: 1_000_000,
} as const;
