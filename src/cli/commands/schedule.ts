// Owns: `pawl schedule`: when an expression fires, computed here (next) or by a server (preview). Only a server knows the days of a
// calendar.
// What is said besides the instants goes to standard error.

import { Option } from "commander";
import type { Command } from "commander";
import { withoutPhrase } from "../../api/job-input/phrases.ts";
import { scheduleSpecOf } from "../../api/job-input/schedule.ts";
import { PawlError } from "../../base/errors.ts";
import { formatInstant, parseInstant } from "../../base/time.ts";
import type { Schedule } from "../../client/index.ts";
import type { CalendarUse, GapPolicy, OverlapPolicy } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import { hashText } from "../../base/checksum.ts";
import { holidayPolicies, namedCalendarDays } from "../../schedule/holidays.ts";
import type { HolidayPolicy } from "../../schedule/holidays.ts";
import { daysOffNote, EXAMPLE_ID, exampleNote } from "../../schedule/previewnotes.ts";
import { compileSchedule, parseCron, scheduleOfJob, timezoneOf } from "../../schedule/schedule.ts";
import type { DueTimes, ScheduleSpec } from "../../schedule/schedule.ts";
import { hasHash } from "../../schedule/spread.ts";
import { scheduleInWords } from "../../schedule/words.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import { upcomingText } from "../format/timestamps.ts";
import { addScheduleReset } from "./schedule-reset.ts";

type NextOptions = GlobalOptions & {
  readonly tz?: string;
  readonly after?: string;
  readonly count: string;
  readonly dstGap: GapPolicy;
  readonly dstOverlap: OverlapPolicy;
  readonly calendar?: string;
  readonly onHoliday?: HolidayPolicy;
  readonly jobId?: string;
};

type Times = { readonly instants: readonly string[]; readonly notes: readonly string[]; readonly zone?: string | undefined };

export function addSchedule(program: Command, context: Context): void {
  const schedule = program.command("schedule").description("check when a cron expression or a schedule in words fires");
  withOptions(schedule.command("next").argument("<expression>"))
    .description("print the next runs; only --calendar needs a server")
    .addHelpText("after", '\nExamples:\n  pawl schedule next "0 9 * * 1-5" --tz Europe/Berlin\n  pawl schedule next "Mondays at noon"')
    .action(async (expression: string, _options: unknown, command: Command) => {
      const options = command.optsWithGlobals<NextOptions>();
      show(expression, await computed(expression, options, context), options, context);
    });
  withOptions(schedule.command("preview").argument("<expression>"))
    .description("ask a server for the next runs")
    .action(async (expression: string, _options: unknown, command: Command) => {
      const options = command.optsWithGlobals<NextOptions>();
      show(expression, await previewed(expression, options, context), options, context);
    });
  addScheduleReset(schedule, context);
}

function withOptions(command: Command): Command {
  const gap = new Option("--dst-gap <policy>", "for times that daylight saving time skips");
  const overlap = new Option("--dst-overlap <policy>", "for times that daylight saving time repeats");
  return command
    .option("--tz <zone>", "time zone, like Europe/Berlin; UTC by default")
    .option("--after <time>", "start after this time; now by default")
    .option("--count <n>", "how many runs to print", "5")
    .option("--calendar <name>", "leave out this calendar's holidays")
    .addOption(new Option("--on-holiday <policy>", "move to a working day; skip by default").choices(holidayPolicies))
    .option("--job-id <id>", "the job id that decides what an H stands for")
    .addOption(gap.choices(["run_at_gap_end", "skip"]).default("run_at_gap_end"))
    .addOption(overlap.choices(["first", "second", "both"]).default("first"));
}

/** UTC instants strictly after --after, else after now; fewer than --count when the schedule ends. */
async function computed(expression: string, options: NextOptions, context: Context): Promise<Times> {
  if (isPhrase(expression)) return ofPhrase(expression, options, context);
  const isExample = options.jobId === undefined && hasHash(expression);
  const idHash = hashText(options.jobId ?? EXAMPLE_ID);
  const rule = parseCron(expression, options.tz, options.dstGap, options.dstOverlap, idHash);
  const count = countOf(options.count);
  const afterMs = options.after === undefined ? context.io.system.wallMs() : parseInstant(options.after, "--after");
  const calendar = await calendarOf(options, context);
  const spec: ScheduleSpec = calendar === undefined ? rule : { kind: "any", of: [rule], calendar };
  const found = firstTimes(compileSchedule(spec), afterMs, count);
  const notes = [isExample ? exampleNote : undefined, daysOffNote(spec, afterMs, found.at(-1))];
  return { instants: found.map(formatInstant), notes: notes.filter((note) => note !== undefined) };
}

