// Converts a user or system crontab into jobs, and reports anything that can't be imported.
// (T1) Jobs behave as they did in cron: same shell, variables and input, no retries, no time limit, and overlapping runs allowed.
// - Every command line becomes a job or is rejected with a reason. None is silently skipped.

import type { NewJob } from "../../../client/index.ts";
import type { ImportedFile, ImportedJob, RefusedEntry, SourceLine } from "../imported-jobs.ts";
import { cronListOf, isAffectedByDst, reasonIn, stepped, unreadable, windowOf, zoneField } from "../cron-fields.ts";
import {
  anacronLineOf,
  CRON_SETTING,
  cronLineOf,
  firstWord,
  FIVE_FIELDS,
  hasUserColumn,
  isUserName,
  possibleUser,
  withInput,
  withoutOptions,
  type CronLine,
} from "./line.ts";
import { CronSettings, descriptionOf, endsInBackground, onceWithoutLimit, unquoted } from "./variables.ts";
import { firstWordOf, UniqueNames } from "../derive-ids.ts";
import { NEEDS_A_PLACE, type ImportPlace } from "../placement.ts";
import { formatDuration } from "../../../base/time.ts";
import { parseFields } from "../../../schedule/expression.ts";
import { elapses, type CronFields } from "../../../schedule/fields.ts";
import { parseCron } from "../../../schedule/schedule.ts";
import { scheduleInWords } from "../../../schedule/words.ts";
import type { Fields } from "../unknown-values.ts";

export type CrontabOptions = {
  /** The time zone of the machine that the crontab came from. */
  readonly timezone: string;
  /** The --tz value, used for other schedulers' files. */
  readonly namedZone?: string | undefined;
  /** Whether the crontab has a user column before the command. If this is undefined, the column is detected automatically. */
  readonly userColumn: boolean | undefined;
  /** Whose crontab it is, if its path shows that. */
  readonly owner?: string | undefined;
  readonly prefix: string;
  /** If unset, lines with more than five time fields are rejected. */
  readonly sixth?: SixthField | undefined;
  /** Which nodes the imported jobs run on. If this isn't set, @reboot lines are rejected. */
  readonly place?: ImportPlace | undefined;
  readonly runAs?: string | undefined;
};

const LOOKS_TIMED = /^-?[\d*@~]/;
const DETACHES = /\bscreen\s+(?:-\S+\s+)*-\w*d|\btmux\s+new\S*\s.*-d\b|\s--(?:daemon|daemonize|fork)\b|\bsetsid\s|\bpm2\s|&\s*disown\b/;
const STOPS_DAEMONS = "Pawl stops this after 30 days, or when its node stops; if it's a daemon, leave it out of the import";
const TWO_BACKSLASHES = "Debian's cron reads \\\\ as one backslash, and cronie as two; move the command into a script";

/** True if the first non-comment line is a cron entry or setting, and at least one line runs a command. */
export function isCrontab(text: string): boolean {
  const lines = text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "" && !line.startsWith("#"));
  const [first = ""] = lines;
  return (cronLineOf(first) !== undefined || CRON_SETTING.test(first)) && lines.some((line) => cronLineOf(line) !== undefined);
}

export function readCrontab(text: string, options: CrontabOptions): ImportedFile {
  const userColumn = options.userColumn ?? hasUserColumn(text);
  const reader = new Reader({ ...options, userColumn }, formerIdsIn(text, userColumn, options.prefix));
  for (const [at, line] of text.split("\n").entries()) reader.read({ line: at + 1, text: line.trim() });
  const imported = reader.brought();
  const user = options.userColumn === undefined && !userColumn ? possibleUser(text) : undefined;
  if (user === undefined) return imported;
  return { ...imported, notes: [...imported.notes, `${user} is read as a command; if it is a user, as in /etc/cron.d, add --user-column`] };
}

class Reader {
  private readonly jobs: ImportedJob[] = [];
  private readonly refused: RefusedEntry[] = [];
  private readonly notes: string[] = [];
  private readonly names: UniqueNames;
  private readonly settings = new CronSettings();
  private readonly options: CrontabOptions;
  private readonly formerIdsAt: (line: number) => readonly string[];
  private ownZone: string | undefined;
  /** The comments directly above the next entry, which become its description. */
  private remark: string[] = [];

  constructor(options: CrontabOptions, formerIdsAt: (line: number) => readonly string[]) {
    this.options = options;
    this.formerIdsAt = formerIdsAt;
    this.names = new UniqueNames(options.prefix);
  }

