// The occurrences of a recurrence rule: DTSTART, the times that RRULE matches and RDATE, less EXDATE. They are found in local time, and
// cron.ts then applies the zone and the job's DST policy. Only a submission counts from DTSTART, since COUNT is stored as a last time.

import { DAY_MS } from "../base/duration.ts";
import { Kept } from "../base/kept.ts";
import type { GapPolicy, OverlapPolicy, RruleSpec } from "../definition/spec.ts";
import { limits } from "../limits.ts";
import { CronSchedule, type LocalTimes } from "./cron.ts";
import { LongestGap } from "./longest-gap.ts";
import { NEVER } from "./matcher.ts";
import type { DueTimes } from "./next.ts";
import { dayOf, linesOf, partsText, readRecurrence, refused, storedRecurrence, type Recurrence } from "./rrule-lines.ts";
import { RuleMatcher } from "./rrule-matcher.ts";
import { ascending, firstOf } from "./sorted.ts";
import { Together } from "./together.ts";
import { zoneOf } from "./zone.ts";

/** About what a compiled rule takes in memory, besides its dates. */
const RULE_BYTES = 4_096;

const compiled = new Kept<string, { readonly times: DueTimes; readonly bytes: number }>(limits.rrulesKeptMaxBytes, ({ bytes }) => bytes);

function matcherOf({ startMs, parts }: Recurrence, untilMs: number): RuleMatcher {
  return new RuleMatcher(parts, startMs / 1000, untilMs / 1000);
}

/** The local times that the rule matches from `fromMs` to `untilMs`, regardless of its COUNT and UNTIL. DTSTART may not be one of them. */
export function* ruleTimes(recurrence: Recurrence, fromMs: number, untilMs: number): Generator<number> {
  const rule = matcherOf(recurrence, untilMs);
  for (let second = rule.firstFrom(fromMs / 1000); second !== NEVER; second = rule.firstFrom(second + 1)) yield second * 1000;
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
  const years = limits.scheduleHorizonYears;
  if (!ruleTimes(recurrence, startMs, startMs + years * 366 * DAY_MS).next().done) return;
  throw refused(`RRULE:${partsText(parts)} matches no time within ${years} years of DTSTART`, "unprocessable");
}

/** DTSTART is the first occurrence, even if it doesn't match the rule. */
function lastCounted(recurrence: Recurrence, count: number): number {
  const { startMs } = recurrence;
  const later = ruleTimes(recurrence, startMs + 1000, limits.rruleEndMs);
  return later.take(count - 1).reduce((_, atMs) => atMs, startMs);
}

export function compileRrule({ lines, lastMs, timezone, gap, overlap }: RruleSpec): DueTimes {
  const key = `${timezone} ${gap} ${overlap} ${lines.join(" ")}`;
  const known = compiled.get(key);
  if (known !== undefined) return known.times;
  const recurrence = storedRecurrence(lines);
  const { addedInstants } = recurrence;
  const local = new CronSchedule(new Occurrences(recurrence, lastMs), false, zoneOf(timezone), gap, overlap);
  const instants: DueTimes = { nextAfter: (afterMs) => [firstOf(addedInstants, Math.floor(afterMs) + 1)].find((atMs) => atMs !== NEVER) };
  const times = addedInstants.length === 0 ? local : new Together([local, instants]);
  compiled.add(key, { times, bytes: RULE_BYTES + 4 * key.length });
  return times;
}

function has(times: readonly number[], atMs: number): boolean {
  return times.length > 0 && atMs !== NEVER && firstOf(times, atMs) === atMs;
}

class Occurrences implements LocalTimes {
  readonly needsNoHorizon = true;
  private readonly rule: RuleMatcher | undefined;
  private readonly listed: readonly number[];
  private readonly excluded: readonly number[];
  private readonly excludedDays: readonly number[];
  /** The rule matches nothing from `fromMs` until `nextMs`. A search can cross centuries, so listed dates must not repeat it. */
  private fromMs = 0;
  private nextMs = -1;
  private readonly gap = new LongestGap();

  constructor(recurrence: Recurrence, lastMs = recurrence.untilMs ?? limits.rruleEndMs) {
    const { startMs, parts, added } = recurrence;
    const hasBegun = lastMs >= startMs;
    this.rule = parts.size > 0 && hasBegun ? matcherOf(recurrence, lastMs) : undefined;
    this.listed = hasBegun ? ascending([startMs, ...added]) : added;
    this.excluded = recurrence.excluded;
    this.excludedDays = recurrence.excludedDays;
  }

  firstFrom(second: number): number {
    for (let fromMs = second * 1000; ;) {
      const atMs = this.gap.has(fromMs) ? this.gap.endMs : Math.min(this.ruleFrom(fromMs), firstOf(this.listed, fromMs));
      if (has(this.excludedDays, dayOf(atMs))) fromMs = dayOf(atMs) + DAY_MS;
      else if (has(this.excluded, atMs)) fromMs = atMs + 1000;
      else return this.gap.note(second * 1000, atMs) / 1000;
    }
  }

  private ruleFrom(fromMs: number): number {
    if (fromMs >= this.fromMs && fromMs <= this.nextMs) return this.nextMs;
    this.fromMs = fromMs;
    this.nextMs = (this.rule?.firstFrom(fromMs / 1000) ?? NEVER) * 1000;
    return this.nextMs;
  }
}
