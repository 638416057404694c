// Limits for bulk job submission and imports.

const KIB = 1024;
const MIB = 1024 * KIB;

export const listLimits = {
  bulkChunkLinesMax: 512,
  /** Lines per chunk if there is no Idempotency-Key. Such chunks needn't be reproducible, so they are larger to save log entries. */
  bulkKeylessLinesMax: 1_024,
  /** If the client pauses this long, its buffered lines are submitted early, provided there are at least `bulkChunkLinesMax`. */
  bulkPauseMs: 50,
  bulkChunkMaxBytes: 256 * KIB,
  /** The factor by which a chunk can grow when stored, since a number like 1e20 is written out in full. */
  bulkChunkGrowthMax: 5,
  /** Chunks in flight per request, and the initial and maximum number per node. api/bulkwindow.ts tunes the per-node window. */
  bulkChunksInFlightMax: 8,
  bulkWindowFirst: 2,
  bulkWindowMax: 32,
  bulkWindowSpanMs: 10_000,
  /** The target queueing delay for a chunk, across all nodes. The number of chunks in flight is adjusted to meet this target. */
  bulkWaitTargetMs: 20,
  bulkLinesMax: 102_400,
  bulkBodyMaxBytes: 64 * MIB,
  bulkRequestsMax: 32,
  /** Timeouts for a client that stops sending and for one that stops reading. */
  bulkSilenceMs: 30_000,
  bulkReaderMs: 60_000,
  /** How long the rest of a request body is read and discarded after the response is sent. */
  bulkLingerMs: 5_000,
  bulkRetryMinMs: 20,
  bulkRetryMaxMs: 1_000,
  bulkPatienceMs: 10_000,
  /** Imports: lines per request, concurrent requests, and rounds of retries across all servers. */
  importGroupLines: 4_096,
  importRequestsDefault: 4,
  importRequestsMax: 16,
  importRoundsMax: 12,
  importErrorsShown: 100,
  /** Concurrent requests to look up or update existing jobs. */
  importLooksAtOnce: 32,
  /** An import file is read twice. Up to this size, the second pass comes from memory instead of disk. */
  importHeldMaxBytes: 64 * MIB,
  /** The size limit for import formats that must be loaded whole: crontabs, YAML, and other schedulers' jobs. */
  importDocumentMaxBytes: 16 * MIB,
  /** When an import file is compared with the cluster: how many ids are kept from the file, and how many jobs are fetched. */
  importIdsKeptMax: 1_000_000,
  importJobsListedMax: 20_000,
  /** The drop-in files of one systemd unit. */
  importDropInsMax: 100,
} as const;
