// Limits for every-node jobs.

export const everyNodeLimits = {
  /** These bound one log entry's work: an update rewrites all of a job's copies, and a new node gets all its copies at once. */
  everyNodeJobsMax: 1_000,
  copiesPerJobMax: 1_000,
  copiesMax: 10_000,
  everyNodeJobMaxBytes: 32_768,
  copiesPerCommandMax: 1_000,
  /** The bytes of overdue-run records that may precede a job's change in a log entry. If there are more, the change is deferred. */
  copiesSettledMaxBytes: 262_144,
  /** How many nodes a summary names for each outcome. */
  summaryNodesMax: 3,
} as const;
