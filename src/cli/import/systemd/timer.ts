// Reads systemd timers and their services (see systemd.timer(5)). Each timer becomes a job of the same name. A timer becomes several jobs
// if its triggers don't fit into one schedule. Those jobs share a concurrency key, because systemd never runs a service twice at once.

import { formatDuration, parseDuration } from "../../../base/time.ts";
import type { NewJob } from "../../../client/index.ts";
import { limits } from "../../../limits.ts";
import type { ImportedFile, ImportedJob, RefusedEntry } from "../imported-jobs.ts";
import { reasonIn, unreadable } from "../cron-fields.ts";
import { descriptionOf } from "../crontab/variables.ts";
import type { CrontabOptions } from "../crontab/crontab.ts";
import type { Fields } from "../unknown-values.ts";
import { idOfName } from "../derive-ids.ts";
import { NEEDS_A_PLACE } from "../placement.ts";
import { unitText } from "./exec-lines.ts";
import type { TimerUnits } from "./unit-files.ts";
import { droppedKeys, readSetting, UnitReader } from "./unit-reader.ts";
import { checkRunAs, formerUserOf, guardsOf, serviceFieldsOf } from "./service.ts";
import { parseCalendarEvent, timeSpanMs, type OnCalendarEvent } from "./on-calendar.ts";

type Note = (text: string) => void;
/** If a timer becomes several jobs, `suffix` keeps their ids distinct. `delayMs` delays the start of the command. */
type Trigger = { readonly suffix: string; readonly fields: Fields; readonly delayMs?: number; readonly hasDefaultZone?: boolean };
type TimerJob = Pick<ImportedJob, "job" | "hasDefaultZone" | "formerUser">;

const AT_BOOT = ["OnBootSec", "OnStartupSec", "OnActiveSec"];
const INTERVALS = ["OnUnitActiveSec", "OnUnitInactiveSec"];
const TRIGGERS = ["OnCalendar", ...INTERVALS, ...AT_BOOT];

export function readTimers(timers: readonly TimerUnits[], options: CrontabOptions): ImportedFile {
  const jobs: ImportedJob[] = [];
  const refused: RefusedEntry[] = [];
  const notes = new Set<string>();
  const services = timers.map(({ serviceName }) => serviceName);
  for (const units of timers) {
    const origin = { line: units.line, text: units.timer.name };
    const own: string[] = [];
    try {
      jobs.push(...convertTimer(units, services, options, (text) => own.push(text)).map((each) => ({ ...origin, ...each })));
      for (const text of own) notes.add(`${origin.text}: ${text}`);
    } catch (error) {
      refused.push({ ...origin, reason: reasonIn(error) });
    }
  }
  return { jobs, refused, notes: [...notes] };
}

/** `services` are those of all timers in the file. */
function convertTimer(
  units: TimerUnits,
  services: readonly string[],
  { timezone, prefix, place, runAs }: CrontabOptions,
  note: Note,
): TimerJob[] {
  const name = units.timer.name.replace(/\.timer$/, "");
  const timer = new UnitReader(units.timer);
  const triggers = triggersOf(timer, timezone, note);
  const service = new UnitReader(requireService(units, name));
  if (place === undefined && triggers.some(({ suffix }) => suffix === "boot")) throw unreadable(NEEDS_A_PLACE);
  if (runAs !== undefined) checkRunAs(service, runAs);
  const jobId = `${prefix}${idOfName(name)}`;
  const described = [service, timer].map((each) => each.last("Unit", "Description")).find((text) => text !== undefined) ?? "";
  const description = descriptionOf(described.replace(/%[%inNpI]/g, (specifier) => unitText(specifier, service.unit).literal ?? ""));
  // Every-node jobs get no concurrency key, because keys are cluster-wide and one node would block the others.
  const isShared = triggers.length > 1 && place?.isEveryNode !== true;
  const jobs = triggers.map(({ suffix, fields, delayMs = 0, hasDefaultZone = false }, at) => {
    const wait = delayMs === 0 ? [] : [`sleep ${Math.ceil(delayMs / 1000)}`];
    const work = serviceFieldsOf(service, [...wait, ...guardsOf(timer)]);
    const isFirstOfKind = triggers.findIndex((each) => each.suffix === suffix) === at;
    const id = at === 0 ? jobId : `${jobId}-${isFirstOfKind ? suffix : at + 1}`;
    // A job with a delay begins by sleeping, so it needs a longer timeout. It gets no concurrency key, because it would block the timer's
    // other jobs while it sleeps.
    const own = delayMs === 0 ? isShared && { concurrency_key: jobId } : { timeout: extendTimeout(String(work["timeout"]), delayMs) };
    return { job: { job_id: id, ...work, ...fields, ...own, ...description } as NewJob, hasDefaultZone, formerUser: formerUserOf(service) };
  });
  if (jobs.length > 1) {
    const mayOverlap = jobs.some(({ job }) => job.concurrency_key === undefined) ? ", whose runs can overlap" : "";
    note(`its triggers become the jobs ${jobs.map(({ job }) => job.job_id).join(" and ")}${mayOverlap}`);
  }
  const dropped = droppedKeys([...timer.unused(), ...service.unused()], { own: [units.timer.name, units.serviceName], others: services });
  if (dropped.length > 0) note(`not imported: ${dropped.join(", ")}`);
  return jobs;
}

function extendTimeout(timeout: string, delayMs: number): string {
  return formatDuration(Math.min(limits.timeoutMaxMs, parseDuration(timeout, "timeout") + delayMs));
}

