// Limits for `pawl dev` and its inbox.

export const devLimits = {
  devNodesMax: 7,
  devReadyMs: 60_000,
  devPollMs: 100,
  devStopMs: 4_000,
  devRedrawMs: 100,
  devAttemptsMax: 256,
  inboxMailsMax: 200,
  inboxTextMaxChars: 65_536,
  /** Per sender or recipient, including the display name. */
  inboxAddressMaxChars: 400,
} as const;
