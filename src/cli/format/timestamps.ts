// Formats times for the CLI, except with --json. A terminal gets local time. Pipes and files get UTC in a stable format for scripts.

import { DAY_MS } from "../../base/duration.ts";
import { localTime, localTimeText, type LocalTime } from "../../base/local-time.ts";
import { roughDuration } from "../durations.ts";

export { withTimes } from "../../base/local-time.ts";

/** Formats a time. If output is piped, returns text like "2026-11-21 09:30:00Z". */
export type ShowTime = (instant: string | null | undefined) => string;

type Env = Readonly<Record<string, string | undefined>>;

/** Uses the zone named by TZ. Falls back on the system's zone, because TZ may hold a POSIX rule or a path instead of a name. */
export function ownTime(instant: string, env: Env): LocalTime | undefined {
  return localTime(instant, env["TZ"]) ?? localTime(instant, undefined);
}

export function timesFor(isTerminal: boolean, env: Env): ShowTime {
  return (instant) => {
    if (!instant) return "";
    const local = isTerminal ? ownTime(instant, env) : undefined;
    if (local !== undefined) return localTimeText(local);
    return `${new Date(instant).toISOString().slice(0, 19).replace("T", " ")}Z`;
  };
}

const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const SHOWN_TIME = /\b((\d{4})-(\d\d)-(\d\d)) (\d\d:\d\d)(:\d\d)(?= [A-Z])/g;
const SHORT_TIME = /^(?:([A-Z][a-z]{2}) (\d\d?) |(\d{4}-\d\d-\d\d) )?(\d\d:\d\d)(:\d\d)? (\S+)$/;

/** Shortens a terminal's times to "10:30:00 CET" for today, "Nov 23 10:30 CET" for this year, and else "2027-11-23 10:30 CET". */
export function withShortTimes(text: string, now: LocalTime | undefined): string {
  return text.replace(SHOWN_TIME, (_, date: string, year: string, month: string, day: string, time: string, seconds: string) => {
    if (date === now?.day) return time + seconds;
    return now?.day.startsWith(year) ? `${MONTHS[Number(month) - 1]} ${Number(day)} ${time}` : `${date} ${time}`;
  });
}

/** Undoes that. A time with a date and seconds, and any other text, stay as they are. */
export function withLongTime(text: string, now: LocalTime | undefined): string {
  const [, month, day = "", date, time, seconds, zone] = SHORT_TIME.exec(text) ?? [];
  if (now === undefined || zone === undefined || (month ?? date ?? seconds) === undefined) return text;
  const inYear = month && `${now.day.slice(0, 4)}-${String(MONTHS.indexOf(month) + 1).padStart(2, "0")}-${day.padStart(2, "0")}`;
  return `${date ?? inYear ?? now.day} ${time}${seconds ?? ":00"} ${zone}`;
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
export function upcomingText(instant: string, zone: string, nowMs: number, env: Env | undefined, event?: string): string {
  const inMs = Date.parse(instant) - nowMs;
  const distance = inMs < 0 ? `${roughDuration(-inMs)} ago` : `in ${roughDuration(inMs)}`;
  const there = localTime(instant, zone);
  if (there === undefined) return `${timesFor(false, {})(instant)}, ${distance}`;
  const here = (env && ownTime(instant, env)) ?? there;
  const isSameDay = here.day === there.day;
  const own = isSameDay && here.time === there.time ? "" : ` (${isSameDay ? "" : `${here.weekday} `}${here.time} ${here.zone} your time)`;
  const ahead = event === undefined ? undefined : localTime(event, zone);
  const reason = ahead && `, for the event at ${ahead.day === there.day ? "" : `${ahead.weekday} ${ahead.day} `}${ahead.time}`;
  return `${there.weekday} ${there.day} ${there.time} ${zone}${own}, ${distance}${reason ?? ""}`;
}
