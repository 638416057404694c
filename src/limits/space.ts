// Limits for freeing disk space, and for the room that upkeep takes (H49).

const MIB = 2 ** 20;

export const spaceLimits = {
  /** How often a small disk is checked while jobs arrive, before it is scaled to the size of that disk. */
  busyCheckMs: 500,
  /** A disk is also checked once this share of its free space has been written. */
  unseenShare: 1 / 32,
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
  /** On a low disk, a step writes this share of the free space, within these bounds. */
  stepShare: 1 / 8,
  stepMinBytes: MIB / 4,
  stepMaxBytes: 32 * MIB,
  /** No step begins with less than this free, so that a drop still fits. */
  exhaustedBytes: 24 * MIB,
  /** Rewriting blocks and shrinking files of values need only this much, and a compaction leaves it free. */
  reclaimMinBytes: 4 * MIB,
  /** After this long without a step, old copies go if that is cheap and frees this share of a step. */
  tidyMs: 3_000,
  leastShare: 1 / 32,
  /** A block is rewritten only if it shrinks by this much. */
  staleMinBytes: 1_024,
  /** A compaction takes half a step of tables at a time, but at least this much. */
  compactedMinBytes: 4 * MIB,
  /** Smaller rows aren't counted as old copies. */
  oldCopyMinBytes: 256,
  /** While room is being given back, runs start in groups, at a rate that writes one step in `slowStepMs`. */
  slowStartsMax: 16,
  slowStepMs: 30_000,
  slowPauseMaxMs: 500,
  /** The leader waits this long at a time for another member to give room back. */
  behindMaxMs: 30_000,
  /** The rest between two rounds of filing while a disk is low. */
  filingRestMs: 2_000,
  /** What an estimate of the payloads in the database reads. */
  samplesMax: 256,
  sampledMaxBytes: MIB / 2,
  /** Expiry runs once a day, so it is often a day or two behind. */
  usualLagDays: 2,
} as const;
