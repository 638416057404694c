// Splits a crontab line into its time fields, user, options, command and input.

import { unreadable } from "../cron-fields.ts";
import { realpathSync, statSync } from "node:fs";
import { basename, resolve } from "node:path";

/** `time` has a nickname like "@daily", or five to seven fields. */
export type CronLine = { readonly time: readonly string[]; readonly rest: string };
export type CronCommand = { readonly run: string; readonly input: string | undefined };

export const CRON_SETTING = /^(?:"([^"]*)"|'([^']*)'|([^\s="'#]+))\s*=\s*(.*)$/;
/** The minute and hour fields never contain letters, which distinguishes an entry from prose. */
export const FIVE_FIELDS = String.raw`(?:[\d*~][\d*,/~-]*\s+){2}(?:[\w*?~][\w*?,/~#-]*\s+){2}[\w*?~][\w*?,/~#-]*`;
const ENTRY = new RegExp(String.raw`^-?(@every\s+\S+|@\w+|${FIVE_FIELDS})\s+(.+)$`);
const WEEKDAY = "(?:sun|mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?)(?:day)?";
const VALUE = String.raw`(?:\d+|${WEEKDAY})`;
const ITEM = String.raw`(?:[*?]|\d*~\d*|${VALUE}(?:-${VALUE}|L|#\d)?)(?:/\d+)?`;
/** Matches a sixth or seventh time field (a weekday or year). A real command would never match this pattern. */
const EXTRA_FIELD = new RegExp(`^${ITEM}(?:,${ITEM})*$`, "i");
/** FreeBSD allows user:group/class. */
const USER = /^[A-Za-z_][\w.@\\-]*\$?(?::[\w.-]+)?(?:\/[\w-]+)?$/;
/** Matches a period, a delay, a name and a command. The name must not look like cron's day-of-month field. */
const ANACRON_ENTRY = /^(\d+|@[a-z]+)\s+(\d+)\s+(?!(?:[\d*?~]|LW?\b)[\dLW*,/~-]*\s)([^\s/]+)\s+(.+)$/;

/** With `mayBeUser`, a sixth word like "mon" is read as a user rather than a weekday. */
export function cronLineOf(text: string, mayBeUser = false): CronLine | undefined {
  const [, fields, tail] = ENTRY.exec(text) ?? [];
  if (fields === undefined || tail === undefined) return undefined;
  if (fields.startsWith("@")) return { time: [fields.replace(/\s+/, " ")], rest: tail };
  const time = fields.split(/\s+/);
  let rest = tail;
  for (let word = firstWord(rest); time.length < 7 && EXTRA_FIELD.test(word); word = firstWord(rest)) {
    if (mayBeUser && /^[a-z]+$/.test(word)) break;
    time.push(word);
    rest = rest.slice(word.length).trimStart();
  }
  return { time, rest };
}

export function anacronLineOf(text: string): readonly string[] | undefined {
  return ANACRON_ENTRY.exec(text)?.slice(1);
}

export function firstWord(text: string): string {
  return text.replace(/\s.*$/, "");
}

export function isUserName(word: string): boolean {
  return USER.test(word);
}

/** BSD and cronie take options before the command: -n (mail only on failure), -q (no log) and -s (one run at a time). */
export function withoutOptions(text: string): { readonly command: string; readonly isSingle: boolean } {
  const [options = ""] = /^(?:-\S*(?:\s+|$))*/.exec(text) ?? [];
  const unknown = options
    .trim()
    .split(/\s+/)
    .find((option) => option !== "" && !/^-[nqs]+$/.test(option));
  if (unknown !== undefined) throw unreadable(`${unknown} is neither a command nor one of cron's options -n, -q and -s`);
  return { command: text.slice(options.length), isSingle: options.includes("s") };
}

/** As in cron, the text after the first unescaped % is the command's stdin. Each later % is a newline, and \% is a literal %. */
export function withInput(command: string): CronCommand {
  const [written = ""] = /^(?:[^\\%]|\\.?)*/s.exec(command) ?? [];
  const run = written.replace(/\\./gs, (pair) => (pair === "\\%" ? "%" : pair));
  // In the input, cron doesn't pair backslashes: any one escapes the % after it.
  const input = command.slice(written.length + 1).replace(/\\?%/g, (found) => (found === "%" ? "\n" : "%"));
  return { run: run.trimEnd(), input: input === "" ? undefined : `${input.replace(/\n$/, "")}\n` };
}

