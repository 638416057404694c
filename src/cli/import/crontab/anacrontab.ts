// Reads an anacrontab. Each line gives a period in days, but no time of day. The job is therefore scheduled for the time when anacron would
// start it if the machine were always on. After an outage, Pawl's default misfire policy runs the job once to catch up, just as anacron
// does.

import { formatDuration } from "../../../base/time.ts";
import type { NewJob } from "../../../client/index.ts";
import type { ImportedFile, ImportedJob, RefusedEntry, SourceLine } from "../imported-jobs.ts";
import { reasonIn, unreadable, zoneField } from "../cron-fields.ts";
import { CRON_SETTING, anacronLineOf, cronLineOf } from "./line.ts";
import { CronSettings, onceWithoutLimit } from "./variables.ts";
import type { CrontabOptions } from "./crontab.ts";
import type { Fields } from "../unknown-values.ts";
import { idOfName } from "../derive-ids.ts";

/** `startMinutes` is when anacron starts, counted from midnight. `randomMinutes` is its longest random delay. */
type AnacronStart = { readonly startMinutes: number; readonly randomMinutes: number };

/** Debian starts anacron at 07:30. If START_HOURS_RANGE is set, anacron starts one minute into that range, via cron.hourly. */
const USUAL_START_MINUTES = 7 * 60 + 30;
const DAY_MINUTES = 24 * 60;
/** Periods are measured from this fixed day, so the result doesn't depend on when a file is imported. */
const FIRST_DAY = "2024-01-01";
const days: ReadonlyMap<string, string> = new Map([
  ["1", "* * *"],
  ["@daily", "* * *"],
  ["7", "* * MON"],
  ["@weekly", "* * MON"],
  ["@monthly", "1 * *"],
  ["@yearly", "1 1 *"],
  ["@annually", "1 1 *"],
]);
const NOTES = [
  "anacron has no fixed times: these jobs start when anacron would start them on a machine that is always on. Weekly jobs run on " +
    "Monday, monthly jobs on the 1st. After an outage, they catch up at any hour",
  "unlike with anacron -s, these jobs don't wait for each other",
];

export function isAnacrontab(text: string): boolean {
  const lines = linesOf(text).map((line) => line.text);
  const [first = ""] = lines;
  const isAnacron = (line: string): boolean => anacronLineOf(line) !== undefined;
  const hasNoCronLine = lines.every((line) => isAnacron(line) || cronLineOf(line) === undefined);
  return (isAnacron(first) || CRON_SETTING.test(first)) && lines.some(isAnacron) && hasNoCronLine;
}

export function readAnacrontab(text: string, { timezone, prefix, owner: formerUser }: CrontabOptions): ImportedFile {
  const jobs: ImportedJob[] = [];
  const refused: RefusedEntry[] = [];
  const notes: string[] = [];
  const settings = new CronSettings();
  const lineOfId = new Map<string, number>();
  let start: AnacronStart = { startMinutes: USUAL_START_MINUTES, randomMinutes: 0 };
  for (const origin of linesOf(text)) {
    try {
      const [, , , name, value = ""] = CRON_SETTING.exec(origin.text) ?? [];
      if (name === "START_HOURS_RANGE" || name === "RANDOM_DELAY") start = { ...start, ...startOf(name, value) };
      else if (name !== undefined) notes.push(...settings.set(origin, name, value));
      if (name !== undefined) continue;
      const [period = "", delay, identifier = "", run] = anacronLineOf(origin.text) ?? [];
      if (run === undefined) throw unreadable("expected a period in days, a delay in minutes, a name and a command");
      const jobId = `${prefix}${idOfName(identifier)}`;
      if (lineOfId.has(jobId)) throw unreadable(`line ${lineOfId.get(jobId)} has the same name`);
      const schedule = scheduleOf(period.replace(/^0+(?=\d)/, ""), Number(delay), start, timezone);
      const payload = settings.payloadOf({ run, input: undefined });
      const job = { job_id: jobId, job_type: "shell", schedule, payload, overlap: "skip", ...onceWithoutLimit } as NewJob;
      lineOfId.set(jobId, origin.line);
      jobs.push({ ...origin, job, hasDefaultZone: true, formerUser });
    } catch (error) {
      refused.push({ ...origin, reason: reasonIn(error) });
    }
  }
  return { jobs, refused, notes: [...notes, ...NOTES.slice(0, jobs.length)] };
}

function linesOf(text: string): SourceLine[] {
  const lines: SourceLine[] = [];
  let open: SourceLine | undefined;
  for (const [at, part] of `${text}\n`.split("\n").entries()) {
    const whole = { line: open?.line ?? at + 1, text: `${open?.text ?? ""}${part}` };
    open = part.endsWith("\\") ? { ...whole, text: whole.text.slice(0, -1) } : undefined;
    if (open === undefined) lines.push({ ...whole, text: whole.text.trim() });
  }
  return lines.filter((line) => line.text !== "" && !line.text.startsWith("#"));
}

function startOf(name: string, value: string): Partial<AnacronStart> {
  if (name === "RANDOM_DELAY") {
    if (/^\d+$/.test(value) && Number(value) <= DAY_MINUTES) return { randomMinutes: Number(value) };
    throw unreadable(`expected 0 to ${DAY_MINUTES} minutes`);
  }
  const [, from, to] = /^(\d{1,2})-(\d{1,2})$/.exec(value) ?? [];
  if (Number(from) < Number(to) && Number(to) <= 24) return { startMinutes: Number(from) * 60 + 1 };
  throw unreadable("expected a range of hours, like 3-22");
}

function scheduleOf(period: string, delayMinutes: number, { startMinutes, randomMinutes }: AnacronStart, timezone: string): Fields {
  const minutes = startMinutes + delayMinutes;
  if (minutes >= DAY_MINUTES) throw unreadable(`a delay of ${delayMinutes} minutes moves it into the next day; shorten the delay`);
  const [hour, minute] = [Math.floor(minutes / 60), minutes % 60];
  const jitter = randomMinutes === 0 ? {} : { jitter: formatDuration(randomMinutes * 60_000) };
  if (days.has(period)) return { cron: `${minute} ${hour} ${days.get(period)}`, ...zoneField(timezone), ...jitter };
  if (!/^[1-9]\d{0,3}$/.test(period)) throw unreadable("expected a period of 1 to 9999 days, @daily, @weekly, @monthly or @yearly");
  const time = [hour, minute].map((part) => String(part).padStart(2, "0")).join(":");
  return { every: `P${period}D`, anchor: `${FIRST_DAY}T${time}`, timezone, ...jitter };
}
