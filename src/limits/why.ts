// Owns: the bounds of what is kept to tell later why a job did not run. Part of `limits`.

const CHANGES_KEPT = 20;

export const whyLimits = {
  /** Changes of a job that its definition remembers. Replicas must agree on it for good. */
  turnsKeptMax: CHANGES_KEPT,
  /** Revisions before a job's present one, and the size of their differences. Replicas must agree on both for good. */
  revisionsKeptMax: CHANGES_KEPT,
  revisionsKeptMaxBytes: 16 * 1_024,
  /** Fields that an answer lists for one difference. */
  revisionChangesMax: 100,
} as const;
