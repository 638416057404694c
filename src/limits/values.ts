// Limits for the values of runs (H47). Apply reads the first two, so a change needs a new state version.

const MIB = 1024 * 1024;

export const valueLimits = {
  /** One result, step or signal. */
  largeValueMaxBytes: MIB / 4,
  /** A run can have this much each of steps, signals, children's results and upstream results. */
  largeValuesMaxBytes: 4 * MIB,
  /** Only reading an upstream result shows its size. After this much of large ones, the rest are omitted unread. */
  upstreamReadMaxBytes: 16 * MIB,
  /** About how many bytes of results one message has. */
  resultsMessageBytes: MIB,
  /** How many bytes of large results a session has on their way to the log, and how many may wait at the leader. */
  resultsInFlightBytes: 2 * MIB,
  resultsWaitingMaxBytes: 32 * MIB,
} as const;
