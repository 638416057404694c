// Limits for the change history that explains why a job didn't run.

const CHANGES_KEPT = 20;

export const whyLimits = {
  /** Changes kept in a job's definition. Replicas must agree, so never change this. */
  turnsKeptMax: CHANGES_KEPT,
  /** Old revisions kept per job, and the total size of their diffs. Replicas must agree, so never change these. */
  revisionsKeptMax: CHANGES_KEPT,
  revisionsKeptMaxBytes: 16 * 1_024,
  /** Changed fields listed per revision in a response. */
  revisionChangesMax: 100,
} as const;
