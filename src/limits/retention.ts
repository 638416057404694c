// Limits for retention, archiving and cleanup.

const MIB = 2 ** 20;

export const retentionLimits = {
  historyRetentionDefaultDays: 30,
  historyRetentionMaxDays: 3650,
  historyDropEveryMs: 86_400_000,
  historyDaysPerDropMax: 2,
  forgetKeysMax: 1_000,
  /** The purge rate for finished jobs' rows. It must outpace 2,000 one-shot jobs per second, at two rows each. */
  forgetKeysPerSecond: 8_000,
  agingBytesPerSecond: 16 * MIB,

  /** Archiving of finished one-off jobs pauses while log entries have this many items or bytes, and resumes `archiveCalmMs` later. */
  archiveBusyItems: 192,
  archiveBusyBytes: 32 * 1024,
  archiveCalmMs: 250,
  archiveDelayMaxMs: 60_000,
  /** Jobs archived per log entry: from the backlog, and in total. Larger batches would be cheaper, but would delay runs. */
  archiveJobs: 2_048,
  archiveJobsMax: 4_096,

  /** A region of the state is worth compacting once this many bytes were deleted from it. */
  deadBytesMin: 32 * MIB,
  /** The most bytes that a compaction may rewrite per deleted byte. */
  deadRewriteMax: 4,
  deadRegionsMax: 1_024,
} as const;
