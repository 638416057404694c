// Limits for the folders and S3 buckets that hold backups.

export const storeLimits = {
  /** An upload keeps one part in memory. S3 allows 10,000 parts, so a backup can have up to 78 GiB. */
  s3PartBytes: 8 * 1024 * 1024,
  s3PartsMax: 10_000,
  /** How long to wait for a response to start, or to continue. */
  s3TimeoutMs: 45_000,
  s3AttemptsMax: 3,
  s3RetryMs: 500,
  /** How long a failed or cancelled upload may take to delete its parts. */
  s3AbortMs: 5_000,
  s3XmlMaxBytes: 4 * 1024 * 1024,
  /** A page lists up to 1,000 files. */
  s3PagesMax: 100,
} as const;
