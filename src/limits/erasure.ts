// Limits for erasures (H35).

export const erasureLimits = {
  /** A wipe rewrites much, so it waits this long for more erasures. That leaves half of the promised day for the work. */
  gatherMs: 12 * 3_600_000,
  promisedMs: 24 * 3_600_000,
  /** The log waits for a member that is away until an erasure is this old, and then this much longer for those that are catching up. */
  logWaitMs: 20 * 3_600_000,
  logGraceMs: 15_000,
  /** Compacting around a smaller range of rows would cost more than compacting it too. */
  sparedMinBytes: 8 * 2 ** 20,
  /** With more erased jobs, a wipe reads the rows of all finished jobs in order. */
  searchedIdsMax: 10_000,
  /** Jobs and runs that are erased but not yet wiped. Apply reads this. From half of it on, a wipe no longer waits. */
  pendingMax: 500_000,
  /** One log entry erases at most this many runs, and one request looks at this many jobs. */
  runsMax: 50_000,
  jobsPerRequest: 100,
  /** One request lists this many relatives, and erases this many. */
  relativesMax: 5_000,
  /** To find an item's summary, a page or an alert searches only this many links, segments and jobs of groups. */
  groupJobsShownMax: 256,
  relativesPerEntry: 500,
  /** A search for parents that have no record reads this many rows, and this many jobs near each child. */
  parentRowsMax: 100_000,
  parentNeighborsMax: 2_000,
  /** How many dependents a finished job remembers, and how often they are checked while they need its result. Apply reads these. */
  readersMax: 100,
  recheckMinMs: 10_000,
  recheckMaxMs: 3_600_000,
  /** A write stays in the log for up to twice this long, plus the hours that a roll can take. The leader hurries it with some entries. */
  logAgeMs: 20 * 3_600_000,
  logNudges: 10,
  /** How often a request starts again because its jobs changed meanwhile. */
  triesMax: 3,
  /** How long an erasure waits by default for the attempts and hooks of the jobs that it has cancelled. */
  attemptsWaitMs: 3_600_000,
  /** How often the leader asks the members how far they have wiped. */
  pollMs: 1_000,
  /** A member's wipe works for this long at a time, and then pauses for as long. */
  sliceMs: 5,
  waitMs: 200,
  /** How many runs without a record can lose their output in one pass over the files. */
  lostOutputBatch: 500_000,
} as const;
