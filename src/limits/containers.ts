// Limits for container jobs.

export const containerLimits = {
  /** The maximum number of processes and threads in one container. */
  containerProcessesMax: 1_024,
  containerMountsMax: 32,
  imageMaxChars: 512,
  /** The smallest memory limit that Docker accepts. A lower value is almost certainly a mistake. */
  containerMemoryMinMib: 6,

  /** The timeout for detecting Docker or Podman at startup. */
  engineHelloMs: 5_000,
  /** How often the engine is pinged. Podman's service exits after 5 s without a request, and starting it costs more than a ping. */
  enginePingMs: 3_000,
  /** The ping timeout is generous so that a busy container engine isn't mistaken for a dead one. */
  enginePingTimeoutMs: 20_000,
  /**
   * How often a node looks for abandoned containers. The interval is shorter than a lease, so that such a container is found before its
   * attempt ends.
   */
  containerSweepMs: 8_000,
  /** If a run is handed back because the container engine is down, it waits this long before it is assigned to a node again. */
  engineGivenBackMs: 500,
  /** The timeout for creating, starting or removing a container, which can be slow on a busy disk. */
  engineAnswerMs: 60_000,
  engineAnswerMaxBytes: 8 * 2 ** 20,
  /** How much of the engine's own message is quoted in an error. */
  engineWordsMaxChars: 300,
  /** A failed removal is retried with exponential backoff, because Docker itself may be restarting. */
  containerRemovalsMax: 6,
  containerRemovalWaitMs: 1_000,

  /** How often to check a container's progress. The interval is long because asking the engine costs more than reading a file. */
  containerLookMs: 5_000,
  /** Resource usage is tracked only after this delay, by which time most containers have exited. */
  containerUsageAfterMs: 2_000,
} as const;
