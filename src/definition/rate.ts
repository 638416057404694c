// Rate limits, of queues and of concurrency keys. Both use GCRA: the only state is `freeAtMs`, when the next run would start if runs were
// evenly spaced.

/** Allows `count` starts per `perMs`, plus `burst` more after an idle period. */
export type Rate = { readonly count: number; readonly perMs: number; readonly burst: number };

/** A job's `rate`, like "100/1m". "100/m" means the same. */
export const RATE = "^([1-9]\\d{0,8})/([1-9]\\d{0,6})?([smhd])$";
const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** `text` matches `RATE`. */
export function rateOf(text: string, burst = 0): Rate {
  const [, count, units = "1", unit = ""] = new RegExp(RATE).exec(text) ?? [];
  return { count: Number(count), perMs: Number(units) * (UNIT_MS[unit] as number), burst };
}

/** How a state applies rates. Simulated timers are never late, so `pawl/testing` needs no slack either. */
export type RateRules = { hasSlack: boolean };

/** State versions fix these. Slower rates lose less to late timers than slack would cost them. */
const SLACK_MS = 25;
const SLACK_SPAN_MS = 1_000;
const SLACK_INTERVAL_MAX_MS = 100;
/** On a quiet machine, timers are this late, and a burst that covers this long loses nothing. Slack must cost no more than that. */
const SLACK_PER_START_MAX_MS = 1;
const SLACK_BURST_MAX_MS = 5;

/** How much lateness a backlog may make up, beyond what its burst covers. */
function slackOf({ count, perMs, burst }: Rate, { hasSlack }: RateRules): number {
  const burstMs = (burst * perMs) / count;
  if (!hasSlack || perMs / count > SLACK_INTERVAL_MAX_MS || burstMs >= SLACK_BURST_MAX_MS) return 0;
  const perSpanMs = Math.min(SLACK_MS, (SLACK_PER_START_MAX_MS * SLACK_SPAN_MS * count) / perMs);
  return Math.max(0, (perSpanMs * Math.min(perMs, SLACK_SPAN_MS)) / SLACK_SPAN_MS - burstMs);
}

/** The time that `starts` take. Slack stretches each period by at least itself, so no period can hold an extra start (H16.7). */
export function spanMs(rate: Rate, rules: RateRules, starts: number): number {
  return ((starts * rate.perMs) / rate.count) * (1 + slackOf(rate, rules) / Math.min(rate.perMs, SLACK_SPAN_MS));
}

/** The time from which a start at `nowMs` counts. A gap of more than twice the slack was idleness, which earns nothing. */
function countsFromMs(rate: Rate, rules: RateRules, freeAtMs: number, nowMs: number): number {
  const slackMs = slackOf(rate, rules);
  return Math.max(freeAtMs, nowMs - freeAtMs > 2 * slackMs ? nowMs : nowMs - slackMs);
}

/** When the rate next allows a start. `before` is the number of other runs assumed to start at `nowMs`. */
export function opensAtMs(rate: Rate, rules: RateRules, freeAtMs: number, before: number, nowMs: number): number {
  return Math.ceil((before === 0 ? freeAtMs : countsFromMs(rate, rules, freeAtMs, nowMs)) + spanMs(rate, rules, before - rate.burst));
}

export function nextFreeAtMs(rate: Rate, rules: RateRules, freeAtMs: number, startedAtMs: number): number {
  return countsFromMs(rate, rules, freeAtMs, startedAtMs) + spanMs(rate, rules, 1);
}
