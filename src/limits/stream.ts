// Limits of the stream between the Node.js library and a member.

export const streamLimits = {
  /** The library opens a stream after this many requests that could have used one, so that a short script pays for none. */
  requestsBeforeUpgrade: 8,
  /** How long it stays with HTTP after an upgrade has failed. */
  upgradePauseMs: 60_000,
  /** Larger bodies would hold up other requests. They go over HTTP, except for batches of jobs, which have a second stream. */
  bodyMaxBytes: 65_536,
  batchMaxBytes: 262_144,
  /** How many requests can be open on one stream. The library sends any more over HTTP. */
  requestsMax: 256,
  /** The library closes an unused stream after this long, well before the member does. */
  idleMs: 30_000,
  /** It gives up a stream whose member doesn't answer a ping for this long. A call with somewhere else to go has left by then. */
  pingMs: 3_000,
} as const;
