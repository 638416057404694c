// The bounds of fetching output from other members, and of the details in an alert's message. Part of `limits`.

export const messageLimits = {
  /** Questions for output that one member has open with another, and that can wait behind those. See outputReadersMax. */
  outputQuestionsOpenMax: 3,
  outputQuestionsWaitingMax: 1_024,
} as const;
