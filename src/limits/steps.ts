// Limits for durable steps and sleeps.

export const stepLimits = {
  /** The maximum number of steps in one run. Sleeps and stored failures count as steps. */
  stepsMax: 1_000,
  stepsMaxBytes: 1_048_576,
  stepValueMaxBytes: 65_536,
  stepNameMaxBytes: 128,
  /** A failed step's error as JSON, with its fields and causes. */
  stepErrorMaxBytes: 4_096,
  sleepMaxMs: 366 * 86_400_000,
  snoozesMax: 10_000,
  /**
   * Storing a new step resets a run's retry count, but only until the run has made this many attempts. Together with `snoozesMax` and
   * `requeuesMax`, this limit keeps the attempt number within 16 bits.
   */
  stepAttemptsMax: 40_000,
  /** The table of live executions has separate capacity for runs with steps. That capacity is this many times the ordinary capacity. */
  durableRunsPerLiveRow: 2,
  /** A run's newest steps are stored together in one row. Once they reach this size, they are moved to an immutable row (a page). */
  stepPageBytes: 2_048,
  /** How long a workflow's attempt stays open if its handler may be busy outside a step. */
  workflowIdleMs: 1_000,
  /** A step's last try waits at least this long in the attempt that failed it, so that the run can be suspended and move (H57g). */
  lastTryDelayMinMs: 100,
  /** A handler that does nothing for this long after a stop is taken to await a stopped call. */
  workflowStuckMs: 10_000,
  /** While a step is in flight, an attempt asks for signals and children's outcomes at growing intervals. */
  workflowPollFirstMs: 50,
  workflowPollMaxMs: 1_000,
  /** The cluster waits this much longer for a workflow's step than its worker does. */
  workflowDeadlineSlackMs: 6_000,
  /** About how many bytes of outcomes one reply has. Attempts ask again for the rest. */
  workflowNewsMaxBytes: 131_072,
  signalMaxBytes: 65_536,
  /** For a run's whole life. */
  signalsMax: 1_000,
  signalsMaxBytes: 1_048_576,
  topicsPerWaitMax: 16,
  childDepthMax: 16,
  /** How many children one entry cancels. */
  childrenPerEntryMax: 200,
  /** A call that lacks room or a permission is repeated after a quarter of the time that it has waited, within these bounds. */
  callRepeatMinMs: 5_000,
  callRepeatMaxMs: 300_000,
  callDenialsMax: 100,
  /** Lists and `status()` show this many of a run's waits. */
  waitsListedMax: 20,
  /** A run fails if this many steps that wait for a retry aren't called again, because their names keep changing. */
  workflowUnaskedRetriesMax: 3,
} as const;
