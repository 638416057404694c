// Limits for fetching output from other members, and for the details in alert messages.

export const messageLimits = {
  /**
   * How many requests for output a member may have open to one peer, and how many more may be queued. The peer itself accepts at most
   * `outputReadersMax` reads at a time.
   */
  outputQuestionsOpenMax: 3,
  outputQuestionsWaitingMax: 1_024,

  /** How long an alert may spend fetching failure details. A worker gets extra time, because it has to ask through a member. */
  alertFetchMs: 2_000,
  alertFetchRelayMs: 500,
  /** How many failed runs one message describes in detail, and how much of their output it quotes. */
  alertRunsMax: 3,
  alertOutputLines: 20,
  alertOutputLineMaxChars: 200,
  /** The maximum length of a message's details. Microsoft Teams allows 28 KB per message, and a character takes up to three bytes. */
  alertDetailsMaxChars: 8_000,
  slackTextMaxChars: 3_000,
  discordTextMaxChars: 2_000,
  /** A message carries a note if it is late or if an earlier message failed. This is the note's maximum length. */
  alertNoteMaxChars: 240,
  alertLateMs: 60_000,
  dashboardUrlMaxChars: 200,
} as const;
