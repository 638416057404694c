// Detects which scheduler the input came from, and calls the matching reader. The input is either a whole file or one value from a YAML or
// JSON file.

import { basename, dirname, resolve } from "node:path";
import type { ImportedFile, SourceLine } from "../imported-jobs.ts";
import { readCompose, readOfeliaIni } from "./ofelia.ts";
import { dkronJobOf, isDkron } from "./dkron.ts";
import { recordIn, textIn, type Fields } from "../unknown-values.ts";
import { foreignValue, isEventBridge, isOfeliaIni, isQuartzXml } from "./detect.ts";
import { cronJobOf, isCronJob } from "./kubernetes.ts";
import { refuseEntry, safeName, Translations, type TranslationOptions } from "./translation.ts";
import { formatInstant, parseInstant, parseLocalTime } from "../../../base/time.ts";
import { convertQuartz, cronFieldsIn, onceIn, rateIn, type ConvertedCron } from "../../../schedule/quartz.ts";
import { typeable } from "../../../base/values.ts";
import { instantOfLocal } from "../../../schedule/zone.ts";

export class OtherFormats {
  private readonly translations = new Translations();
  private readonly templates = new Map<string, Fields>();
  private readonly text: string;
  private readonly folder: string | undefined;
  private readonly options: TranslationOptions;

  /** `name` is the file's path, or "standard input". */
  constructor(text: string, name: string, options: TranslationOptions) {
    this.text = text;
    this.folder = name === "standard input" ? undefined : basename(dirname(resolve(name)));
    this.options = options;
  }

  /** Reads an ofelia INI or Quartz XML file. Returns false for YAML and JSON, which go through `readValue` instead. */
  readWhole(): boolean {
    const read = isOfeliaIni(this.text) ? readOfeliaIni : isQuartzXml(this.text) ? readQuartzXml : undefined;
    read?.(this.text, this.options, this.translations);
    return read !== undefined;
  }

  /** Translates a value in another scheduler's format. Returns false if the format isn't recognized. */
  readValue(value: Fields, origin: SourceLine): boolean {
    const { translations, options, text, folder } = this;
    if ("job_type" in value) return false;
    if (isCronJob(value)) translations.add(origin, (note) => cronJobOf(value, options, note, this.templates));
    else if (isDkron(value)) translations.add(origin, (note) => dkronJobOf(value, options, note));
    else if (isEventBridge(value)) translations.add(origin, () => refuseEventBridge(value));
    else if (!readCompose({ value, text, folder }, options, translations)) {
      const reason = foreignValue(value);
      if (reason === undefined) return false;
      translations.refuse(origin, reason);
    }
    return true;
  }

  brought(): ImportedFile {
    return { ...this.translations.brought(), ...(this.templates.size > 0 && { templates: Object.fromEntries(this.templates) }) };
  }
}

// Reads EventBridge schedules and rules. None can be imported, because their targets exist only in AWS. Instead, the user gets a suggested
// `pawl job add` command for each entry.

function refuseEventBridge(value: Fields): never {
  const name = textIn(value, "Name") ?? "NAME";
  const expression = textIn(value, "ScheduleExpression")?.trim();
  if (expression === undefined) {
    if ("EventPattern" in value) refuseEntry("this EventBridge rule reacts to events, and has no schedule");
    refuseEntry("this list of EventBridge schedules has no times; import the output of `aws scheduler get-schedule` for each");
  }
  const target = textIn(recordIn(value, "Target"), "Arn");
  const group = textIn(value, "GroupName") ?? "default";
  const age = textIn(recordIn(value, "Target", "RetryPolicy"), "MaximumEventAgeInSeconds");
  const policies = { "--expires": age && `${age}s`, "--paused": textIn(value, "State") === "DISABLED" };
  const flags: AddFlags = { ...timeFlags(expression, value), ...policies };
  const why = target === undefined ? "this EventBridge rule has no command or URL" : `Pawl can't invoke its EventBridge target ${target}`;
  const hasNoStart = "--every" in flags && flags["--anchor"] === undefined;
  const caveat = hasNoStart ? ". The file doesn't say when the rate started; --anchor sets that" : "";
  return refuseWithAdvice(why + caveat, group === "default" ? name : `${group}.${name}`, flags);
}

function timeFlags(expression: string, value: Fields): AddFlags {
  const timezone = textIn(value, "ScheduleExpressionTimezone") || "UTC";
  const once = onceIn(expression);
  if (once !== undefined) return { "--at": once, "--tz": timezone };
  const [start, end] = [instantIn(value, "StartDate"), instantIn(value, "EndDate")];
  const window = recordIn(value, "FlexibleTimeWindow");
  const jitter = { "--jitter": textIn(window, "Mode") === "FLEXIBLE" && `${textIn(window, "MaximumWindowInMinutes")}m` };
  const rate = rateIn(expression);
  // In a rate() expression, a day is always 24 hours, whatever the time zone.
  if (rate !== undefined) return { "--every": rate, "--anchor": start, "--end-at": end, ...jitter };
  const fields = cronFieldsIn(expression);
  if (fields?.length !== 6) refuseEntry(`expected cron() with six fields, rate() or at(), got ${JSON.stringify(expression)}`);
  return { ...cronFlags(convertQuartz(fields), { start, end }, timezone, "first"), ...jitter };
}

