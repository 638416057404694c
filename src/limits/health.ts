// Thresholds and bounds of the cluster's health check.

import { DAY_MS, HOUR_MS, MINUTE_MS } from "../base/duration.ts";

export const healthLimits = {
  diskLow: { minBytes: 2 ** 30, minInodes: 10_000 },
  /** A forecast needs this long a watch of the disk. It warns `diskForecastReach` times as far ahead, and later a week. */
  diskWatchedMinMs: 10 * MINUTE_MS,
  diskForecastReach: 48,
  diskWarningMs: 7 * DAY_MS,
  /** The share of a limit at which the warning begins. */
  nearShare: 0.9,
  /** A certificate or token is critical this long before it expires. A token stays critical for as long afterward. */
  expiryCriticalMs: 7 * DAY_MS,
  /** A token with a lifetime of up to this long was meant to expire. */
  shortLivedMs: 7 * DAY_MS,
  workerTokenNoticeMs: HOUR_MS,
  /** A calendar in use warns this long before its last holiday. */
  calendarNoticeMs: 14 * DAY_MS,
  /** A hold that lasts this long may have lost its outbox sender. */
  longHoldMs: 10 * MINUTE_MS,
  /** During a deployment, a newer process soon follows an outdated caller of `setSchedules`. */
  outdatedSetMs: 60_000,
  /** A due run that no limit holds is stuck after this long. A pod gets longer, to pull its image or wait for a new machine. */
  stuckMs: MINUTE_MS,
  podStuckMs: 5 * MINUTE_MS,
  /** How many attempts in a row must have been handed back. One that lasted longer than the maximum had started. */
  handBacksMin: 3,
  handBackMaxMs: MINUTE_MS,
  /** An attempt that outlasts the last one by this much has probably started. */
  handBackGraceMs: 10_000,
  /** A member that has just started needs a moment to link with all others. */
  linkGraceMs: 5_000,
  /** A clock counts as wrong only if this many beats in a row say so. */
  skewSamples: 4,
  /** How many findings of one condition the leader reports, and how many of those a caller is shown. */
  findingsMax: 1_000,
  shownMax: 10,
  /** How many findings of one condition raise an alert. */
  alertedMax: 100,
  /** Problems that often end by themselves must last this many times longer before they raise an alert. */
  slowAlertFactor: 15,
  /** For this many groups of runs that can't start, the check explains why. */
  examplesMax: 20,
  /** Counts of waiting runs are cached if counting took longer than this. */
  cheapCountMs: 5,
  secretsPerPage: 100,
  /** How often secrets are checked again while some are unreadable. */
  secretsRescanMs: 2_000,
  /** How long the note about a concurrency key with two rates stays. */
  mixedRatesMs: 600_000,
} as const;
