// The bounds of fetching output from other members, and of the details in an alert's message. Part of `limits`.

export const messageLimits = {
  /** Questions for output that one member has open with another, and that can wait behind those. See outputReadersMax. */
  outputQuestionsOpenMax: 3,
  outputQuestionsWaitingMax: 1_024,

  /** How long a message waits for the details of failed runs, and how much longer a worker waits for its member's answer. */
  alertFetchMs: 2_000,
  alertFetchRelayMs: 500,
  /** Failed runs that get details in one message, and how much of their output. */
  alertRunsMax: 3,
  alertOutputLines: 20,
  alertOutputLineMaxChars: 200,
  /** Teams takes 28 KB in all, and a character has up to three bytes. */
  alertDetailsMaxChars: 8_000,
  slackTextMaxChars: 3_000,
  discordTextMaxChars: 2_000,
  /** A line about the message itself: that it is late, or what an earlier one failed to deliver. */
  alertNoteMaxChars: 240,
  alertLateMs: 60_000,
  dashboardUrlMaxChars: 200,
} as const;
