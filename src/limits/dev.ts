// Owns: the bounds of `pawl dev` and of its inbox. Part of `limits`.

export const devLimits = {
  devNodesMax: 7,
  devReadyMs: 60_000,
  devPollMs: 100,
  devStopMs: 4_000,
  devRedrawMs: 100,
  devAttemptsMax: 256,
  inboxMailsMax: 200,
  inboxTextMaxChars: 65_536,
  /** Of the sender, and of each recipient, with their names. */
  inboxAddressMaxChars: 400,
} as const;
