// `pawl calendar`: imports, lists and deletes holiday calendars.

import type { Command } from "commander";
import { DAY_MS } from "../../base/duration.ts";
import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { Weekday } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { weekdayNames } from "../../schedule/holidays.ts";
import { zoneOf } from "../../schedule/zone.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { collect } from "../flags/job-fields.ts";
import type { EventChoice } from "../import/icalendar/icalendar.ts";
import { readWholeText } from "../import/source.ts";
import { counted, plain } from "../output.ts";
import { calendarTable, holidayTable } from "../views.ts";
import { advice } from "../../base/values.ts";

const examples = `
Examples:
  pawl calendar import de-by holidays.ics --weekend SAT,SUN
  pawl job add --id report --cron "0 9 * * *" --calendar de-by -- ./report.sh`;

/** As many as a year usually has, and some more. */
const HOLIDAYS_LISTED = 40;

type ImportOptions = GlobalOptions & Pick<EventChoice, "only" | "except"> & { readonly weekend?: string; readonly tz?: string };

export function addCalendar(program: Command, context: Context): void {
  const calendar = program.command("calendar").description("manage holidays on which jobs don't run");
  calendar
    .command("import")
    .argument("<name>")
    .argument("<file>", "an iCalendar file; - for standard input")
    .description("replace a calendar's holidays with the all-day events in a file")
    .option("--weekend <days>", "weekly days off, like SAT,SUN, or `none`; unchanged by default")
    .option("--tz <zone>", "the calendar's time zone, if the file writes whole days in UTC and names none")
    .option("--only <pattern>", "take only events with this name, category or description; * matches any text; repeatable", collect)
    .option("--except <pattern>", "leave out such events; repeatable", collect)
    .addHelpText("after", examples)
    .action(async (name: string, file: string, options: ImportOptions) => {
      await importDays(context, name, file, options);
    });
  calendar
    .command("ls")
    .description("list calendars with their next holidays")
    .action(async (options: GlobalOptions) => {
      const calendars = await context.connect(options).calendars.list();
      if (options.json) return context.out.json(calendars);
      const { head, rows } = calendarTable(calendars);
      context.out.table(head, rows);
    });
  const get = calendar.command("get").argument("<name>").description("show a calendar's days off");
  get.action(async (name: string, options: GlobalOptions) => {
    const found = await context.connect(options).calendars.get(name);
    if (options.json) return context.out.json(found);
    const { head, rows } = holidayTable(found);
    context.out.table(head, rows);
  });
  const remove = calendar.command("rm").argument("<name>").description("delete a calendar that no job uses");
  remove.action(async (name: string, options: GlobalOptions) => {
    const done = await context.connect(options).calendars.remove(name);
    if (options.json) context.out.json(done);
    else context.out.line(`calendar ${name} deleted`);
  });
}

async function importDays(context: Context, name: string, file: string, options: ImportOptions): Promise<void> {
  const { io, out } = context;
  const typed = options.weekend === undefined ? undefined : parseWeekend(options.weekend);
  if (options.tz !== undefined) zoneOf(options.tz);
  const { daysOffIn, withWholeCharacters } = await import("../import/icalendar/icalendar.ts");
  const text = await readWholeText(file, io, withWholeCharacters);
  const nowMs = io.system.wallMs();
  const { dates, timed, untilYear } = daysOffIn(text, nowMs, options.tz, options);
  const shown = timed.slice(0, limits.importErrorsShown);
  for (const event of shown) io.stderr.write(`${event}: ignored, because it isn't an all-day event\n`);
  if (timed.length > shown.length) io.stderr.write(`and ${timed.length - shown.length} more events were ignored\n`);
  if (dates.length === 0) {
    const why = `the file has no ${timed.length === 0 ? "" : "all-day "}events dated last year or later`;
    throw new PawlError("unprocessable", `${why}; the calendar is unchanged`);
  }
  const client = context.connect(options);
  // Keep the calendar's current weekend days, because holiday files don't include them.
  const weekend = typed ?? (await client.calendars.get(name).catch(ignoreErrors("not_found")))?.weekend ?? [];
  const set = await client.calendars.set(name, { dates, weekend });
  if (options.json) return out.json(set);
  out.line(`calendar ${name} has ${counted(set.dates.length, "holiday")}, the last on ${dates.at(-1)?.date}${weekendText(set.weekend)}`);
  const [today = "", inAYear = ""] = [nowMs, nowMs + 366 * DAY_MS].map((ms) => new Date(ms).toISOString().slice(0, 10));
  const coming = dates.filter(({ date }) => date >= today && date < inAYear);
  for (const { date, name: own = "" } of coming.slice(0, HOLIDAYS_LISTED)) out.line(`  ${date} ${plain(own)}`.trimEnd());
  if (coming.length > HOLIDAYS_LISTED)
    out.line(`  and ${coming.length - HOLIDAYS_LISTED} more within a year; see ${advice`calendar get ${name}`}`);
  if (set.never_due !== undefined) {
    const { count, job_ids: ids } = set.never_due;
    const jobs = `${ids.map(plain).join(", ")}${count > ids.length ? ` and ${count - ids.length} more` : ""}`;
    io.stderr.write(`these jobs will never run, because all their scheduled times fall on days off: ${jobs}\n`);
  }
  if (untilYear !== undefined) io.stderr.write(`recurring holidays are included up to ${untilYear}; import the file again before then\n`);
}

function parseWeekend(text: string): Weekday[] {
  if (text === "none") return [];
  return text.split(",").map((typed) => {
    const day = weekdayNames.find((name) => typed.trim().toUpperCase().startsWith(name));
    if (day !== undefined) return day;
    throw new PawlError("invalid", `--weekend: ${JSON.stringify(typed)} is not a day of the week; expected days like SAT,SUN`);
  });
}

function weekendText(weekend: readonly Weekday[]): string {
  return weekend.length === 0 ? "" : `, and every ${weekend.join(", ")} off`;
}
