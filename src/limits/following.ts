// Owns: the bounds of what follows an execution: others that run after it, dead letters, alerts. Part of `limits`.

export const followingLimits = {
  /** Jobs that one job runs after, and that run after one job. */
  upstreamsMax: 1_000,
  dependantsMax: 100_000,
  /** In all: each takes some hundred bytes of memory in each node. */
  dependenciesMax: 2_000_000,
  /** Unused ends that a join keeps of one job, and that all joins keep beyond one per job. Replicas must agree on both for good. */
  endsPerDependencyMax: 8,
  extraEndsMax: 1_000_000,
  /** Dependants that are told of an end by one entry, so that a wide fan holds no loop. Replicas must agree on it for good. */
  dependantsPerEntryMax: 512,
  /** Jobs that are deleted together with the one that they run after, by one entry. */
  deletedTogetherMax: 512,
  dependantsNamedMax: 10,
  graphNodesMax: 1_000,

  alertsMax: 64,
  /** Events that an alert tells in full; the others are counted. */
  alertEventsMax: 20,
  alertEveryDefaultMs: 300_000,
  alertEveryMinMs: 10_000,
  overdueMinMs: 1_000,
  /** How often a leader looks for what no entry tells, and how long a member is in trouble before that is told. */
  lookoutMs: 10_000,
  troubleMs: 60_000,
  /** How often it is asked what becomes of a test. */
  alertPollMs: 250,
  /** An alert waits until nothing new has come for so long, and no longer than that: a storm is one message. */
  alertQuietMs: 1_000,
  alertQuietMaxMs: 15_000,
  /** With the default retry policy: how long a message is retried, how long a request may take, and how many messages may be live. */
  alertPatienceMs: 86_400_000,
  alertRequestTimeoutMs: 60_000,
  alertMessagesMax: 8,
  /** The longest that the events of a failed message wait for the next one, unless the alert sends less often than that. */
  alertResendMaxMs: 300_000,
  /** A message without a failed attempt is late after this long. Replicas must agree on this and the four above for good. */
  alertLateMs: 60_000,
  /** How long a late message is shown, and how many live messages of one alert are read to show what is stuck. */
  alertLateShownMs: 86_400_000,
  alertMessagesShownMax: 64,

  /** Discord takes 2,000 characters, PagerDuty 1,024 for a title. */
  alertTextMaxChars: 1_800,
  alertTitleMaxChars: 200,
  /** Of a response that refuses a message: how much is searched for the reason, and how much of that is quoted. */
  alertReasonReadBytes: 8_192,
  alertReasonMaxChars: 200,
  /** Places in one payload that are filled with what an alert tells. */
  alertPlacesMax: 32,

  /** Of the mail server: to be found and to take a connection; to greet, which some put off against junk; and to answer anything later. */
  emailConnectTimeoutMs: 10_000,
  emailGreetingTimeoutMs: 60_000,
  emailReplyTimeoutMs: 120_000,
  /** Of the OAuth token endpoint. */
  emailTokenTimeoutMs: 20_000,
  emailTokenMaxBytes: 262_144,
  emailRecipientsMax: 100,
  emailSubjectMaxChars: 900,

  /** What an execution gives back, as JSON, is kept up to this size. */
  resultMaxBytes: 4_096,
  /** What a command is told of those before it: the system passes no more in one piece. */
  upstreamTextMaxBytes: 98_304,
  /** Many targets take no more than 8 KiB of headers together. */
  upstreamHeaderMaxBytes: 4_096,
  /** Dead letters that one request names, and how many of them are on their way together. */
  redrivesMax: 1_000,
  redrivesAtOnce: 64,

  errorGroupsMax: 100,
  /** A node remembers why at least this many of the latest attempts were retried. */
  attemptErrorsPerGeneration: 2_048,
  /** Kinds of errors that are counted to find the most frequent ones. */
  errorKindsMax: 10_000,
} as const;
