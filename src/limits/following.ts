// Limits for dependencies, dead letters and alerts.

export const followingLimits = {
  /** How many upstream jobs and how many dependents one job may have. */
  upstreamsMax: 1_000,
  dependantsMax: 100_000,
  /** How many dependencies the whole cluster may have. Each one takes a few hundred bytes of memory on every node. */
  dependenciesMax: 2_000_000,
  /**
   * A job that waits for several upstream jobs keeps their outcomes until it can use them. The first limit caps the outcomes kept per
   * dependency. The second is for the whole cluster, and doesn't count each dependency's first outcome. Never change these limits, because
   * all replicas must use the same values.
   */
  endsPerDependencyMax: 8,
  extraEndsMax: 1_000_000,
  /**
   * How many dependents one log entry may notify. This keeps a wide fan-out from blocking the event loop. Never change it, because all
   * replicas must use the same value.
   */
  dependantsPerEntryMax: 512,
  /** When a job is deleted together with its dependents, one log entry can delete at most this many of them. */
  deletedTogetherMax: 512,
  dependantsNamedMax: 10,
  graphNodesMax: 1_000,

  alertsMax: 64,
  /** An alert message lists at most this many events. It gives only a count of the rest. */
  alertEventsMax: 20,
  alertEveryDefaultMs: 300_000,
  alertEveryMinMs: 10_000,
  overdueMinMs: 1_000,
  /**
   * How often the leader checks for problems that don't appear in the Raft log, and how long a member's problem must last before it is
   * reported.
   */
  lookoutMs: 10_000,
  troubleMs: 60_000,
  /** How often to poll for the result of a test alert. */
  alertPollMs: 250,
  /** An alert waits for a quiet period, so that a burst of events becomes one message. The second value caps the total wait. */
  alertQuietMs: 1_000,
  alertQuietMaxMs: 15_000,
  /** Defaults for alert messages: how long to keep retrying, the timeout per request, and how many can be in progress at once. */
  alertPatienceMs: 86_400_000,
  alertRequestTimeoutMs: 60_000,
  alertMessagesMax: 8,
  /** The longest wait before resending the events of a failed message. If the alert's own interval is longer, that is used instead. */
  alertResendMaxMs: 300_000,
  /**
   * A message counts as late after this long, even if no attempt failed. All replicas must agree on this limit and the four above it, so
   * never change them.
   */
  alertLateMs: 60_000,
  /** How long a late message stays in an alert's status, and how many undelivered messages are read to compute that status. */
  alertLateShownMs: 86_400_000,
  alertMessagesShownMax: 64,

  /** These stay below Discord's limit of 2,000 characters per message and PagerDuty's limit of 1,024 per title. */
  alertTextMaxChars: 1_800,
  alertTitleMaxChars: 200,
  /** When a receiver rejects a message: how much of its response is searched for the reason, and how much is quoted. */
  alertReasonReadBytes: 8_192,
  alertReasonMaxChars: 200,
  /** The maximum number of placeholders in an alert's payload. */
  alertPlacesMax: 32,

  /** SMTP timeouts for connecting (including DNS), the greeting and later replies. Some servers greet slowly to deter spam. */
  emailConnectTimeoutMs: 10_000,
  emailGreetingTimeoutMs: 60_000,
  emailReplyTimeoutMs: 120_000,
  emailTokenTimeoutMs: 20_000,
  emailTokenMaxBytes: 262_144,
  emailRecipientsMax: 100,
  emailSubjectMaxChars: 900,

  resultMaxBytes: 4_096,
  /** The size of the upstream data passed to a command. The OS limits the length of each environment variable. */
  upstreamTextMaxBytes: 98_304,
  /** The size of the upstream data passed in an HTTP header. Many servers accept only 8 KiB of headers in total. */
  upstreamHeaderMaxBytes: 4_096,
  redrivesMax: 1_000,
  redrivesAtOnce: 64,

  errorGroupsMax: 100,
  /** A node remembers the errors of at least this many recently retried attempts. */
  attemptErrorsPerGeneration: 2_048,
  /** The maximum number of distinct errors to track when ranking errors by frequency. */
  errorKindsMax: 10_000,
} as const;