/** Also accepts a number, because version 1 of the AWS CLI prints times as seconds since 1970. */
function instantIn(value: Fields, name: string): string | undefined {
  const given = value[name];
  if (typeof given !== "number") return textIn(value, name);
  return Math.abs(given) < 1e11 ? formatInstant(given * 1000) : refuseEntry(`${name}: expected seconds since 1970, got ${given}`);
}

// Reads Quartz XML triggers. None can be imported, because they run Java or .NET classes. For each cron trigger, the user gets a suggested
// `pawl job add` command instead.

const WHY = "this Quartz trigger runs a class inside your application";

function readQuartzXml(xml: string, { serverZone }: TranslationOptions, into: Translations): void {
  const text = xml.replace(/<!--.*?(?:-->|$)/gs, (comment) => comment.replace(/[^\n]/g, ""));
  let line = 1;
  const [before = "", ...triggers] = text.split(/<trigger\s*>/);
  if (triggers.length === 0) into.refuse({ line, text: "" }, "this Quartz file has no triggers");
  line += before.split("\n").length - 1;
  for (const trigger of triggers) {
    const own = trigger.split("</trigger", 1)[0]?.replace(/<!\[CDATA\[|\]\]>/g, "") ?? "";
    const field = (name: string): string | undefined => new RegExp(`<${name}\\s*>([^<]+)<`).exec(own)?.[1]?.trim();
    const name = field("name") ?? "NAME";
    into.add({ line, text: name }, () => {
      const expression = field("cron-expression") ?? refuseEntry(`${WHY}. For an interval, use \`pawl job add --every\``);
      // Quartz ignores a step that follows the name of a day or month.
      const fields = expression.replace(/([a-z]{3})\/\d+/gi, "$1").split(/\s+/);
      if (fields.length < 6 || fields.length > 7) refuseEntry(`Quartz expects 6 or 7 fields, but its expression has ${fields.length}`);
      const timezone = field("time-zone") ?? serverZone;
      const window = { start: field("start-time"), end: field("end-time") };
      const flags = cronFlags(convertQuartz([...fields, "*"].slice(0, 7)), window, timezone ?? "UTC", "second");
      const zone = timezone === undefined ? ". Its server's time zone is assumed to be UTC; use --tz to change it" : "";
      return refuseWithAdvice(WHY + zone, name, { ...flags, "--calendar": field("calendar-name") });
    });
    line += trigger.split("\n").length - 1;
  }
}

// Suggests a `pawl job add` command when we can convert a job's schedule but not what it runs, such as a Lambda function or a Java class.

/** Flag values by name. Falsy values are omitted, and true means a flag without an argument. */
type AddFlags = Readonly<Record<string, string | boolean | undefined>>;
/** Each bound is either an absolute timestamp or a local time in the schedule's zone. */
type TimeWindow = { readonly start?: string | undefined; readonly end?: string | undefined };

function refuseWithAdvice(why: string, name: string, flags: AddFlags): never {
  const words = Object.entries(flags).flatMap(([flag, value]) => (!value ? [] : value === true ? [flag] : [flag, value]));
  const command = typeable(["pawl", "job", "add", "--id", safeName(name), ...words, "--", "COMMAND"]);
  return refuseEntry(`${why}. To run a command on the same schedule: ${command}`);
}

/** Quartz and EventBridge both skip times in a DST gap. If DST repeats a time, `overlap` says which of the two is used. */
function cronFlags(rule: ConvertedCron, window: TimeWindow, timezone: string, overlap: "first" | "second"): AddFlags {
  if (rule.years !== undefined) {
    refuseEntry(`Pawl has no year field for ${rule.years}; add a job with --cron "${rule.cron}", --start-at and --end-at for each year`);
  }
  const isUtc = timezone === "UTC";
  const msOf = (text: string): number => {
    const localMs = parseLocalTime(text);
    return localMs === undefined ? parseInstant(text, "its start or end") : instantOfLocal(localMs, timezone);
  };
  const inOrder = (...times: readonly (string | undefined)[]): string[] => {
    const given = times.filter((time) => time !== undefined).toSorted((a, b) => msOf(a) - msOf(b));
    return given.map((time) => (isUtc && parseLocalTime(time) !== undefined ? `${time}Z` : time));
  };
  return {
    "--cron": rule.cron,
    ...(!isUtc && { "--tz": timezone, "--dst-gap": "skip", "--dst-overlap": overlap !== "first" && overlap }),
    "--start-at": inOrder(rule.start, window.start).at(-1),
    "--end-at": inOrder(rule.end, window.end).at(0),
  };
}
