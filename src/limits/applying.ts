// Limits for `pawl apply`.

const KIB = 1024;

export const applyLimits = {
  /**
   * How many named sets of definitions `pawl apply` can create. A set is never deleted, because even after it is emptied it must still
   * reject an apply from an outdated Git commit.
   */
  applyNamesMax: 100_000,
  /** The most items and namespaces that one set can have. */
  applyItemsMax: 1_000_000,
  applyNamespacesMax: 256,
  /** The most items and characters in one request. `bodyMaxBytes` and `jsonMaxKeys` apply as well. */
  applyRequestItemsMax: 500,
  applyRequestMaxChars: 256 * KIB,
  applyRequestsAtOnce: 4,
  applyPageMax: 2_000,
  /** The total size of the definitions in one response from the core thread. Definitions that don't fit need another request. */
  applyAnswerMaxChars: 1024 * KIB,
  /** A plan shows only an excerpt of any value that is longer than this. */
  applyValueMaxChars: 600,
  applyPlansMax: 8,
  applyReplanMs: 500,
  applyFilesMax: 200_000,
  applyProblemsShown: 100,
  applyGitMs: 10_000,
} as const;
