// Owns: `pawl schedule`: when an expression fires, computed here (next) or by a server (preview). Only a server knows the days of a
// calendar.
// What is said besides the instants goes to standard error.

import { Option } from "commander";
import type { Command } from "commander";
import { checkEventsAhead, scheduleSpecOf, withoutPhrase } from "../../api/job-input/schedule.ts";
import { PawlError } from "../../base/errors.ts";
import { formatInstant, parseInstant } from "../../base/time.ts";
import type { Schedule } from "../../client/index.ts";
import type { GapPolicy, OverlapPolicy } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import { hashText } from "../../base/checksum.ts";
import { holidayPolicies, namedCalendarDays } from "../../schedule/holidays.ts";
import type { HolidayPolicy } from "../../schedule/holidays.ts";
import { daysOffNote, EXAMPLE_ID, exampleNote } from "../../schedule/previewnotes.ts";
import { timezoneOf, type ScheduleSpec } from "../../schedule/schedule.ts";
import { previewRuns } from "../../schedule/series.ts";
import { hasHash } from "../../schedule/spread.ts";
import { scheduleInWords } from "../../schedule/words.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { collect } from "../flags/job-fields.ts";
import { defined } from "../flags/payload.ts";
import { plain } from "../output.ts";
import { upcomingText } from "../format/timestamps.ts";
import { addScheduleReset } from "./schedule-reset.ts";

type NextOptions = GlobalOptions & {
  readonly rrule?: readonly string[];
  readonly before?: string;
  readonly tz?: string;
  readonly after?: string;
  readonly count: string;
  readonly dstGap: GapPolicy;
  readonly dstOverlap: OverlapPolicy;
  readonly calendar?: string;
  readonly onHoliday?: HolidayPolicy;
  readonly jobId?: string;
};

type Run = { readonly at: string; readonly event_time?: string | undefined };
type Times = { readonly runs: readonly Run[]; readonly notes: readonly string[]; readonly zone: string };

export function addSchedule(program: Command, context: Context): void {
  const schedule = program.command("schedule").description("check when a cron expression, a rule or a schedule in words fires");
  const showing = (find: typeof computed) => async (expression: string | undefined, _options: unknown, command: Command) => {
    const options = command.optsWithGlobals<NextOptions>();
    show(await find(scheduleOf(expression, options), options, context), options, context);
  };
  withOptions(schedule.command("next"))
    .description("print the next runs; only --calendar needs a server")
    .addHelpText("after", '\nExamples:\n  pawl schedule next "0 9 * * 1-5" --tz Europe/Berlin\n  pawl schedule next "Mondays at noon"')
    .action(showing(computed));
  withOptions(schedule.command("preview")).description("ask a server for the next runs").action(showing(previewed));
  addScheduleReset(schedule, context);
}

function withOptions(command: Command): Command {
  const gap = new Option("--dst-gap <policy>", "for times that daylight saving time skips");
  const overlap = new Option("--dst-overlap <policy>", "for times that daylight saving time repeats");
  return command
    .argument("[expression]")
    .option("--rrule <line>", "instead of an expression, a line of a recurrence rule; repeat it for each", collect)
    .option("--before <duration>", "run this long before each time")
    .option("--tz <zone>", "time zone, like Europe/Berlin; UTC by default")
    .option("--after <time>", "start after this time; now by default")
    .option("--count <n>", "how many runs to print", "5")
    .option("--calendar <name>", "leave out this calendar's holidays")
    .addOption(new Option("--on-holiday <policy>", "move to a working day; skip by default").choices(holidayPolicies))
    .option("--job-id <id>", "the job id that decides what an H stands for")
    .addOption(gap.choices(["run_at_gap_end", "skip"]).default("run_at_gap_end"))
    .addOption(overlap.choices(["first", "second", "both"]).default("first"));
}

/** An interval refuses DST policies, so a schedule only gets them if they aren't the defaults. */
function scheduleOf(expression: string | undefined, options: NextOptions): Schedule {
  const { rrule, before, tz: timezone, dstGap: gap, dstOverlap: overlap, calendar: name, onHoliday } = options;
  if ((expression === undefined) === (rrule === undefined)) throw new PawlError("invalid", "give either an expression or --rrule");
  if (name === undefined && onHoliday !== undefined) throw new PawlError("invalid", "--on-holiday needs --calendar");
  const times = expression === undefined ? { rrule } : isPhrase(expression) ? { when: expression } : { cron: expression };
  const dst = gap === "run_at_gap_end" && overlap === "first" ? undefined : { gap, overlap };
  return defined({ ...times, timezone, dst, before, calendar: name && defined({ name, on_holiday: onHoliday }) });
}

