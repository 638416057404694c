// Thresholds for saying what holds work back.

export const loadLimits = {
  /** Figures are averages over about this long. */
  windowMs: 10_000,
  samplesMax: 16,
  /** A thread, a log or a set of slots is full from this share on. */
  fullShare: 0.9,
  idleShare: 0.05,
  /** A due run counts as held back once its line has waited this long. */
  waitMinMs: 1_000,
  /** Writes are batched, so even a fast disk writes all the time under load. Only a slow one holds anything back. */
  slowWriteMs: 25,
  /** With fewer commits and no waiting runs, a busy thread is busy with something else than jobs. */
  busyCommitsPerSecond: 10,
  /** While slots are full, a slow disk matters only if they spend this share of their time waiting for it. */
  diskShareMin: 0.1,
} as const;
