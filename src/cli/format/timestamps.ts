// Formats times for the CLI, except with --json. A terminal gets local time. Pipes and files get UTC in a stable format for scripts.

import { DAY_MS } from "../../base/duration.ts";
import { roughDuration } from "../durations.ts";

/** Formats a time. If output is piped, returns `piped`, which defaults to text like "2026-11-21 09:30:00Z". */
export type ShowTime = (instant: string | null | undefined, piped?: string) => string;

type Env = Readonly<Record<string, string | undefined>>;
type LocalTime = { readonly weekday: string; readonly day: string; readonly time: string; readonly zone: string };

/** Several locales are tried, because each knows only its own region's time zone abbreviations: PST, CET, AEST, IST. */
const LOCALES = ["en-US", "en-GB", "en-AU", "en-IN"];
const formats = new Map<string, Intl.DateTimeFormat>();

function partsOf(atMs: number, timeZone: string | undefined, locale: string): Partial<Record<Intl.DateTimeFormatPartTypes, string>> {
  const key = `${locale} ${timeZone}`;
  const format =
    formats.get(key) ??
    new Intl.DateTimeFormat(locale, {
      timeZone,
      timeZoneName: "short",
      weekday: "short",
      year: "numeric",
      month: "2-digit",
      day: "2-digit",
      hourCycle: "h23",
      hour: "2-digit",
      minute: "2-digit",
      second: "2-digit",
    });
  formats.set(key, format);
  return Object.fromEntries(format.formatToParts(atMs).map(({ type, value }) => [type, value]));
}

/** Converts `instant` to `zone`, which defaults to the system's zone. Returns undefined if this machine doesn't know the zone. */
function localTime(instant: string, zone: string | undefined): LocalTime | undefined {
  const atMs = Date.parse(instant);
  try {
    const { weekday = "", year, month, day, hour, minute, second, timeZoneName: offset = "" } = partsOf(atMs, zone, "en-US");
    const nameIn = (locale: string): string => partsOf(atMs, zone, locale).timeZoneName ?? "";
    const knowing = LOCALES.find((locale) => /^[A-Z]+$/.test(nameIn(locale)));
    const name = knowing === undefined ? offset.replace("GMT", "UTC") : nameIn(knowing);
    return { weekday, day: `${year}-${month}-${day}`, time: `${hour}:${minute}:${second}`, zone: name };
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Uses the zone named by TZ. Falls back on the system's zone, because TZ may hold a POSIX rule or a path instead of a name. */
function ownTime(instant: string, env: Env): LocalTime | undefined {
  return localTime(instant, env["TZ"]) ?? localTime(instant, undefined);
}

export function timesFor(isTerminal: boolean, env: Env): ShowTime {
  return (instant, piped) => {
    if (!instant) return "";
    const local = isTerminal ? ownTime(instant, env) : undefined;
    if (local !== undefined) return `${local.day} ${local.time} ${local.zone}`;
    return piped ?? `${new Date(instant).toISOString().slice(0, 19).replace("T", " ")}Z`;
  };
}

/** Parses a time copied from terminal output, like "2026-11-21 10:30:00 CET". Returns undefined for any other text. */
export function instantOfShown(text: string, env: Env): string | undefined {
  const asUtc = ({ day, time }: Pick<LocalTime, "day" | "time">): number => Date.parse(`${day}T${time}Z`);
  const [, day = "", time = ""] = /^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) \S+$/.exec(text) ?? [];
  const localMs = asUtc({ day, time });
  if (Number.isNaN(localMs)) return undefined;
  // Try the UTC offsets of the day before and the day after, because near a DST transition either could be right.
  const candidates = [localMs - DAY_MS, localMs + DAY_MS].flatMap((nearMs) => {
    const near = ownTime(new Date(nearMs).toISOString(), env);
    return near === undefined ? [] : new Date(localMs - (asUtc(near) - nearMs)).toISOString();
  });
  return candidates.find((instant) => timesFor(true, env)(instant) === text);
}

/** Returns text like "Mon 2026-11-23 09:00:00 Europe/Berlin, in 1 d 22 h". With `env`, adds the local time if it differs. */
export function upcomingText(instant: string, zone: string, nowMs: number, env: Env | undefined): string {
  const inMs = Date.parse(instant) - nowMs;
  const distance = inMs < 0 ? `${roughDuration(-inMs)} ago` : `in ${roughDuration(inMs)}`;
  const there = localTime(instant, zone);
  if (there === undefined) return `${instant} UTC, ${distance}`;
  const here = (env && ownTime(instant, env)) ?? there;
  const isSameDay = here.day === there.day;
  const own = isSameDay && here.time === there.time ? "" : ` (${isSameDay ? "" : `${here.weekday} `}${here.time} ${here.zone} your time)`;
  return `${there.weekday} ${there.day} ${there.time} ${zone}${own}, ${distance}`;
}

/** Reformats the timestamps in a server message, except for quoted ones and examples. */
export function withTimes(text: string, time: ShowTime): string {
  return text.replace(/(?<=\b(?:at|since|until) )\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/g, (instant) => time(instant, instant));
}
