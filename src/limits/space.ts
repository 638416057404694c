// Limits for freeing disk space, and for the room that upkeep takes (H49).

const MIB = 2 ** 20;

export const spaceLimits = {
  /** How often a small disk is checked while jobs arrive, before it is scaled to the size of that disk. */
  busyCheckMs: 500,
  /** Dropping bodies is the way out of a full disk, so it may use all but this much. */
  lastBytes: 16 * MIB,
  /** About as much as a rewrite adds between two looks at the disk. */
  marginBytes: 8 * MIB,
  /** LevelDB compacts a few files at a time, so a large database needs no more room than this. */
  compactionBytes: 64 * MIB,
  /** About what stays of a dropped body: the job's id and its index entry. */
  indexEntryBytes: 96,
  /** Once files of this size have been replaced, a checkpoint removes them. */
  replacedBytes: 32 * MIB,
  /** Each body that stays splits a range. A drop with more ranges takes several log entries. */
  rangesPerEntry: 8_000,
  /** A log keeps only its tail once the disk is this close to its reserve. That is more than is written between two checkpoints. */
  logMarginBytes: 128 * MIB,
  /** A member that joins gets this many times the log of a slow one, until it hasn't gained for this long. */
  logForJoinerTimes: 16,
  joinerPatienceMs: 600_000,
  /** Expiry runs once a day, so it is often a day or two behind. */
  usualLagDays: 2,
} as const;
