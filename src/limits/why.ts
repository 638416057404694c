// Limits for the change history that explains why a job didn't run.

const CHANGES_KEPT = 20;

export const whyLimits = {
  /** How many past changes are stored with a job's definition. Never change this, because replicas must agree. */
  turnsKeptMax: CHANGES_KEPT,
  /** How many old revisions a job keeps, and how large their diffs may be in total. Never change these: replicas must agree. */
  revisionsKeptMax: CHANGES_KEPT,
  revisionsKeptMaxBytes: 16 * 1_024,
  /**
   * A one-off job counts as debounced if it is set this soon after its last change, times its revisions beyond the first few. So a job that
   * is set at any steady pace gets there. Never change these: replicas must agree.
   */
  fewRevisionsMax: 5,
  debouncedWithinMs: 1_000,
  /** The maximum number of changed fields that a response lists for each revision. */
  revisionChangesMax: 100,
} as const;
