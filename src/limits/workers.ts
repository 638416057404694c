// Limits for standalone workers.

export const workerLimits = {
  /** The heartbeat interval, and how long a worker can be silent before it gets no new work and its name can be taken. */
  workerBeatMs: 1_000,
  workerSilenceMs: 3_000,
  /** Worker heartbeats are forwarded in batches at this interval. */
  workerBeatsMs: 250,
  /** The allowed range of a worker's grace period: how long it may be silent before its runs count as lost. */
  workerLostMinMs: 15_000,
  workerLostMaxMs: 3_600_000,
  /** A worker switches to another member if its attach request times out, or if the member later goes silent. */
  workerWelcomeMs: 8_000,
  workerMemberSilenceMs: 5_000,
  workerReconnectMinMs: 50,
  workerReconnectMaxMs: 2_000,
  /** The message size in each direction, and how much is buffered for a slow worker before it is disconnected. */
  workerFrameMaxBytes: 4_194_304,
  memberFrameMaxBytes: 16_777_216,
  memberWaitingMaxBytes: 16_777_216,
  /** How long a worker stays listed after it has left. */
  workerListedMs: 600_000,
  workerTypesMax: 256,
  workerTagsMax: 64,
  workerGraceMs: 20_000,
  workerGraceMaxMs: 3_600_000,
  workerSlots: 100,
  /** How long a departing worker has to deliver its last results. */
  workerLeaveMs: 10_000,
  /** HTTP workers: the longest poll, the results or attempts per call, and the approximate payload bytes per response. */
  takeWaitMaxMs: 30_000,
  takeBatchMax: 1_000,
  takeAnswerBytes: 4_194_304,
  /** Open calls per member and per worker, and how often they are checked. */
  takeCallsMax: 4_096,
  takeCallsPerWorkerMax: 16,
  takeTickMs: 100,
  /** How many workers a member remembers between their calls, and for how long. */
  takeCallersMax: 4_096,
  takeRememberedMs: 120_000,
  /** How long a call waits for the worker's name to become free, and for the member to catch up with the worker's tokens. */
  takeNameWaitMs: 6_000,
  takeBehindMs: 500,
  /** The delay before retrying a declined or interrupted attempt, since the same worker may get it again. */
  takeGivenBackMs: 1_000,
  /** A run whose node was lost this many times is suspected of crashing it. */
  suspectAfterLosses: 3,
  /** The retry delay for a run declined over a full disk. It outlasts a lease, so a member that stops won't get the run again. */
  fullDiskGivenBackMs: 30_000,
  fullDiskGivenBackMax: 3,
  /** Workers hand back a run that their settings forbid up to this attempt number (about four minutes). Later attempts count. */
  unfitGivenBackMax: 100,
  unfitGivenBackMs: 100,
  /** The process stops starting runs once this many handlers have ignored their abort signal and never returned. */
  hungHandlersMax: 100_000,
} as const;
