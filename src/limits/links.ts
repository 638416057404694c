// Owns: the bounds of the links between nodes: frames, queues, silence, and what is asked about a node that knocks. Part of `limits`.

const MIB = 1024 * 1024;

export const linkLimits = {
  frameMaxBytes: 16 * MIB,
  linkQueueMaxBytes: 32 * MIB,
  snapshotQueueMaxBytes: 4 * MIB,
  linkIdleMaxMs: 10_000,
  linkReconnectMinMs: 50,
  linkReconnectMaxMs: 2_000,
  /** A peer whose last connection has ended is dialled this many times, this far apart, and then not without backoff for a while. */
  linkProbes: 3,
  linkProbeMs: 30,
  linkProbeRestMs: 1_000,
  linkSilenceMaxMs: 6_000,
  linkWindowBytes: 8 * MIB,
  linkConnectionsMax: 512,
  linkCloseMaxMs: 1_000,
  frameDepthMax: 16,
  frameItemsMax: 1_048_576,
  /** How long members are waited for that were asked about a stranger; how long their word counts: longer than it waits to knock again. */
  vouchPatienceMs: 1_000,
  vouchCountsMs: 10_000,

  /** How long a new cluster waits to begin, for members that have not been heard of: some are started a little later. */
  foundersAwaitedMs: 3_000,

  /** A node with a wrong certificate connects twice a second. */
  handshakeWarningEveryMs: 60_000,

  /** How often certificates that were replaced are looked for, and how long files may be amid being copied. */
  certificateLookMs: 10_000,
  certificateUnfitMs: 60_000,
  /** With a new authority links are made anew, one peer after the other with this in between. */
  linkRenewMs: 3_000,
  /** Then connections that were opened before are closed. */
  linkRenewMaxMs: 120_000,
};
