// Limits for every-node jobs.

export const everyNodeLimits = {
  /**
   * An every-node job has one copy per node. Updating the job rewrites all of its copies in one log entry, and a new node gets its copies
   * of all such jobs in one entry. These limits cap the work in those entries.
   */
  everyNodeJobsMax: 1_000,
  copiesPerJobMax: 1_000,
  copiesMax: 10_000,
  everyNodeJobMaxBytes: 32_768,
  copiesPerCommandMax: 1_000,
  /**
   * Before a job is changed, the overdue runs of its copies are recorded in the same log entry. If those records would exceed this size,
   * the change is deferred.
   */
  copiesSettledMaxBytes: 262_144,
  /** The maximum number of nodes listed for each outcome in a summary. */
  summaryNodesMax: 3,
} as const;
