// Parses English schedules such as "weekdays at 9:30", including every description that words.ts produces. Only the parsed schedule is
// stored, never the phrase, so extending the grammar can't affect existing jobs.

import { DAY_MS } from "../base/duration.ts";
import { PawlError } from "../base/errors.ts";
import { formatDuration, formatInstant } from "../base/time.ts";
import { limits } from "../limits.ts";
import { parseClauses, type ParsedPhrase } from "./phrases/clauses.ts";
import { instantOf, rulesOf, type PhraseRule } from "./phrases/rules.ts";
import { phraseError } from "./phrases/vocabulary.ts";
import { systemdAdvice } from "./dialects.ts";
import { instantOfLocal, localOf, localText, zoneNamed, zoneOf } from "./zone.ts";

export type PhraseSchedule = PhraseRule & {
  readonly at?: string;
  readonly after_end?: true;
  readonly at_boot?: true;
  readonly any_of?: readonly PhraseRule[];
  readonly start_at?: string;
  readonly end_at?: string;
  readonly jitter?: string;
  readonly max_executions?: number;
  readonly calendar?: NonNullable<ParsedPhrase["calendar"]>;
};

export type PhraseContext = {
  /** A time zone that was given separately. The phrase must not name a different one. */
  readonly timezone?: string | undefined;
  /** The fallback time zone, such as the job's current one. */
  readonly usualZone?: string | undefined;
  /** Required for relative times such as "in 2 hours". */
  readonly nowMs?: number | undefined;
};

