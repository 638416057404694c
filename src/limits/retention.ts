// Owns: the bounds of what is kept, for how long, and how fast it goes. Part of `limits`.

const MIB = 2 ** 20;

export const retentionLimits = {
  historyRetentionDefaultDays: 30,
  historyRetentionMaxDays: 3650,
  historyDropEveryMs: 86_400_000,
  historyDaysPerDropMax: 2,
  forgetKeysMax: 1_000,
  /** Rows of jobs that are gone: above the two that each of 2,000 one-shots a second leaves behind. */
  forgetKeysPerSecond: 8_000,
  agingBytesPerSecond: 16 * MIB,

  /** Finished one-shots wait for their cold rows while entries have so many items or bytes of changes, and so long afterwards. */
  archiveBusyItems: 192,
  archiveBusyBytes: 32 * 1024,
  archiveCalmMs: 250,
  /** They wait no longer than this, however busy the cluster is. */
  archiveDelayMaxMs: 60_000,
  /** One entry archives this many that have waited, and never more than the maximum. More would be cheaper, but would delay starts. */
  archiveJobs: 2_048,
  archiveJobsMax: 4_096,

  /** Of rows that were deleted in one part of the state: their room is worth taking back. */
  deadBytesMin: 32 * MIB,
  /** For a byte that was deleted, so many are looked through and written anew at most. */
  deadRewriteMax: 4,
  /** Parts of the state in which deleted bytes are counted. */
  deadRegionsMax: 1_024,
} as const;