/** No cron expression begins with a word, a time of day or a date. */
function isPhrase(text: string): boolean {
  return /^\s*(?:[a-z]{2,}(?:[ ,-]|$)|\d+(?::|st|nd|rd|th| ?[ap]m| [a-z]{4,}|\/\d+ at\b)|\d{4}-)/i.test(text);
}

async function ofPhrase(phrase: string, options: NextOptions, context: Context): Promise<Times> {
  const nowMs = context.io.system.wallMs();
  const body = withoutPhrase(timesOf(phrase, options), { nowMs });
  if (body.at_boot === true) return { instants: [], notes: ["At boot, which has no fixed times"] };
  if ((body.calendar ?? options.calendar ?? options.onHoliday) !== undefined) return previewed(phrase, options, context);
  const spec = scheduleSpecOf(body);
  const schedule = options.jobId === undefined ? compileSchedule(spec) : scheduleOfJob(spec, hashText(options.jobId));
  const afterMs = options.after === undefined ? nowMs - 1 : parseInstant(options.after, "--after");
  const found = firstTimes(schedule, afterMs, Math.min(countOf(options.count), body.max_executions ?? Number.POSITIVE_INFINITY));
  return { instants: found.map(formatInstant), notes: [scheduleInWords(spec)], zone: spec.kind === "at" ? options.tz : timezoneOf(spec) };
}

function firstTimes(schedule: DueTimes, afterMs: number, count: number): number[] {
  const found: number[] = [];
  let atMs = schedule.nextAfter(afterMs);
  for (; atMs !== undefined && found.length < count; atMs = schedule.nextAfter(atMs)) found.push(atMs);
  return found;
}

/** An interval refuses DST policies, so a phrase only gets them if they aren't the defaults. */
function timesOf(expression: string, { tz, dstGap: gap, dstOverlap: overlap }: NextOptions): Schedule {
  const zone = tz === undefined ? {} : { timezone: tz };
  if (!isPhrase(expression)) return { cron: expression, ...zone, dst: { gap, overlap } };
  return { when: expression, ...zone, ...((gap !== "run_at_gap_end" || overlap !== "first") && { dst: { gap, overlap } }) };
}

async function calendarOf(options: NextOptions, context: Context): Promise<CalendarUse | undefined> {
  const { calendar: name, onHoliday = "skip" } = options;
  if (name === undefined && options.onHoliday !== undefined) throw new PawlError("invalid", "--on-holiday needs --calendar");
  if (name === undefined) return undefined;
  const { dates, weekend } = await context.connect(options).calendars.get(name);
  return { name, onHoliday, days: namedCalendarDays(dates, weekend) };
}

async function previewed(expression: string, options: NextOptions, context: Context): Promise<Times> {
  const { calendar: name, onHoliday, jobId } = options;
  if (name === undefined && onHoliday !== undefined) throw new PawlError("invalid", "--on-holiday needs --calendar");
  const [result] = await context.connect(options).schedules.preview([{
    ...timesOf(expression, options),
    ...(name === undefined ? {} : { calendar: { name, ...(onHoliday === undefined ? {} : { on_holiday: onHoliday }) } }),
    ...(jobId === undefined ? {} : { job_id: jobId }),
    count: countOf(options.count),
    ...(options.after === undefined ? {} : { after: options.after }),
  }]);
  if (result && "next" in result) {
    const reading = isPhrase(expression) && result.text !== undefined ? [result.text] : [];
    return { instants: result.next, notes: [...reading, ...(result.notes ?? [])] };
  }
  throw new PawlError("invalid", result?.error.detail ?? "the server returned no result", { field: result?.error.field });
}

function countOf(text: string): number {
  const count = Number(text);
  if (/^\d{1,6}$/.test(text) && count >= 1 && count <= limits.previewCountMax) return count;
  throw new PawlError("invalid", `--count: expected 1 to ${limits.previewCountMax}, got ${JSON.stringify(text)}`);
}

/** An expression can name its own zone: "CRON_TZ=Asia/Tokyo 0 9 * * *". */
function zoneIn(expression: string, { tz }: NextOptions): string {
  return tz ?? /^\s*(?:CRON_)?TZ=(\S+)/.exec(expression)?.[1] ?? "UTC";
}

function show(expression: string, { instants, notes, zone }: Times, options: NextOptions, { io, out }: Context): void {
  const there = zone ?? zoneIn(expression, options);
  const forPeople = (instant: string): string => plain(upcomingText(instant, there, io.system.wallMs(), io.env));
  if (options.json) out.json(instants);
  else instants.forEach((instant) => out.line(io.stdout.isTTY === true ? forPeople(instant) : instant));
  for (const note of notes) io.stderr.write(`${plain(note)}\n`);
}