function requireService({ service, serviceName }: TimerUnits, name: string): NonNullable<TimerUnits["service"]> {
  const print = `systemctl cat ${name || "NAME"}.timer ${name === "" ? "NAME.service" : serviceName} | pawl job import -`;
  if (name === "") throw unreadable(`the timer has no name here; import its file, or use \`${print}\``);
  if (name.endsWith("@")) throw unreadable(`it is a template; import a link to it that names the instance, like ${name}main.timer`);
  if (!serviceName.endsWith(".service")) throw unreadable(`it starts ${serviceName}, and only a service has a command`);
  if (service !== undefined) return service;
  throw unreadable(`its command is in ${serviceName}, which is missing; put that file next to the timer, or use \`${print}\``);
}

function triggersOf(timer: UnitReader, timezone: string, note: Note): Trigger[] {
  for (const key of [...TRIGGERS, "Unit", "AccuracySec", "RemainAfterElapse"]) timer.last("Timer", key);
  // An empty value resets all earlier triggers, of any kind.
  const all = timer.unit.settings.filter(({ section, key }) => section === "Timer" && TRIGGERS.includes(key));
  const set = all.slice(all.findLastIndex(({ value }) => value === "") + 1);
  const named = (keys: readonly string[]): typeof set => set.filter(({ key }) => keys.includes(key));
  const spanOf = ({ key, value }: (typeof set)[number]): number => readSetting(key, value, finiteSpanMs);
  const events = named(["OnCalendar"]).map(({ key, value }) => readSetting(key, value, (text) => parseCalendarEvent(text, timezone)));
  const [intervals, boots] = [named(INTERVALS), named(AT_BOOT)];
  if (set.length === 0) throw unreadable("it has no OnCalendar=, OnBootSec= or other trigger");
  if (intervals.length > 1) throw unreadable("it has several intervals that reset each other; keep only one");
  const triggers = calendarTriggers(events, timer, note);
  for (const interval of intervals) {
    const every = formatDuration(spanOf(interval));
    const isAfterEnd = interval.key === "OnUnitInactiveSec";
    const schedule = isAfterEnd ? { every, after_end: true } : { every, ...jitterOf(timer, note) };
    triggers.push({ suffix: "interval", fields: { schedule, overlap: isAfterEnd ? "skip" : overlapOf(timer) } });
    const others = [...new Set(set.filter((each) => each !== interval).map(({ key }) => key))].join(" or ");
    if (boots.length > 0) note(`${boots.map(({ key }) => key).join(" and ")} only starts the interval, so there is no extra run at boot`);
    else if (others !== "") note(`the interval isn't reset by runs from ${others}`);
  }
  for (const boot of intervals.length === 0 ? boots : []) {
    triggers.push({ suffix: "boot", fields: { schedule: { at_boot: true } }, delayMs: spanOf(boot) });
    if (boot.key !== "OnBootSec") note(`${boot.key} counts from when the machine boots`);
  }
  return triggers;
}

function finiteSpanMs(text: string): number {
  const spanMs = timeSpanMs(text);
  if (spanMs > limits.everyMaxMs) throw unreadable("this is too long for a schedule");
  return spanMs;
}

/** Puts events that cover the same years into one trigger. Starts another trigger when one has as many schedules as a job allows. */
function calendarTriggers(events: readonly OnCalendarEvent[], timer: UnitReader, note: Note): Trigger[] {
  const misfire = { policy: timer.flag("Timer", "Persistent") ? "fire_once" : "skip" };
  const groups: OnCalendarEvent[][] = [];
  for (const event of new Map(events.map((each) => [JSON.stringify([each.rule, each.window]), each])).values()) {
    const hasSameWindow = (other: OnCalendarEvent): boolean => JSON.stringify(other.window) === JSON.stringify(event.window);
    const group = groups.find((each) => each.length < limits.schedulesPerJobMax && each.every(hasSameWindow));
    if (group === undefined) groups.push([event]);
    else group.push(event);
  }
  return groups.map((group) => {
    const rules = group.length === 1 ? group[0]?.rule : { any_of: group.map(({ rule }) => rule) };
    const schedule = { ...rules, ...group[0]?.window, ...jitterOf(timer, note) };
    const hasDefaultZone = group.some((each) => each.hasDefaultZone);
    return { suffix: "calendar", fields: { schedule, overlap: overlapOf(timer), misfire }, hasDefaultZone };
  });
}

/** The default is "queue", to match systemd. If a timer fires while its service is running, systemd runs it again afterward. */
function overlapOf(timer: UnitReader): string {
  return timer.flag("Timer", "DeferReactivation") ? "skip" : "queue";
}

function jitterOf(timer: UnitReader, note: Note): Fields {
  const spanOf = (key: string): number => timer.all("Timer", key, timeSpanMs).at(-1) ?? 0;
  const [delayMs, offsetMs] = [spanOf("RandomizedDelaySec"), spanOf("RandomizedOffsetSec")];
  const isFixed = timer.flag("Timer", "FixedRandomDelay") || delayMs === 0;
  if (delayMs + offsetMs < limits.jitterMinMs) return {};
  if (!isFixed) note("the random delay is chosen once, as with FixedRandomDelay=yes");
  if (delayMs + offsetMs > limits.jitterMaxMs) note("the random delay is capped at one day");
  return { jitter: formatDuration(Math.min(delayMs + offsetMs, limits.jitterMaxMs)) };
}
