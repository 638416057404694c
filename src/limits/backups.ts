// Limits for scheduled backups.

export const backupLimits = {
  backupKeepDefault: 14,
  backupKeepMax: 1_000,
  backupAttempts: 5,
  backupRetryMs: 30_000,
  backupRetryMaxMs: 300_000,
  /** A backup is overdue once it is one interval late. These are the bounds of that allowance. */
  backupGraceMinMs: 60_000,
  backupGraceMaxMs: 3_600_000,
  /** With more finished jobs, the recovery of a cluster doesn't stop to check every row. */
  recoveryCheckedJobsMax: 200_000,
  /** How many earlier cluster ids a restored or recovered cluster remembers, so that their backups age out. */
  predecessorsMax: 16,
} as const;
