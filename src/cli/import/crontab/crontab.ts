// Converts a user or system crontab into jobs, and reports anything that can't be imported.
// (T1) Jobs behave as they did in cron: same shell, variables and input, no retries, no time limit, and overlapping runs allowed.
// - Every command line becomes a job or is rejected with a reason. None is silently skipped.

import type { NewJob } from "../../../client/index.ts";
import type { ImportedFile, ImportedJob, RefusedEntry, SourceLine } from "../imported-jobs.ts";
import { reasonIn, unreadable } from "../cron-fields.ts";
import { CRON_SETTING, anacronLineOf, cronLineOf, firstWord, isUserName, withInput, withoutOptions, type CronLine } from "./line.ts";
import { CronSettings, descriptionOf, onceWithoutLimit, unquoted, endsInBackground } from "./variables.ts";
import { cronScheduleOf, wrapsAround, type SixthField } from "./time-fields.ts";
import { hasUserColumn, possibleUser } from "./user-column.ts";
import { formerIdsIn } from "./legacy-ids.ts";
import { UniqueNames } from "../derive-ids.ts";
import { NEEDS_A_PLACE, type ImportPlace } from "../placement.ts";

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
