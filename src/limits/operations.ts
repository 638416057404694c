// Owns: the bounds of long work on many jobs: operations and backfills. Part of `limits`.

export const operationLimits = {
  /** At once; and in all, with those that are over, which are shown for a day. Replicas must agree on these for good. */
  operationsMax: 16,
  /** Of one `pawl job backfill`, which leaves half of the operations to others. */
  backfillJobsAtOnce: 8,
  /** For a place among the operations. */
  backfillWaitMaxMs: 3_600_000,
  backfillJobsMax: 100_000,
  /** For a resumed job to get past its pause. */
  takeoverWaitMaxMs: 10_000,
  /** For the last backfilled runs, to see which regular runs they displaced. */
  takeoverBackfillWaitMaxMs: 600_000,
  operationsKeptMax: 256,
  operationShownMs: 86_400_000,
  operationRefusalsMax: 10,
  operationLabelsMax: 8,
  operationRateMax: 10_000_000,

  /** Jobs in one step, by what changing one costs every node when it is applied; of a dry run, which changes nothing. */
  pausedPerStepMax: 4_096,
  resumedPerStepMax: 1_024,
  triggeredPerStepMax: 128,
  cancelledPerStepMax: 64,
  countedPerStepMax: 262_144,
  /** Of the list of its jobs: those that stand together need one place of it. */
  stepMaxBytes: 65_536,
  /** How long the leader looks for jobs in one turn, and how long it rests then, and after each step: as many times as that took. */
  operationSliceMs: 3,
  operationRestTimes: 8,
  operationRestMaxMs: 100,
  /** Of a step with a rate: a tenth of a second's jobs. */
  operationStepsPerSecond: 10,
  /** What it is behind its rate is made up for, up to so much. */
  operationBehindMs: 1_000,
  /** An operation that can not go on now is looked at again so often; and a step waits no longer for more jobs. */
  operationWaitMs: 100,
  /** How far one is that finds nothing is written down so often. */
  operationQuietMs: 1_000,
  /** Triggers and redrives wait while more than this share of the live executions is in use. */
  operationLiveShare: 0.5,

  /** How often a terminal asks how far one is: soon at first. */
  operationPollMinMs: 50,
  operationPollMs: 500,

  /** Due times of one backfill; and up to where they are counted when there are more. */
  backfillTimesMax: 10_000,
  backfillCountMax: 1_000_000,
} as const;