  read(origin: SourceLine): void {
    const { text } = origin;
    if (text.startsWith("#")) return this.comment(text.replace(/^#+\s*/, ""));
    const setting = CRON_SETTING.exec(text);
    try {
      if (setting !== null) this.setting(origin, setting[1] ?? setting[2] ?? setting[3] ?? "", unquoted(setting[4] ?? ""));
      else if (text !== "") this.entry(origin, this.lineOf(text));
    } catch (error) {
      this.refused.push({ ...origin, reason: reasonIn(error) });
    }
    this.remark = [];
  }

  brought(): ImportedFile {
    const { jobs, refused, notes, formerIdsAt } = this;
    return { jobs, refused, notes: [...new Set(notes)], formerIdsAt };
  }

  /** Saves a comment as the next job's description, unless it is a commented-out entry or a column header. */
  private comment(text: string): void {
    if (!/\p{L}/u.test(text) || cronLineOf(text) !== undefined || /^m\s+h\s/.test(text)) this.remark = [];
    else this.remark.push(text);
  }

  private setting(origin: SourceLine, name: string, value: string): void {
    const note = (why: string): void => void this.notes.push(`line ${origin.line}: ${origin.text}: ${why}`);
    if (name === "CRON_TZ") this.ownZone = value === "" ? undefined : value;
    else if (name === "RANDOM_DELAY") note("not imported: jobs start on time");
    else this.notes.push(...this.settings.set(origin, name, value));
    if (name === "TZ" && value !== (this.ownZone ?? this.options.timezone)) {
      note("as in cron, this only sets the time zone for commands; use CRON_TZ for schedules");
    }
  }

  private lineOf(text: string): CronLine {
    if (anacronLineOf(text) !== undefined) throw unreadable("this is an anacrontab line; import it from a separate file");
    const line = cronLineOf(text, this.options.userColumn === true && this.options.sixth === undefined);
    if (line !== undefined) return line;
    if (!LOOKS_TIMED.test(text)) throw unreadable("expected a schedule and a command, or NAME=value");
    throw unreadable(text.startsWith("@") ? "the command is missing" : "expected five time fields, like 0 9 * * 1-5, and a command");
  }

  private entry(origin: SourceLine, { time, rest }: CronLine): void {
    const { userColumn, sixth, place } = this.options;
    const user = userColumn === true ? firstWord(rest) : "";
    const written = rest.slice(user.length).trimStart();
    const jobId = this.idOf(time, user, written);
    // Use the job's legacy id as the seed, so that a random (~) field gets the same value as in earlier releases.
    const seed = time.some((field) => field.includes("~")) ? (this.formerIdsAt(origin.line)[0] ?? jobId) : "";
    const timezone = this.ownZone ?? this.options.timezone;
    const schedule = cronScheduleOf(time, { timezone, sixth, seed, note: (text) => this.notes.push(text) });
    const { command, isSingle } = withoutOptions(written);
    if (user !== "" && !isUserName(user)) throw unreadable(`expected a user before the command, got ${user}; see --no-user-column`);
    if (command === "") throw unreadable(user === "" ? "the command is missing" : `the command is missing after the user ${user}`);
    if ("at_boot" in schedule && place === undefined) throw unreadable(NEEDS_A_PLACE);
    if (wrapsAround(time)) throw unreadable("a range runs backward, which crons read differently; write two ranges, like 22-23,0-2");
    if (withInput(command).run.includes("\\\\")) throw unreadable(TWO_BACKSLASHES);
    if ("at_boot" in schedule && (DETACHES.test(command) || endsInBackground(command)))
      this.notes.push(`line ${origin.line}: ${STOPS_DAEMONS}`);
    const job = {
      job_id: jobId,
      job_type: "shell",
      schedule,
      payload: this.settings.payloadOf(withInput(command)),
      overlap: isSingle || "after_end" in schedule ? "skip" : "allow",
      ...onceWithoutLimit,
      ...descriptionOf(this.remark.join(" ")),
      ...(user === "" ? {} : { labels: { user } }),
    } as NewJob;
    const hasDefaultZone = this.ownZone === undefined && "cron" in schedule;
    this.jobs.push({ ...origin, job, hasDefaultZone, formerUser: user || this.options.owner });
  }

  /**
   * Derives the job id from a hash. For kinds of schedule that early releases couldn't import, such as @reboot, the hash includes the kind.
   * Otherwise such a line could take the id of an already imported job with the same command.
   */
  private idOf(time: readonly string[], user: string, written: string): string {
    const { run, input } = withInput(written);
    const kind = /^@(?:reboot$|every |(?=\d))/i.exec(time[0] ?? "")?.[0].toLowerCase() ?? (time.length > 5 ? "more fields" : "");
    return this.names.of(run, `${kind}${user} ${run} ${input ?? ""}`);
  }
}

// Computes the ids that earlier releases gave to crontab lines, so that importing the same file again creates no duplicates. Don't change
// this code: it must match those releases, bugs included.

const FORMER_ENTRY = new RegExp(String.raw`^-?(@[A-Za-z_]+|${FIVE_FIELDS})\s+(.+)$`);

/** Returns a lazy lookup of a line's legacy ids. The first id assumes that `userColumn` is right, the second that it is wrong. */
function formerIdsIn(text: string, userColumn: boolean, prefix: string): (line: number) => string[] {
  let readings: readonly Map<number, string>[] | undefined;
  return (line) => {
    readings ??= [userColumn, !userColumn].map((column) => idsByLine(text, column, prefix));
    return readings.flatMap((ids) => ids.get(line) ?? []);
  };
}

function idsByLine(text: string, userColumn: boolean, prefix: string): Map<number, string> {
  const names = new UniqueNames(prefix, firstWordOf);
  const ids = new Map<number, string>();
  for (const [at, line] of text.split("\n").entries()) {
    const [, time, rest] = FORMER_ENTRY.exec(line.trim()) ?? [];
    if (time === undefined || rest === undefined || time.toLowerCase() === "@reboot") continue;
    const user = userColumn ? firstWord(rest) : "";
    const { run, input } = withInput(rest.slice(user.length).trimStart());
    ids.set(at + 1, names.of(run, `${user} ${run} ${input ?? ""}`));
  }
  return ids;
}

// Converts a crontab line's time fields to an equivalent schedule. Invalid fields are passed through for the API to reject.

/** The meaning of the extra field in a six-field line. A seven-field line has both seconds and years. */
type SixthField = "seconds" | "years";

type CronTimeOptions = {
  readonly timezone: string;
  readonly sixth: SixthField | undefined;
  /** Seeds the random (~) values. Empty if the line has none. */
  readonly seed: string;
  readonly note: (text: string) => void;
};

const LOWEST = [0, 0, 0, 1, 1, 0];
const HIGHEST = [59, 59, 23, 31, 12, 6];
const NAMES = "sun mon tue wed thu fri sat jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const OWN_DST_RULES = "when daylight saving time skips or repeats an hour, lines with a year follow Pawl's rules, not supercronic's";
/** FreeBSD extensions. */
const nicknames: ReadonlyMap<string, string> = new Map([
  ["@every_minute", "* * * * *"],
  ["@every_second", "* * * * * *"],
]);

function cronScheduleOf(time: readonly string[], { timezone, sixth, seed, note }: CronTimeOptions): Fields {
  const [first = ""] = time;
  if (first.toLowerCase() === "@reboot") return { at_boot: true };
  // In FreeBSD, @N means N seconds after the previous run ended.
  if (/^@\d{1,9}$/.test(first)) return { every: formatDuration(Number(first.slice(1)) * 1000), after_end: true };
  if (first.startsWith("@")) return { cron: nicknames.get(first) ?? first, ...zoneField(timezone) };
  if (time.length > 5 && sixth === undefined) throw unreadable(readingsOf(time));
  if (time.length === 6 && sixth === "seconds" && /^\d{4}/.test(time[5] ?? "")) {
    throw unreadable(`${time[5]} is a year, not a day of the week; import with --years instead of --seconds`);
  }
  const { fields, year } = partsOf(time, sixth);
  const drawn = seed === "" ? fields : resolveRandom(fields, seed);
  const exact = sixth === undefined ? asFixedTimes(drawn, timezone) : withEitherDay(drawn);
  const window = /^[*?]$/.test(year) ? {} : windowOf(yearsOf(year), timezone);
  const clock = sixth === undefined ? undefined : dstAffectedTimes(exact.slice(-5), timezone);
  const isRobfig = sixth === "seconds" && time.length < 7;
  if (clock !== undefined && !isRobfig) note(OWN_DST_RULES);
  // Match robfig/cron, which drops a time that DST skips and runs twice at a time that DST repeats.
  const dst = isRobfig && clock?.elapsed === false ? { dst: { gap: "skip", overlap: "both" } } : {};
  return { cron: exact.join(" "), ...zoneField(timezone), ...dst, ...window };
}

/** True for a range like 22-2 or FRI-MON. */
function wrapsAround(time: readonly string[]): boolean {
  const valueOf = (word: string): number => (/^\d/.test(word) ? Number(word) : NAMES.indexOf(word.slice(0, 3).toLowerCase()));
  const ranges = time.join(" ").matchAll(/(\d+)-(\d+)|([a-z]{3,})-([a-z]{3,})/gi);
  return [...ranges].some(([range]) => valueOf(range.split("-")[0] ?? "") > valueOf(range.split("-")[1] ?? ""));
}

function partsOf(time: readonly string[], sixth: SixthField | undefined): { readonly fields: readonly string[]; readonly year: string } {
  const hasYear = time.length === 7 || (time.length === 6 && sixth === "years");
  const fields = hasYear ? time.slice(0, -1) : time;
  // In a Quartz-style expression, weekday numbers are ambiguous, because Quartz counts from 1 and cron from 0. The API checks for this
  // ambiguity only in expressions that have a seconds field, so add that field.
  const isQuartzLike = time.length === 6 && hasYear && fields.includes("?");
  return { fields: isQuartzLike ? ["0", ...fields] : fields, year: hasYear ? (time.at(-1) ?? "*") : "*" };
}

function readingsOf(time: readonly string[]): string {
  const count = `it has ${time.length} time fields, and cron reads 5`;
  if (time.length === 7) return `${count}. --seconds reads seconds first and the year last, as supercronic does${inWords(time, "seconds")}`;
  const seconds = `--seconds reads seconds first, as robfig/cron does${inWords(time, "seconds")}`;
  return `${count}. ${seconds}. --years reads the year last, as supercronic does${inWords(time, "years")}`;
}

function inWords(time: readonly string[], sixth: SixthField): string {
  const { fields, year } = partsOf(time, sixth);
  try {
    const years = /^[*?]$/.test(year) ? "" : `, in ${cronListOf(yearsOf(year))}`;
    const spec = parseCron(withEitherDay(fields).join(" "), undefined, "run_at_gap_end", "first");
    return ` (${scheduleInWords(spec).replace(/, UTC$/, "")}${years})`;
  } catch (error) {
    reasonIn(error);
    return " (not valid for this line)";
  }
}

function yearsOf(field: string): number[] {
  return field.split(",").flatMap((item) => {
    const [, from, to, step] = /^(?:\*|(\d{4})(?:-(\d{4}))?)(?:\/([1-9]\d?))?$/.exec(item) ?? [];
    const isOpen = item.startsWith("*") || (to === undefined && step !== undefined);
    const years = stepped(Number(from ?? (isOpen ? 1970 : 1)), Number(to ?? (isOpen ? 2099 : (from ?? 0))), Number(step ?? 1));
    if (years.length === 0 || (years[0] ?? 0) < 1970) throw unreadable(`${JSON.stringify(item)} isn't a year like 2027 or 2027-2029`);
    return years;
  });
}

/** Resolves random values ("0~59") and steps with a random offset ("0~59/10") to fixed values, using the seed. */
function resolveRandom(fields: readonly string[], seed: string): string[] {
  const number = Array.from(seed).reduce((sum, char) => (sum * 31 + char.charCodeAt(0)) % 1_000_003, 7);
  return fields.map((field, at) =>
    field.replace(/(\d*)~(\d*)(?:\/([1-9]\d*))?/g, (_, from: string, to: string, step?: string) => {
      const place = at + LOWEST.length - fields.length;
      const [low, high] = [from === "" ? (LOWEST[place] ?? 0) : Number(from), to === "" ? (HIGHEST[place] ?? 0) : Number(to)];
      const size = Math.max(0, high - low) + 1;
      if (step === undefined) return String(low + (number % size));
      return cronListOf(stepped(low + (number % Math.min(size, Number(step))), Math.max(low, high), Number(step)));
    }),
  );
}

/**
 * Where DST matters, rewrites steps as lists: "1-5/2" becomes "1,3,5". Pawl then treats the times as fixed times of day, as cron does
 * unless the minute or hour starts with `*`. A fixed time runs late if DST skips it, and runs only once if DST repeats it.
 */
function asFixedTimes(fields: readonly string[], timezone: string): readonly string[] {
  const [minute = "", hour = "", ...days] = fields;
  if (minute.startsWith("*") || hour.startsWith("*") || !elapses(minute, hour)) return fields;
  const clock = dstAffectedTimes(fields, timezone);
  return clock === undefined ? fields : [cronListOf(clock.minutes), cronListOf(clock.hours), ...days];
}

/** Returns the parsed minutes and hours if they are valid and affected by DST. */
function dstAffectedTimes([minute, hour]: readonly string[], timezone: string): CronFields | undefined {
  try {
    const clock = parseFields(`${minute} ${hour} * * *`);
    return isAffectedByDst(clock.hours, timezone) ? clock : undefined;
  } catch (error) {
    reasonIn(error);
    return undefined;
  }
}

/**
 * Schedulers that use six cron fields run a job if either the date or the weekday matches. Pawl requires both to match if either field
 * starts with "*". To keep the original behavior, this rewrites a leading "*" as an explicit range.
 */
function withEitherDay(fields: readonly string[]): readonly string[] {
  const [date = "", month = "", weekday = ""] = fields.slice(-3);
  if ([date, weekday].some((field) => /^(?:[*?]|\*\/1)$/.test(field))) return fields;
  return [...fields.slice(0, -3), date.replace(/^\*/, "1-31"), month, weekday.replace(/^\*/, "0-6")];
}
