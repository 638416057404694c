// Owns: how often a node does what nobody waits for, and in how small parts. The bounds of a real node are in src/limits.ts; a simulated
// one is faster, so that what takes hours is seen in seconds, and takes more turns for its few rows than a real one for millions.

import { limits } from "../../limits.ts";
import { filingLimits } from "../../limits/filing.ts";

export type Pace = {
  /** From the beginning of a leadership to its first mark, and from mark to mark. */
  readonly firstMarkMs: number;
  readonly markMs: number;
  /** From one step of reading the disk again to the next, in the first round and later, and from the end of a round to the next. */
  readonly scrubFirstStepMs: number;
  readonly scrubStepMs: number;
  readonly scrubRestMs: number;
  /** How often a leader looks at retention and versions, and reads a page of rows that may be too old. */
  readonly stateUpkeepMs: number;
  readonly agingPageMs: number;
  /** From one round of src/cluster/upkeep/filing.ts to the next. */
  readonly filingMs: number;
  /** As in src/cluster/leading/alertmonitor.ts. */
  readonly lookoutMs: number;
  readonly troubleMs: number;
  /** As in src/cluster/leading/copykeeper.ts. */
  readonly workerGoneMs: number;
  /** In leaders' time, from one drop of days of history to the next. */
  readonly historyDropMs: number;
  /** As in src/cluster/leading/archiving.ts. */
  readonly archiveBusyItems: number;
  readonly archiveCalmMs: number;
  readonly archiveDelayMaxMs: number;
  readonly archiveJobs: number;
  /** Of a checkpoint that is put together: as in src/storage/state.ts. */
  readonly batchSliceBytes: number;
  readonly batchTurnsMax: number;
  /** As in src/storage/log/logsegments.ts. */
  readonly logSegmentBytes: number;
  readonly logHeldMaxBytes: number;
  /** As in src/storage/state/valuefiles.ts. */
  readonly valueApartBytes: number;
  readonly valueFileBytes: number;
  readonly valueSalvageBytes: number;
  /** As in src/storage/filter/. */
  readonly filterShardKeys: number;
  readonly filterMaxBytes: number;
  readonly filterFileMinBytes: number;
  readonly filterStepMs: number;
};

export const usualPace: Pace = {
  firstMarkMs: limits.firstMarkMs,
  markMs: limits.markMs,
  scrubFirstStepMs: limits.scrubFirstStepMs,
  scrubStepMs: limits.scrubStepMs,
  scrubRestMs: limits.scrubRestMs,
  stateUpkeepMs: limits.stateUpkeepMs,
  agingPageMs: limits.agingPageMs,
  filingMs: filingLimits.restMs,
  lookoutMs: limits.lookoutMs,
  troubleMs: limits.troubleMs,
  workerGoneMs: limits.workerListedMs,
  historyDropMs: limits.historyDropEveryMs,
  archiveBusyItems: limits.archiveBusyItems,
  archiveCalmMs: limits.archiveCalmMs,
  archiveDelayMaxMs: limits.archiveDelayMaxMs,
  archiveJobs: limits.archiveJobs,
  batchSliceBytes: limits.batchSliceBytes,
  batchTurnsMax: limits.batchTurnsMax,
  logSegmentBytes: limits.logSegmentBytes,
  logHeldMaxBytes: limits.logHeldMaxBytes,
  valueApartBytes: limits.valueApartBytes,
  valueFileBytes: limits.valueFileBytes,
  valueSalvageBytes: limits.valueSalvageBytes,
  filterShardKeys: limits.filterShardKeys,
  filterMaxBytes: limits.filterMaxBytes,
  filterFileMinBytes: limits.filterFileMinBytes,
  filterStepMs: limits.filterStepMs,
};
