// Limits for the simulated clusters in which users test their jobs (src/testing).

export const testingLimits = {
  /** Capacity for jobs created during a simulation, on top of the initial ones. Live executions have the same limit. */
  simulatedJobsMore: 1_000,
  /** The maximum number of unfinished jobs in a cluster created by `testPawl`. */
  steppedJobsMax: 10_000,
  simulatedJobsMax: 100_000,
  simulatedNodesMax: 100,
  /** The maximum number of attempts in one simulation. For comparison, a job that runs every second makes 86,400 a day. */
  simulatedStartsMax: 100_000,
  simulatedSpanMaxMs: 3_660 * 86_400_000,
  /** How long, in real time, user code may block the simulated clock. Shorter than the default test timeout. */
  simulatedPatienceMs: 4_000,
  /** The number of CPUs on each simulated node. */
  simulatedCpus: 64,
  simulatedMemoryMib: 262_144,
} as const;
