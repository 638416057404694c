// Asserts the relationships between limits that the code relies on.

import { assert } from "./base/errors.ts";
import { limits } from "./limits.ts";

const MIB = 1024 * 1024;

export function checkLimits(): void {
  assert(limits.leaseNodeMs + 2 * limits.beatMs < limits.leaseLeaderMs, "a node's lease must lapse before the leader's");
  assert(limits.leaseNodeMs + 2.5 * limits.electionTimeoutMs < limits.leaseLeaderMs, "so must one that a deposed leader renewed (H24)");
  assert(limits.leaseNodeMs + 2 * limits.beatMs < limits.timeoutGraceMs, "an attempt that is given up must begin nowhere any more");
  assert(limits.killGraceMs < limits.abortMaxMs && limits.abortMaxMs < limits.timeoutGraceMs, "what is killed is reported as ended");
  assert(limits.requeuesMax < 2 ** 14, "an execution's losses are counted in 14 bits");
  assert(limits.stepAttemptsMax + limits.snoozesMax + limits.requeuesMax < 2 ** 16, "attempts are counted in 16 bits");
  assert(limits.lossesMax < 16, "nodes that were lost with an execution are counted in four bits");
  assert(limits.connectTimeoutMs <= limits.circuitRestMinMs, "who tries whether a target is back knows it before the next one does");
  assert(1.5 * limits.circuitRestMaxMs <= limits.givenBackMaxMs, "what is given back comes back when its target had its rest");
  assert(limits.givenBackMaxMs < limits.circuitForgetMs, "a rest ends before it is forgotten why");
  assert(limits.electionTimeoutMs >= 5 * limits.heartbeatMs, "several heartbeats must fit into an election timeout");
  assert(limits.payloadMaxBytes < limits.bodyMaxBytes && limits.bodyMaxBytes < limits.entryMaxBytes, "a body must fit into an entry");
  assert(limits.entryMaxBytes + MIB < limits.frameMaxBytes, "an entry must fit into a frame");
  const changeBytes = Math.max(limits.bodyMaxBytes, limits.bulkChunkGrowthMax * limits.bulkChunkMaxBytes);
  const plannedBytes = 2 * limits.entryItemsMax * limits.planItemMaxBytes;
  const otherBytes = limits.entryResultsMaxBytes + plannedBytes;
  assert(limits.entryChangesMaxBytes + changeBytes + otherBytes < limits.entryMaxBytes, "the parts of an entry fit into it");
  assert(2 * limits.largeValueMaxBytes <= limits.entryResultsMaxBytes, "a lot of results fits into an entry with a large one at its end");
  const hookBytes = 3 * limits.largeValuesMaxBytes + limits.bodyMaxBytes;
  assert(hookBytes + 2 * limits.copyChunkBytes < limits.frameMaxBytes, "a hook with all of its run's values fits into a chunk of a copy");
  assert(limits.entryItemsMin < limits.entryItemsMax, "entries have room to shrink");
  const leaderlessMs = limits.servedBeatMs + 4 * limits.electionTimeoutMs;
  assert(leaderlessMs < limits.servedGapMs, "an election is no break in the service");
  assert(limits.servedBeatMs < limits.servedGapMinMs, "the time between two beats is no break in the service");
  assert(limits.entryChangesMinBytes < limits.entryChangesMaxBytes, "entries have room to shrink");
  assert(limits.entriesInFlightUsual <= limits.entriesInFlightMax, "what is usual is allowed");
  const chunks = [limits.bulkChunkLinesMax, limits.bulkKeylessLinesMax];
  assert(
    chunks.every((lines) => limits.bulkLinesMax % lines === 0),
    "a list that ends at its bound ends with a whole chunk",
  );
  assert(limits.bodyMaxBytes < limits.entryMaxBytes && limits.bulkChunkMaxBytes < limits.entryMaxBytes, "a chunk must fit into an entry");
  assert(limits.noQuorumPatienceMs + 2 * limits.heartbeatMs < limits.noQuorumAnswerMs, "who lacks a quorum is told of it in time");
  // The timing wheel moves a job that is due within minutes three times: out of two coarse slots, and then onto the due list.
  assert(limits.wheelMovesPerTurnMax >= 3 * limits.entryItemsMax, "the wheel keeps up with entries that are full");
  const buffersBytes = limits.logWriteBufferBytes + limits.stateWriteBufferBytes;
  const checkpointBytes = limits.checkpointMaxBytes * (1 + limits.sweepPagesPerDelta);
  assert(limits.diskReserveBytes > 2 * buffersBytes + checkpointBytes, "what must go on fits into the reserve of the disk");
  assert(limits.diskReserveEndBytes > limits.diskReserveBytes, "a disk that is nearly full is not so by a hair");
  assert(limits.diskStallStepDownMs < limits.diskStallExitMs, "a leader steps down before it exits");
  assert(2 * limits.logSegmentBytes <= limits.logWriteBufferBytes, "a segment of the log is full before LevelDB's buffer is");
  const heldBytes = limits.logKeepDefaultMib * MIB + 2 * limits.logSegmentBytes;
  assert(heldBytes <= limits.logHeldMaxBytes, "what is usually kept of the log is written to the disk once");
  assert(limits.checkpointHeadersKept >= 4 * limits.sweepCheckpointsMax, "two sweeps end before their headers are dropped");
  const witnessedBytes = (limits.checkpointHeadersKept * limits.pageBytes) / 2;
  assert(witnessedBytes >= 2 * limits.stateWriteBufferBytes, "kept headers must name every checkpoint in LevelDB's write-ahead files");
}