const BOUNDS = ["start", "end", "jitterMs", "runsMax", "calendar", "once"] as const;
/** A cron expression with an optional time zone, as `pawl job ls` prints it. */
const CRON = /^(@(?!reboot)\w+|(?:[\d*?][^ :]* ){2}(?:\S+ ){2,3}?[\w*?#,/-]+?)(?: (UTC|[A-Za-z]+(?:\/[A-Za-z][\w+-]*)+))?$/;

/** Throws PawlError "invalid", naming the words that it can't read. */
export function readPhrase(phrase: string, context: PhraseContext = {}): PhraseSchedule {
  if (phrase.length > limits.phraseMaxChars) throw phraseError(`it has ${phrase.length} characters; the limit is ${limits.phraseMaxChars}`);
  if (context.timezone !== undefined) zoneOf(context.timezone);
  const texts = phrase
    .split(";")
    .map((part) => part.trim().replace(/\s+/g, " "))
    .filter((part) => part !== "");
  // Check the count before parsing, because hundreds of parts would stall the node.
  const max = limits.schedulesPerJobMax;
  if (texts.length > max + BOUNDS.length) throw phraseError(`it has ${texts.length} parts, and a job can have up to ${max} schedules`);
  texts.forEach(refuseSystemd);
  const crons = texts.map((text) => CRON.exec(text));
  const parts = texts.map((text, at): ParsedPhrase => (crons[at] ? zoneIn(crons[at][2]) : parseClauses(text)));
  const named = [...new Set(parts.flatMap(({ zone }) => zone ?? []))];
  const other = named.find((zone) => zone.toLowerCase() !== (context.timezone ?? zone).toLowerCase());
  if (other !== undefined) {
    const why = `the schedule names the time zone ${other}, but ${context.timezone} is given too. Leave one out`;
    throw new PawlError("invalid", `schedule.timezone: ${why}`, { field: "schedule.timezone" });
  }
  // In "Mondays at 9:00; Fridays at 17:00, Europe/Berlin", the zone at the end applies to both parts.
  const isOneZone = named.length === 1 && parts.findLast(isRule)?.zone !== undefined && named[0] !== "UTC";
  const shared = context.timezone ?? (isOneZone ? named[0] : context.usualZone);
  const once = parts.find(({ day, delayMs }) => (day ?? delayMs) !== undefined);
  if (once !== undefined) return { at: formatInstant(onceMs(once, parts.length, once.zone ?? shared ?? "UTC", context.nowMs)) };
  const untimed = untimedOf(parts, crons.some(Boolean));
  if (untimed !== undefined) return { ...untimed, ...boundsOf(parts, shared) };
  const rules = parts.flatMap((stated, at): PhraseRule[] => {
    const isInterval = Object.keys(stated).join() === "everyMs";
    // In "daily at 9:00 until 2027-03-01 at 18:00 Europe/Berlin", the time zone applies to 9:00 as well as to 18:00.
    const boundZone = (stated.times ?? stated.window) && (stated.end?.zone ?? stated.start?.zone);
    const [cron, zone] = [crons[at]?.[1], stated.zone ?? (isInterval && isOneZone ? context.timezone : (shared ?? boundZone))];
    if (cron !== undefined) return [{ cron, ...(zone !== undefined && { timezone: zone }) }];
    return isRule(stated) ? rulesOf(stated, zone, parts.find(({ start }) => start)?.start) : [];
  });
  const [first] = rules;
  if (first === undefined) throw phraseError('say when it runs, like "weekdays at 9:30", "every 15 minutes" or "in 2 hours"');
  return { ...(rules.length === 1 ? first : { any_of: rules }), ...boundsOf(parts, named[0] ?? shared) };
}

function refuseSystemd(text: string): void {
  const advice = systemdAdvice(text);
  if (advice !== undefined) throw phraseError(`${JSON.stringify(text)} is a systemd OnCalendar value; ${advice}`);
}

function zoneIn(name: string | undefined): ParsedPhrase {
  return name === undefined ? {} : { zone: zoneNamed(name) ?? name };
}

function ruleFields(stated: ParsedPhrase): string[] {
  return Object.keys(stated).filter((name) => !BOUNDS.some((bound) => bound === name));
}

function isRule(stated: ParsedPhrase): boolean {
  return ruleFields(stated).length > 0;
}

/** Handles the schedules that have no fixed times: "at boot" and "after each run ends". */
function untimedOf(parts: readonly ParsedPhrase[], hasCron: boolean): PhraseSchedule | undefined {
  if (parts.some(({ atBoot }) => atBoot)) {
    if (hasCron || parts.flatMap(Object.keys).length > 1) throw phraseError('"at boot" can\'t be combined with anything else');
    return { at_boot: true };
  }
  const { afterEndMs } = parts.find((part) => part.afterEndMs !== undefined) ?? {};
  if (afterEndMs === undefined) return undefined;
  if (hasCron || parts.flatMap(ruleFields).length > 1) throw phraseError('"after each run ends" can\'t be combined with days or times');
  return { every: formatDuration(afterEndMs), after_end: true };
}

function onceMs(stated: ParsedPhrase, parts: number, zone: string, nowMs: number | undefined): number {
  const { day, delayMs, times = [], zone: _, isShownForm: __, once: ___, ...others } = stated;
  const isAlone = parts === 1 && Object.keys(others).length === 0 && (day === undefined || delayMs === undefined);
  if (!isAlone || times.length > Number(day !== undefined)) {
    throw phraseError('a job that runs once takes one moment and nothing else. To repeat from a date on, write "starting 2027-01-05"');
  }
  if (day !== undefined && times.length === 0) throw phraseError('add the time of day, like "at 9:00"');
  const sinceMidnightMs = (times[0] ?? 0) * 1000;
  if (typeof day === "number") return instantOfLocal(day + sinceMidnightMs, zone);
  if (nowMs === undefined) throw phraseError("a relative time would mean something else each time the file is read. Give a date");
  if (delayMs !== undefined) {
    if (delayMs > limits.everyMaxMs) throw phraseError("that is too far ahead. Give a date");
    return nowMs + delayMs;
  }
  const todayMs = Math.floor(localOf(nowMs, zone) / DAY_MS) * DAY_MS;
  const atMs = instantOfLocal(todayMs + (day === "tomorrow" ? DAY_MS : 0) + sinceMidnightMs, zone);
  if (atMs < nowMs) throw phraseError(`${localText(atMs, zone)} has already passed`);
  return atMs;
}

function boundsOf(parts: readonly ParsedPhrase[], zone: string | undefined): PhraseSchedule {
  if (BOUNDS.some((name) => parts.filter((part) => name in part).length > 1)) {
    throw phraseError("a start, an end, a number of runs and a calendar apply to all schedules of a job, so give each only once");
  }
  const { start, end, jitterMs, runsMax, calendar, once } = Object.assign({}, ...parts) as ParsedPhrase;
  if (parts.some((part) => part.once && isRule(part))) throw phraseError('"once" needs a date, like "once, 2027-01-05 at 9:00"');
  if (once && (runsMax ?? 1) !== 1) throw phraseError(`"once" conflicts with "${runsMax} times"`);
  const max = once ? 1 : runsMax;
  if (max !== undefined && (max < 1 || max > limits.runsMax)) throw phraseError(`a job can run from 1 to ${limits.runsMax} times`);
  return {
    ...(start !== undefined && { start_at: instantOf(start, zone) }),
    // In "until 2027-03-01", the whole of that day is included.
    ...(end !== undefined && { end_at: instantOf(end.hasTime ? end : { ...end, localMs: end.localMs + DAY_MS - 1000 }, zone) }),
    ...(jitterMs !== undefined && { jitter: formatDuration(jitterMs) }),
    ...(max !== undefined && { max_executions: max }),
    ...(calendar !== undefined && { calendar }),
  };
}
