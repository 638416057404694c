// The occurrences of a recurrence rule. rrule-temporal expands it in local time without a zone, because it would drop the times that DST
// skips. cron.ts then applies the zone and the job's DST policy.
// (R1) Only a submission counts from DTSTART or searches in vain. COUNT is stored as a last time, and a stored rule is known to match.

import { RRuleTemporal } from "rrule-temporal";
import { toText } from "rrule-temporal/totext";
import { DAY_MS } from "../base/duration.ts";
import { Kept } from "../base/kept.ts";
import { formatDay } from "../base/time.ts";
import type { GapPolicy, OverlapPolicy, RruleSpec } from "../definition/spec.ts";
import { limits } from "../limits.ts";
import { CronSchedule, type LocalTimes } from "./cron.ts";
import { NEVER } from "./matcher.ts";
import type { DueTimes } from "./next.ts";
import { dayOf, linesOf, partsText, readRecurrence, refused, timesPerDay, type Recurrence } from "./rrule-lines.ts";
import { Together } from "./together.ts";
import { zoneOf, zoneText } from "./zone.ts";

/** Long enough for a leap day, and short enough for a quick refusal. */
const HOURLY_HORIZON_YEARS = 4;
/** A rule that is searched more often than this is being walked through, so it is expanded many times at once. */
const LONE_SEARCHES = 3;
const EXPANDED_MAX = 96;
/** The planner goes over a turn's events more than once, so a walk keeps this many behind it. */
const KEPT_MAX = limits.eventsPerTurnMax + EXPANDED_MAX;
/** About what a compiled rule takes in memory, besides its dates. */
const RULE_BYTES = 4_096;

const compiled = new Kept<string, { readonly times: DueTimes; readonly bytes: number }>(limits.rrulesKeptMaxBytes, ({ bytes }) => bytes);

function floating(localMs: number): Temporal.ZonedDateTime {
  return new Temporal.ZonedDateTime(BigInt(localMs) * 1_000_000n, "UTC");
}

/** The search is bounded by `untilMs`, so the library's own limits, which throw, are out of reach. */
function expander({ startMs, parts }: Recurrence, untilMs?: number): RRuleTemporal {
  try {
    return new RRuleTemporal({
      rruleString: partsText(parts),
      dtstart: floating(startMs),
      ...(untilMs !== undefined && { until: floating(untilMs) }),
      tzid: "UTC",
      strict: true,
      cache: false,
      maxIterations: Number.MAX_SAFE_INTEGER,
      maxCandidateEvaluations: Number.MAX_SAFE_INTEGER,
    });
  } catch (error) {
    throw refused(`RFC 5545 says that ${(error as Error).message.replace(/MUST(?: NOT)?/, (words) => words.toLowerCase())}`);
  }
}

/** The local times that the rule matches, up to its COUNT and `untilMs`. DTSTART may not be one of them. */
export function ruleTimes(recurrence: Recurrence, untilMs: number): number[] {
  const { count = Number.POSITIVE_INFINITY } = recurrence;
  return expander(recurrence, untilMs)
    .all((_, index) => index < count)
    .map(({ epochMilliseconds }) => epochMilliseconds);
}

export function parseRrule(
  given: string | readonly string[],
  timezone: string | undefined,
  gap: GapPolicy,
  overlap: OverlapPolicy,
): RruleSpec {
  const recurrence = readRecurrence(given, timezone);
  const { parts, count, zone } = recurrence;
  if (parts.size > 0) checkMatches(recurrence);
  const lastMs = count === undefined ? undefined : lastCounted(recurrence, count);
  return { kind: "rrule", lines: linesOf(recurrence), ...(lastMs !== undefined && { lastMs }), timezone: zone, gap, overlap };
}

function checkMatches(recurrence: Recurrence): void {
  const { startMs, parts } = recurrence;
  const years = parts.get("FREQ") === "HOURLY" ? HOURLY_HORIZON_YEARS : limits.scheduleHorizonYears;
  if (expander(recurrence, startMs + years * 366 * DAY_MS).next(floating(startMs), true) !== null) return;
  throw refused(`RRULE:${partsText(parts)} matches no time within ${years} years of DTSTART`, "unprocessable");
}

/** DTSTART is the first occurrence, even if it doesn't match the rule. */
function lastCounted(recurrence: Recurrence, count: number): number {
  const { startMs } = recurrence;
  const rule = expander(recurrence);
  const matching = rule.matches(floating(startMs)) ? count : count - 1;
  const last = matching === 0 ? null : rule.with({ count: matching }).previous(floating(limits.rruleEndMs), true);
  return last?.epochMilliseconds ?? startMs;
}

