// Limits that keep a waiting run from starving.

export const sharingLimits = {
  /** How long a run must be first in line before it can reserve the resource that it lacks. */
  claimAfterMs: 10_000,
  /** How many later runs with a higher priority or weight may overtake a run that has a reservation (a claim). */
  overtakesMax: 20,
  /** How often a waiting run tries to claim suitable nodes that no older run has claimed. */
  claimLookMs: 500,
  /** How many woken one-off jobs are remembered, to start them ahead of a backlog. */
  endedDelaysMax: 65_536,
  /** How many HTTP or email alerts a member may run beyond its slots. Apply reads this, so a change needs a new state version. */
  spareAlertSlots: 2,
  /** How many more rates, and turns, of concurrency keys are remembered than the cluster can have jobs. */
  keyTimesSpare: 4_096,
  /** Once this many keys of a line can start a run, its further runs wait in a backlog (planner/lines/line.ts). */
  openKeyLinesMax: 16_384,
  /** How soon a key looks again when there was no room for its rate. */
  rateRoomRetryMs: 1_000,
  /** A turn is kept for at least this long, because a job that became due before it may still be on its way. */
  turnKeptMs: 5_000,
  /** The leader looks for rates and turns to forget this often, in this many rows of each, and forgets up to this many. */
  keyUpkeepMs: 250,
  keyUpkeepRows: 32_768,
  keysForgottenPerEntryMax: 8_192,
  /** After an upgrade, how many jobs one entry gives their own key and window, and how many rows the leader searches for them. */
  unsharedPerEntryMax: 1_024,
  unshareLookRows: 131_072,
  /** Extra room for schedules while an upgrade takes the windows out of a full table. */
  schedulesSpare: 8_192,
  /** How many of its queues a namespace can set limits on, and how many it can pause. */
  ownQueuesMax: 1_000,
  /** Node numbers beyond `nodeNamesMax`, which only members get. */
  memberNamesSpare: 4_096,
  /** Pauses, settings and tokens can use this many idempotency keys beyond an hour's limit. */
  controlKeysSpare: 1_000_000,
} as const;
