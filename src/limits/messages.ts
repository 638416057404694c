// Limits for fetching output from other members, and for the details in alert messages.

export const messageLimits = {
  /** Output requests in flight from one member to another, and how many more can queue. See outputReadersMax. */
  outputQuestionsOpenMax: 3,
  outputQuestionsWaitingMax: 1_024,

  /** How long to wait for the failure details in an alert message, and the extra time if a worker fetches them through a member. */
  alertFetchMs: 2_000,
  alertFetchRelayMs: 500,
  /** How many failed runs one message describes in detail, and how much of their output it quotes. */
  alertRunsMax: 3,
  alertOutputLines: 20,
  alertOutputLineMaxChars: 200,
  /** Sized for Microsoft Teams, which allows 28 KB per message. A character takes up to three bytes. */
  alertDetailsMaxChars: 8_000,
  slackTextMaxChars: 3_000,
  discordTextMaxChars: 2_000,
  /** The length of the note that says a message is late or that an earlier one failed. */
  alertNoteMaxChars: 240,
  alertLateMs: 60_000,
  dashboardUrlMaxChars: 200,
} as const;