/** No cron expression begins with a word, a time of day or a date. */
function isPhrase(text: string): boolean {
  return /^\s*(?:[a-z]{2,}(?:[ ,-]|$)|\d+(?::|st|nd|rd|th| ?[ap]m| [a-z]{4,}|\/\d+ at\b)|\d{4}-)/i.test(text);
}

/** UTC instants strictly after --after, else after now; fewer than --count when the schedule ends. */
async function computed(given: Schedule, options: NextOptions, context: Context): Promise<Times> {
  const { jobId, after } = options;
  const nowMs = context.io.system.wallMs();
  const body = withoutPhrase(given, { nowMs });
  if (body.at_boot === true) return { runs: [], notes: ["At boot, which has no fixed times"], zone: "UTC" };
  if (given.when !== undefined && body.calendar !== undefined) return previewed(given, options, context);
  const spec = await withDays(scheduleSpecOf(body, jobId ?? EXAMPLE_ID), options, context);
  if (spec.kind === "any") checkEventsAhead(spec, nowMs);
  const afterMs = after === undefined ? nowMs - Number(given.when !== undefined) : parseInstant(after, "--after");
  const count = Math.min(countOf(options.count), body.max_executions ?? Number.POSITIVE_INFINITY);
  const found = [...previewRuns(spec, jobId === undefined ? undefined : hashText(jobId), afterMs, after === undefined).take(count)];
  const notes = [
    given.cron === undefined ? scheduleInWords(spec) : jobId === undefined && hasHash(given.cron) ? exampleNote : undefined,
    daysOffNote(spec, afterMs, found.at(-1)?.eventMs ?? found.at(-1)?.dueMs),
  ];
  const runs = found.map(({ dueMs, eventMs }) => ({ at: formatInstant(dueMs), ...(eventMs && { event_time: formatInstant(eventMs) }) }));
  return { runs, notes: notes.filter((note) => note !== undefined), zone: timezoneOf(spec) };
}

async function withDays(spec: ScheduleSpec, options: NextOptions, context: Context): Promise<ScheduleSpec> {
  if (spec.kind !== "any" || spec.calendar === undefined) return spec;
  const { dates, weekend } = await context.connect(options).calendars.get(spec.calendar.name);
  return { ...spec, calendar: { ...spec.calendar, days: namedCalendarDays(dates, weekend) } };
}

async function previewed(given: Schedule, options: NextOptions, context: Context): Promise<Times> {
  const asked = { ...given, ...defined({ job_id: options.jobId, count: countOf(options.count), after: options.after }) };
  const [result] = await context.connect(options).schedules.preview([asked]);
  if (result && "next" in result) {
    const runs = result.next.map((at, index) => ({ at, event_time: result.events?.[index] }));
    return { runs, notes: [...(given.cron === undefined ? [result.text] : []), ...(result.notes ?? [])], zone: zoneIn(given) };
  }
  throw new PawlError("invalid", result?.error.detail ?? "the server returned no result", { field: result?.error.field });
}

function countOf(text: string): number {
  const count = Number(text);
  if (/^\d{1,6}$/.test(text) && count >= 1 && count <= limits.previewCountMax) return count;
  throw new PawlError("invalid", `--count: expected 1 to ${limits.previewCountMax}, got ${JSON.stringify(text)}`);
}

/** An expression or a rule can name its own zone: "CRON_TZ=Asia/Tokyo 0 9 * * *". */
function zoneIn({ cron, rrule = [] }: Schedule): string {
  return /(?:^\s*(?:CRON_)?TZ|DTSTART\S*;TZID)="?([^\s:;"]+)/.exec(cron ?? [rrule].flat().join("\n"))?.[1] ?? "UTC";
}

function show({ runs, notes, zone }: Times, { json, before, tz = zone }: NextOptions, { io, out }: Context): void {
  const forPeople = ({ at, event_time: event }: Run): string => plain(upcomingText(at, tz, io.system.wallMs(), io.env, event));
  const forScripts = ({ at, event_time: event }: Run): string => (event === undefined ? at : `${at} ${event}`);
  if (json) out.json(before === undefined ? runs.map(({ at }) => at) : runs);
  else for (const run of runs) out.line(io.stdout.isTTY === true ? forPeople(run) : forScripts(run));
  for (const note of notes) io.stderr.write(`${plain(note)}\n`);
}