export function compileRrule({ lines, lastMs, timezone, gap, overlap }: RruleSpec): DueTimes {
  const key = `${timezone} ${gap} ${overlap} ${lines.join(" ")}`;
  const known = compiled.get(key);
  if (known !== undefined) return known.times;
  const recurrence = readRecurrence(lines, timezone);
  const local = new CronSchedule(new Occurrences(recurrence, lastMs), false, zoneOf(timezone), gap, overlap);
  const instants: DueTimes = { nextAfter: (afterMs) => recurrence.addedInstants.find((atMs) => atMs > afterMs) };
  const times = recurrence.addedInstants.length === 0 ? local : new Together([local, instants]);
  compiled.add(key, { times, bytes: RULE_BYTES + 4 * key.length });
  return times;
}

class Occurrences implements LocalTimes {
  readonly needsNoHorizon = true;
  private readonly rule: RRuleTemporal | undefined;
  private readonly listed: readonly number[];
  private readonly excluded: ReadonlySet<number>;
  private readonly excludedDays: ReadonlySet<number>;
  private readonly expandedMs: number;
  private searches = 0;
  /** All of the rule's times from `fromMs` to the last of these. */
  private times: readonly number[] = [];
  private fromMs = 0;

  constructor(recurrence: Recurrence, lastMs = recurrence.untilMs ?? limits.rruleEndMs) {
    const { startMs, parts, added } = recurrence;
    const hasBegun = lastMs >= startMs;
    this.rule = parts.size > 0 && hasBegun ? expander(recurrence, lastMs) : undefined;
    this.listed = hasBegun ? [startMs, ...added].sort((a, b) => a - b) : added;
    this.excluded = new Set(recurrence.excluded);
    this.excludedDays = new Set(recurrence.excludedDays);
    this.expandedMs = Math.ceil(EXPANDED_MAX / timesPerDay(parts)) * DAY_MS;
  }

  firstFrom(second: number): number {
    for (let fromMs = second * 1000; ;) {
      const atMs = Math.min(this.ruleFrom(fromMs), firstOf(this.listed, fromMs) ?? NEVER);
      if (this.excludedDays.has(dayOf(atMs))) fromMs = dayOf(atMs) + DAY_MS;
      else if (this.excluded.has(atMs)) fromMs = atMs + 1000;
      else return atMs / 1000;
    }
  }

  private ruleFrom(fromMs: number): number {
    const known = fromMs < this.fromMs ? undefined : firstOf(this.times, fromMs);
    if (known !== undefined || this.rule === undefined) return known ?? NEVER;
    const firstMs = this.rule.next(floating(fromMs), true)?.epochMilliseconds ?? NEVER;
    const isWalked = ++this.searches > LONE_SEARCHES && firstMs !== NEVER;
    const later = isWalked ? this.rule.between(floating(firstMs), floating(firstMs + this.expandedMs)) : [];
    if (isWalked && later.length === 0) this.searches = 0;
    const earlier = fromMs === (this.times.at(-1) ?? NEVER) + 1000 ? this.times.slice(-KEPT_MAX) : [];
    this.fromMs = earlier.length === 0 ? fromMs : earlier.length === KEPT_MAX ? (earlier[0] as number) : this.fromMs;
    this.times = [...earlier, firstMs, ...later.map(({ epochMilliseconds }) => epochMilliseconds)];
    return firstMs;
  }
}

function firstOf(sorted: readonly number[], fromMs: number): number | undefined {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((sorted[middle] as number) < fromMs) low = middle + 1;
    else high = middle;
  }
  return sorted[low];
}

/** For example, "Every 2 weeks on Monday at 9 AM, beginning with 2027-03-01, 5 times, except 1 date, Europe/Berlin". */
export function rruleInWords({ lines, timezone }: RruleSpec): string {
  const recurrence = readRecurrence(lines, timezone);
  const { startMs, parts, count, untilMs, added, addedInstants, excluded, excludedDays } = recurrence;
  const dates = (word: string, size: number): string => (size === 0 ? "" : `${word} ${size} ${size === 1 ? "date" : "dates"}`);
  const rule = parts.size === 0 ? "" : toText(expander(recurrence), "en", { excludeTzAbbreviation: true });
  const start = formatDay(dayOf(startMs) / DAY_MS);
  return [
    rule === "" ? `On ${start} at ${floating(startMs).toPlainTime().toString()}` : `E${rule.slice(1)}, beginning with ${start}`,
    count === undefined ? "" : count === 1 ? "once" : `${count} times`,
    untilMs === undefined ? "" : `until ${formatDay(dayOf(untilMs) / DAY_MS)}`,
    dates("plus", added.length + addedInstants.length),
    dates("except", excluded.length + excludedDays.length),
    zoneText(timezone),
  ]
    .filter((part) => part !== "")
    .join(", ");
}
