// How clients and workers find out that a member is silent, and how many copies of a call they may send. Python's are in _silence.py.

export const silenceLimits = {
  /** Waits are counted in ticks, and a late tick counts at most double. A blocked event loop therefore can't make a member look silent. */
  tickMs: 250,
  /** A member is checked once a response is this late, and is silent if it doesn't answer for `checkMs`. */
  overdueMs: 1_000,
  checkMs: 1_000,
  /** How many connections a check tries: at first, and once the address is known to lead to several members. */
  checksMin: 3,
  /** The copy is then the eleventh request after the first, so a round-robin proxy sends it elsewhere. Every other check has one fewer. */
  checksMax: 10,
  /** A call that has used up its time on one silent member gets this long to reach another. */
  lastTryMs: 3_000,
  /** How many calls that have given up are stopped at once. */
  stopsAtOnceMax: 16,
  /** How long new calls avoid a silent address. */
  avoidMs: 30_000,
  /** A client looks for the leader among its addresses after this many responses of a follower, and at most this often. */
  followerResponsesMax: 32,
  leaderSearchEveryMs: 10_000,
  addressesMax: 256,
  membersPerAddressMax: 16,
  /** A client's budget of copies, and how long it takes to earn one more. */
  copiesMax: 64,
  copyEarnedMs: 500,
  copiesPerTryMax: 4,
  /** The longest body that is copied, in characters or bytes. On a slow link, a copy would halve the speed of its upload. */
  copiedBodyMax: 65_536,
  spareControllersMax: 64,
  /** The highest number that a copy of a change can have. */
  copyNumberMax: 9_999,
  /** An attached worker leaves a member after an unanswered check at most this often, since a slow link could look the same. */
  earlySwitchEveryMs: 60_000,
  /** If a member hasn't accepted a worker's connection after this long, the worker dials the next one too. */
  nextDialMs: 1_500,
  dialsMax: 6,
  /** Connections aren't used again once nothing was sent or answered for this long, by the wall clock. */
  quietMaxMs: 30_000,
} as const;
