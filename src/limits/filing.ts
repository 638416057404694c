// Limits for moving what finished jobs have left in the state into the files (H52).

export const filingLimits = {
  /** The rest between two rounds. It is longer, by up to an hour, if finding out what is needed takes more than this share of the time. */
  restMs: 30_000,
  searchShare: 0.05,
  /** A round takes this many steps at a time, and does so this many times in `agingPageMs`. */
  stepsPerTurn: 80,
  turnsPerPage: 5,
  /** A round ends if one of its entries hasn't been applied after this many turns. */
  turnsPerEntryMax: 500,
  /** Apply reads this. A pointer would be no smaller than values of this size. */
  smallChars: 64,
  /** Apply reads this too: of how many jobs with one id the ended `keep` is remembered. */
  lapsesMax: 256,
  /** The longest rest between two searches for the runs before gaps in the history. */
  crossingRestMaxMs: 12 * 3_600_000,
} as const;
