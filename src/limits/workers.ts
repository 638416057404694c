// Owns: the bounds of workers that are no members. Part of `limits`.

export const workerLimits = {
  /** How often a worker says that it lives, and how long its silence keeps new work, and its name, from others. */
  workerBeatMs: 1_000,
  workerSilenceMs: 3_000,
  /** Beats of many workers go on together. */
  workerBeatsMs: 250,
  /** How long silence leaves alone what a worker runs: as it wishes, within these. */
  workerLostMinMs: 15_000,
  workerLostMaxMs: 3_600_000,
  /** A member that does not answer an attachment, or is silent later, is left for another one. */
  workerWelcomeMs: 8_000,
  workerMemberSilenceMs: 5_000,
  workerReconnectMinMs: 50,
  workerReconnectMaxMs: 2_000,
  /** What one message may hold, either way; and what waits for a worker that reads too slowly, before it is cut off. */
  workerFrameMaxBytes: 4_194_304,
  memberFrameMaxBytes: 16_777_216,
  memberWaitingMaxBytes: 16_777_216,
  /** One that has gone is listed for so long. */
  workerListedMs: 600_000,
  workerTypesMax: 256,
  workerTagsMax: 64,
  workerGraceMs: 20_000,
  workerGraceMaxMs: 3_600_000,
  workerSlots: 100,
  /** For the results of what has ended, when a worker leaves. */
  workerLeaveMs: 10_000,
  /** HTTP workers: the longest wait of a call, and the results or attempts in one. An answer ends after about so many bytes of payloads. */
  takeWaitMaxMs: 30_000,
  takeBatchMax: 1_000,
  takeAnswerBytes: 4_194_304,
  /** Open calls at one member, in all and of one worker, and how often they are looked at. */
  takeCallsMax: 4_096,
  takeCallsPerWorkerMax: 16,
  takeTickMs: 100,
  /** How many workers a member remembers between their calls, and for how long. */
  takeCallersMax: 4_096,
  takeRememberedMs: 120_000,
  /** How long a call waits for its name to become free, and for its member to catch up with its tokens. */
  takeNameWaitMs: 6_000,
  takeBehindMs: 500,
  /** An attempt that was declined or interrupted waits so long, since the same worker may get it again. */
  takeGivenBackMs: 1_000,
  /** A run that was lost with its node this often may be what crashes it. */
  suspectAfterLosses: 3,
  /** Longer than a lease, so that a member that stops over its full disk gets no further attempt. */
  fullDiskGivenBackMs: 30_000,
  fullDiskGivenBackMax: 3,
  /** A worker hands back a run that its own settings forbid up to this attempt, which takes about four minutes. Then attempts count. */
  unfitGivenBackMax: 100,
  unfitGivenBackMs: 100,
  /** Handlers that ignored their abort and never ended. With this many, a process starts nothing more. */
  hungHandlersMax: 100_000,
} as const;
