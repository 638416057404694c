// Limits for the folders and S3 buckets that hold backups.

export const storeLimits = {
  /** An upload keeps one part in memory. S3 allows 10,000 parts, so a node with much data uses larger ones. */
  s3PartBytes: 8 * 1024 * 1024,
  s3PartMaxBytes: 1024 * 1024 * 1024,
  s3PartsMax: 10_000,
  /** How long a transfer may make no progress. For uploads, it doubles after each timeout, up to this many times. */
  s3TimeoutMs: 45_000,
  s3TimeoutDoublingsMax: 3,
  /** Failures in a row, over about a minute. An endpoint that has never responded is more likely wrong, and gets fewer. */
  s3AttemptsMax: 10,
  s3FirstAttemptsMax: 3,
  s3RetryMs: 500,
  s3RetryMaxMs: 20_000,
  s3RetryAfterMaxMs: 60_000,
  /** How long a failed or cancelled upload may take to delete its parts. */
  s3AbortMs: 5_000,
  s3XmlMaxBytes: 4 * 1024 * 1024,
  /** A page lists up to 1,000 files. */
  s3PagesMax: 100,
  s3SharedPagesMax: 1_000,
  /** Some stores list a new file only after a moment. */
  listingAttemptsMax: 5,
  /** A backup's header ends well within this many bytes. */
  headerMaxBytes: 4096,
  /** For this many members, a backup's result remembers their last backup. */
  writersMax: 16,
  /** An incremental backup has any further segments in its file, so that the list of objects fits into one frame. */
  sharedObjectsMax: 40_000,
  /** Each shared object is read back about once in this many backups. */
  rereadBackups: 32,
  objectAttemptsMax: 4,
  /** Checking a backup's rows takes scratch space from about a million rows on, and leaves this much of that disk free. */
  verifyBucketRows: 4096,
  verifyFreeBytes: 512 * 1024 * 1024,
} as const;
