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
  /** One log entry expires or moves the rows of one page. */
  agingPageBytes: MIB / 2,
  /** The rows of this many id lists are read ahead of their expiry. Only a few are read at once, since the log needs the same threads. */
  prefetchLists: 42,
  prefetchRowsAtOnce: 64,

  /** For the filter of ids and that of idempotency keys, or more on a large machine. Keys that don't fit are looked up on disk. */
  filterMaxBytes: 384 * MIB,
  filterShardKeys: 16_384,
  filterFileMinBytes: MIB / 2,
  filterPageRows: 1_024,
  filterStepMs: 10,
  /** Only jobs that are submitted in bulk are looked up this fast. */
  filterBusyLookupsPerMs: 5,

  /** For each database: the verified indexes of its tables that lookups keep in memory, and those that pages keep. */
  lookupIndexesMaxBytes: 64 * MIB,
  pageIndexesMaxBytes: 6 * MIB,
  /** This much of a database's newest tables is verified before LevelDB opens it. */
  verifiedAtOpenBytes: 64 * MIB,

  keepMinMs: 1_000,
  keepMaxMs: 3_650 * 86_400_000,
  /** Apply reads these two. A caller needs time to fetch a result, and a `keep` is rounded up by at most one such part of it. */
  keepResultMinMs: 300_000,
  keepSteps: 8,

  /** A segment of finished jobs closes at either limit. Apply reads these four, so they belong to the state version. */
  segmentJobsMax: 131_072,
  segmentMaxBytes: 256 * MIB,
  segmentListIds: 64,
  segmentsOpenMax: 512,
  /** How many combinations of status, namespace, queue and type have a count of finished jobs. Apply reads both. */
  endedCountsMax: 50_000,
  recountJobsPerEntry: 256,
  /** Bodies are compressed in frames of about this size, and reading one body reads its whole frame. */
  bodyFrameBytes: 16 * 1024,
  bodyFrameJobs: 128,
  /** How much the scrub of bodies and history reads before it notes where it is. */
  scrubNoteBytes: 16 * MIB,
  /** A round of the scrub speeds up after this many steps, which take an hour. */
  scrubLongRoundSteps: 14_400,
  /** With more records missing, history is fetched at the pace of bodies. */
  historyFetchHurryRecords: 1_000_000,
  bodyFetchBytes: MIB / 4,
  bodyFetchPaceMs: 2,
  bodyWorkPaceMs: 2,
  /** A backup waits for the bodies that its member lacks, until none has come for this long. */
  backupFetchStallMs: 10_000,
  /** A lookup in the index sorts up to this many matches, or else spares a scan the bodies of all but this many. */
  lookupSortedMax: 50_000,
  lookupPlacesMax: 1_000_000,
  /** What a list may spend on finished jobs beyond its usual share, if it is selective. */
  lookupSpendMs: 500,
  lookupPagesMax: 64,
  /** With more unfinished jobs than this, their runs are found by a scan. */
  lookupActiveMax: 1_000,
  /** A list of runs follows its jobs' chains until it has passed this many more records than it has jobs. Then it scans the history. */
  lookupRecordsPassedMax: 2_048,
  /** How many jobs' next records are remembered between pages, over all lists of runs. */
  lookupChainsKeptMax: 500_000,
  /** How many bodies that readers have asked for are fetched ahead of the others. */
  bodiesWantedMax: 64,
  /** How many ranges of history records one request gives up. */
  lostRangesMax: 4_096,
  /** How many of the jobs that a damaged file has lost are named in the log. */
  damagedJobsLoggedMax: 256,
  /** An erasure still applies to fetched data for this long after its end, because an answer can be slow. */
  erasureRememberedMs: 600_000,
  /** How often the leader asks which bodies the members lack: while nobody lacks any, and otherwise. */
  holdingsCalmMs: 10_000,
  holdingsAskMs: 1_000,
  /** A forced removal goes ahead once no member has gained a body for this long: several checkpoints, but less than a client's retries. */
  removalStallMs: 40_000,
  /** A removal waits this long for the member's runs, which is their default timeout. */
  removalGraceMs: 3_600_000,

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
  /** While callers wait for its entries, the leader archives this many jobs together, or those of this long. */
  archiveGroupJobs: 16,
  archiveGroupMaxMs: 50,
  /** Every replica must stop at the same job, so changing this takes a new state version. */
  archiveMaxBytes: 8 * MIB,
  /** Archiving waits once this much has been archived since the last checkpoint began. */
  archiveAheadBytes: 24 * MIB,

  /** A region of the state is worth compacting once this many bytes have been deleted from it. */
  deadBytesMin: 32 * MIB,
  /** A compaction may rewrite at most this many bytes for each byte that was deleted. */
  deadRewriteMax: 4,
  deadRegionsMax: 1_024,
} as const;
