// Limits for HTTP jobs whose target hangs (H58) or is unreachable (H59).

import { DAY_MS, HOUR_MS, MINUTE_MS } from "../base/duration.ts";

export const targetLimits = {
  waitMinMs: 1_000,
  waitMaxMs: 365 * DAY_MS,

  /** The pauses of a one-off job without a retry policy after a 502 or 503. */
  firstRestartPauseMs: 30_000,
  lastRestartPauseMs: 5 * MINUTE_MS,

  // Apply reads these seven, so a change needs a new state version.
  /** A request frees its slot once it has gone unanswered for this long. Up to `freedMax` do so on each node. */
  unansweredMs: 5_000,
  freedMax: 2_048,
  /** The wait of a one-off job without a retry policy. */
  defaultWaitMs: 10 * MINUTE_MS,
  nameMaxChars: 300,
  /** After a request that wasn't sent, a run pauses this long for each attempt that hasn't counted, up to the maximum. */
  pauseStepMs: 1_000,
  pauseMaxMs: MINUTE_MS,
  /** Beyond this many uncounted attempts, the next one gets the same number again. That leaves half of `requeuesMax` for other causes. */
  numberedMax: 5_000,

  /** A request this old makes the leader tell targets apart, for `waryMs`. It is less than a connection may take to time out. */
  slowMs: 4_000,
  waryMs: MINUTE_MS,
  /** How many targets the leader remembers to have answered, and how many results it samples for that in each look while it isn't wary. */
  answeredMax: 10_000,
  samplesPerLook: 16,
  /** The definitions that are parsed for their targets: in a plan for each namespace, and to explain a wait. Small ones cost as much. */
  readsPerPlanBytes: 512 * 1_024,
  readsPerViewBytes: 4 * 1_024 * 1_024,
  readMinBytes: 1_024,

  /** How many unreachable targets a node remembers. Runs for any others keep trying, with the pauses above. */
  targetsMax: 1_000,
  /** The pause between probes. With a lookup and a connection that both time out, they are still less than a minute apart. */
  probeMinMs: 1_000,
  probeMaxMs: 45_000,
  /** A node forgets a target that no run has tried for this long. If runs still wait, the leader then sends it one. */
  forgetMs: HOUR_MS,
  /** The same for a URL in a secret, which may have been corrected. Only a run finds that out. */
  forgetSecretMs: MINUTE_MS,
  /** How often a node repeats its report, and how long the leader believes one. */
  reportMs: 2_000,
  reportValidMs: 15_000,
  /** How often the leader looks for runs to release: after a change, and otherwise. Each look takes longer with many runs. */
  releaseMs: 1_000,
  lookMs: 10_000,
  /** Beyond this many waiting runs, those looks become rarer in proportion. */
  runsPerLook: 200_000,
  releasedMax: 16_384,
  /** A run that was released still counts as stuck for this long, since it may only be trying the target. */
  trialMs: 15_000,
} as const;
