// Limits for standalone workers.

export const workerLimits = {
  /** The heartbeat interval and timeout. A worker that times out gets no new work, and another worker can take its name. */
  workerBeatMs: 1_000,
  workerSilenceMs: 3_000,
  /** Worker heartbeats are forwarded in batches at this interval. */
  workerBeatsMs: 250,
  /** The allowed range of a worker's grace period: how long it may be silent before its runs count as lost. */
  workerLostMinMs: 15_000,
  workerLostMaxMs: 3_600_000,
  /** How long a worker waits for a reply to its attach request, and then for each message, before it tries another member. */
  workerWelcomeMs: 8_000,
  workerMemberSilenceMs: 5_000,
  workerReconnectMinMs: 50,
  workerReconnectMaxMs: 2_000,
  /** The maximum message size in each direction. */
  workerFrameMaxBytes: 4_194_304,
  memberFrameMaxBytes: 50_331_648,
  workerListedMs: 600_000,
  workerTypesMax: 256,
  /** A worker offers one more type for each hook or workflow, so this leaves room for `workerTypesMax` definitions. */
  offeredTypesMax: 1_024,
  /**
   * A client that sends changes back to back is expected to send its next change within this long of a response. The leader can hold back
   * run results and commit notifications until then, so that they travel with that change's log entry.
   */
  callerReturnMs: 10,
  /** While nothing waits for results, the main thread gathers this many parts of standing calls, for at most this long. */
  heldPartsMax: 16,
  heldPartsMs: 8,
  /** While attempts and results keep coming, a standing call lasts this long, or for its wait if that is longer. */
  standMaxMs: 4_000,
  /** A batch of more than this many bytes goes to the core thread at once, without waiting for other changes. */
  callerBatchBytes: 8_192,
  /** For this long after a caller begins to wait for a result, the leader holds none back. */
  resultAwaitedMs: 50,
  /**
   * A job can start in the same log entry that creates it. The entry lists at most this many node sessions as candidates to run such jobs.
   */
  startNewSessionsMax: 32,
  /** Of sessions that are alike, it offers two for each job, and at least this many. */
  startNewAlikeMin: 4,
  /** How many job types a worker can call light, and how many such jobs of one entry it gets in a row. State versions fix the latter. */
  lightTypesMax: 4,
  lightGroupMax: 8,
  workerTagsMax: 64,
  /** How many pod templates a Kubernetes worker can have. Each template adds a tag, which doesn't count toward `workerTagsMax`. */
  podTemplatesMax: 500,
  /**
   * Limits for workers that are restricted to a namespace (`worker:run@NAMESPACE`). The first two cap the worker names and job types in
   * each namespace. The third caps the number of namespaces whose job types are remembered.
   */
  scopedWorkersMax: 512,
  scopedTypesMax: 256,
  scopedTypeListsMax: 1_024,
  workerGraceMs: 20_000,
  workerGraceMaxMs: 3_600_000,
  workerSlots: 100,
  /** How long a departing worker has to deliver its last results. */
  workerLeaveMs: 10_000,
  /** For HTTP workers: how long a poll may wait, how many results or attempts fit in a call, and roughly how large a response may be. */
  takeWaitMaxMs: 30_000,
  takeBatchMax: 1_000,
  takeAnswerBytes: 4_194_304,
  /** How many open HTTP worker calls a member allows, in total and per worker. The calls are checked every `takeTickMs`. */
  takeCallsMax: 4_096,
  takeCallsPerWorkerMax: 16,
  takeCallsKeptOpenMax: 1_024,
  takeTickMs: 100,
  /** How many workers a member remembers between their calls, and for how long. */
  takeCallersMax: 4_096,
  takeRememberedMs: 120_000,
  /**
   * How long an HTTP worker's call may wait. The first limit applies if the worker's name is already in use. The second applies if this
   * member hasn't seen the worker's fencing tokens yet.
   */
  takeNameWaitMs: 6_000,
  takeBehindMs: 500,
  /** The retry delay for a declined or interrupted attempt. Without it, the same worker might get the run straight back. */
  takeGivenBackMs: 1_000,
  /** A run that has lost its node this many times is suspected of causing the crashes. */
  suspectAfterLosses: 3,
  /**
   * How long to wait before retrying a run that a node declined because its disk was full. If that member has stopped, its lease expires
   * before the retry.
   */
  fullDiskGivenBackMs: 30_000,
  fullDiskGivenBackMax: 3,
  /** A worker hands back any run that the worker's settings forbid. After this many attempts (about four minutes), the run fails. */
  unfitGivenBackMax: 100,
  unfitGivenBackMs: 100,
  /** How deeply a handler's payload, result, checkpoint or progress can be nested. */
  valueMaxDepth: 256,
  /** How long a run whose payload its workers can't read waits for one that can, and the longest pause between two offers. */
  unreadableWaitMs: 600_000,
  unreadablePauseMaxMs: 15_000,
  /** How long a handler that is still executing after a stop keeps its slot, job and key. */
  overrunMaxMs: 30_000,
  /** The leader ends such an attempt this long after its timeout, if its worker hasn't. It replaces `timeoutGraceMs`. */
  overrunGraceMs: 35_000,
  /** The process stops starting runs once this many handlers have ignored their abort signal and never returned. */
  hungHandlersMax: 100_000,
} as const;
