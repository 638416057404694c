// Limits for retention, archiving and cleanup.

const MIB = 2 ** 20;

export const retentionLimits = {
  historyRetentionDefaultDays: 30,
  historyRetentionMaxDays: 3650,
  historyDropEveryMs: 86_400_000,
  historyDaysPerDropMax: 2,
  forgetKeysMax: 1_000,
  /** How fast the rows of finished jobs are deleted. This must keep up with 2,000 one-off jobs a second, which have two rows each. */
  forgetKeysPerSecond: 8_000,
  agingBytesPerSecond: 16 * MIB,

  /** A log entry with this many items or bytes means the cluster is busy. Archiving then pauses for `archiveCalmMs`. */
  archiveBusyItems: 192,
  archiveBusyBytes: 32 * 1024,
  archiveCalmMs: 250,
  archiveDelayMaxMs: 60_000,
  /**
   * One log entry archives up to `archiveJobs` jobs from the backlog, plus more to keep up with new results, for a total of at most
   * `archiveJobsMax`. Larger batches would be more efficient, but they would delay runs.
   */
  archiveJobs: 2_048,
  archiveJobsMax: 4_096,

  /** A region of the state is worth compacting once this many bytes have been deleted from it. */
  deadBytesMin: 32 * MIB,
  /** A compaction may rewrite at most this many bytes for each byte that was deleted. */
  deadRewriteMax: 4,
  deadRegionsMax: 1_024,
} as const;
