// Limits for bulk job submission and imports.

const KIB = 1024;
const MIB = 1024 * KIB;

export const listLimits = {
  bulkChunkLinesMax: 512,
  /**
   * The chunk size for requests without an Idempotency-Key. Their chunks don't have to be reproducible, and larger chunks take fewer log
   * entries.
   */
  bulkKeylessLinesMax: 1_024,
  /** If the client pauses this long, its buffered lines are submitted early, provided there are at least `bulkChunkLinesMax`. */
  bulkPauseMs: 50,
  bulkChunkMaxBytes: 256 * KIB,
  /** The factor by which a chunk can grow when stored, since a number like 1e20 is written out in full. */
  bulkChunkGrowthMax: 5,
  /** How many chunks may be in flight. Each request has a fixed limit. Each node has a window, which api/bulkwindow.ts adjusts. */
  bulkChunksInFlightMax: 8,
  bulkWindowFirst: 2,
  bulkWindowMax: 32,
  bulkWindowSpanMs: 10_000,
  /** The target queueing delay for a chunk, across all nodes. The number of chunks in flight is adjusted to meet this target. */
  bulkWaitTargetMs: 20,
  bulkLinesMax: 102_400,
  bulkBodyMaxBytes: 64 * MIB,
  bulkRequestsMax: 32,
  /** If a batch uses `if_exists` and is no larger than this, it doesn't count toward `bulkRequestsMax`, and its response isn't streamed. */
  bulkSmallMaxBytes: 64 * KIB,
  /**
   * The maximum number of lines in a small batch, which bounds the size of its response. A batch of valid jobs reaches `bulkSmallMaxBytes`
   * first.
   */
  bulkSmallLinesMax: 4_096,
  /** How many checked definitions a node keeps for one caller, and how long a line may be before its payload to have one. */
  templatesMax: 256,
  templateMaxBytes: 2 * KIB,
  /** Once a namespace's unfinished jobs use this many different job types, a request can't add a new type with `declare_type`. */
  declaredTypesMax: 1_024,
  /** How long to wait for a client that has stopped sending, and how long for a client that has stopped reading. */
  bulkSilenceMs: 30_000,
  bulkReaderMs: 60_000,
  /** How long to keep draining a request's body after the response has been sent. */
  bulkLingerMs: 5_000,
  bulkRetryMinMs: 20,
  bulkRetryMaxMs: 1_000,
  bulkPatienceMs: 10_000,
  /** Limits for imports: how many lines go in a request, how many requests run at once, and how many times each server is retried. */
  importGroupLines: 4_096,
  importRequestsDefault: 4,
  importRequestsMax: 16,
  importRoundsMax: 12,
  importErrorsShown: 100,
  /** How many requests an import sends at once to look up or update existing jobs. */
  importLooksAtOnce: 32,
  /** An import file is read twice. Up to this size, the second pass comes from memory instead of disk. */
  importHeldMaxBytes: 64 * MIB,
  /** The size limit for import formats that must be loaded whole: crontabs, YAML, and other schedulers' jobs. */
  importDocumentMaxBytes: 16 * MIB,
  /** For a backlog or an audit log that the command line has saved. A string can't be much longer. */
  savedFileMaxBytes: 500 * MIB,
  /** Comparing an import file with the cluster keeps at most this many ids from the file, and fetches at most this many jobs. */
  importIdsKeptMax: 1_000_000,
  importJobsListedMax: 20_000,
  /** The maximum number of drop-in files for one systemd unit. */
  importDropInsMax: 100,
} as const;