// Detects whether a crontab has a user column. The file's path often settles the question. If it doesn't, this module looks for clues in
// the comments, and for well-known account names.

// oxfmt-ignore
/** User names that packages and cloud images create. Names that are also common commands are left out. */
const accounts: ReadonlySet<string> = new Set([
  "root", "nobody", "daemon", "www-data", "apache", "postgres", "munin", "ubuntu", "centos", "ec2-user", "news", "list", "www", "wwwrun",
  "operator", "amavis", "clamav", "smmsp", "nagios", "zabbix", "cacti", "tomcat", "oracle", "debian", "admin", "pi", "vagrant",
]);
const NAMES_THE_COLUMN = /^#.*(?:\b(?:dow|wday)\s+(?:user|who)\b|\buser-?name\s+command\b)|^#\s*\/etc\/(?:crontab|cron\.d\/)/m;
/** Programs whose first argument is often a path. */
const TAKES_A_PATH = new RegExp(
  `^(?:${[
    "(?:ba|z|da|k)?sh|(?:php|python|perl|ruby|node)[\\d.]*|java|Rscript|source|exec|env|sudo|nice|ionice|nohup|flock|chronic|cronic|time",
    "run-parts|run-one|cd|find|rm|cp|mv|cat|touch|ls|du|df|mkdir|rsync|logrotate|gzip|echo|test|mount|umount|fstrim|setsid",
  ].join("|")})$`,
);
/** Other words that a command often begins with: a path, shell syntax, an environment variable or a well-known program. */
const STARTS_A_COMMAND =
  /^(?:[/[({~$.]|[A-Z_]+=|(?:if|for|command|umask|sleep|timeout|curl|wget|tar|docker|podman|kubectl|systemctl|git|npm|bundle|\w+dump)$)/;

/** Uses a crontab's path to tell whether it has a user column. Returns undefined if the path gives no clue. */
export function userColumnAt(file: string): boolean | undefined {
  if (file === "-") return undefined;
  const paths = [resolve(file), statSync(file, { throwIfNoEntry: false })?.isFile() === true ? realpathSync(file) : ""];
  if (paths.some((path) => /\/etc\/crontab$|\/cron\.d\/[^/]+$/.test(path))) return true;
  return paths.some((path) => /\/(?:spool\/cron|crontabs|cron\/tabs)\/[^/]+$/.test(path)) ? false : undefined;
}

export function hasUserColumn(text: string): boolean {
  const rests = restsOf(text);
  const users = rests.filter((rest) => isUserName(firstWord(rest)) && /\s/.test(rest)).map(firstWord);
  if (users.length > 0 && NAMES_THE_COLUMN.test(text)) return true;
  // Require a likely user name on most lines. One match isn't enough, because a command such as `daemon` can have the same name as an
  // account.
  return users.length * 2 > rests.length && users.some((user) => accounts.has(user));
}

/** Returns a likely user name if every entry could begin with one, and some entry looks like "anna /usr/bin/backup". */
export function possibleUser(text: string): string | undefined {
  const entries = restsOf(text).map((rest) => rest.split(/\s+/));
  const isProgram = (word: string): boolean => TAKES_A_PATH.test(word) || STARTS_A_COMMAND.test(word);
  if (!entries.every(([first = "", second = "-"]) => isUserName(first) && !isProgram(first) && !second.startsWith("-"))) return undefined;
  return entries.find(([, second = ""]) => isProgram(second))?.[0];
}

function restsOf(text: string): string[] {
  return text.split("\n").flatMap((line) => cronLineOf(line.trim(), true)?.rest ?? []);
}

/** A crontab in cron's spool has the name of its user. The system's anacrontab is root's. */
export function ownerAt(file: string): string | undefined {
  if (resolve(file).endsWith("/etc/anacrontab")) return "root";
  return userColumnAt(file) === false && isUserName(basename(file)) ? basename(file) : undefined;
}
