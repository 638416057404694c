// Detects whether a crontab has a user column. The file's path often settles the question. If it doesn't, this module looks for clues in
// the comments, and for well-known account names.

import { realpathSync, statSync } from "node:fs";
import { basename, resolve } from "node:path";
import { cronLineOf, firstWord, isUserName } from "./line.ts";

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
