// Owns: ids for jobs that have none where they come from: the same for the same command, whatever stands around it and whenever it runs, so
// that a second import finds each job again.

import { hash } from "node:crypto";

const NAME_CHARS = 40;
const HASH_CHARS = 6;
// oxfmt-ignore
/** Words that say how something runs, not what. */
const wrappers: ReadonlySet<string> = new Set([
  "sudo", "nice", "ionice", "flock", "timeout", "env", "exec", "test", "command", "sleep", "chronic", "bash", "sh", "zsh",
  "python", "python2", "python3", "php", "perl", "ruby", "node", "java", "root",
]);

export class UniqueNames {
  private readonly taken = new Map<string, number>();
  private readonly prefix: string;
  private readonly nameOf: (command: string) => string;

  constructor(prefix: string, nameOf = programOf) {
    this.prefix = prefix;
    this.nameOf = nameOf;
  }

  /** Of the command and of all that makes it another one. The same twice is told apart by its order. */
  of(command: string, whole: string): string {
    const name = `${this.prefix}${this.nameOf(command)}-${hash("sha256", whole).slice(0, HASH_CHARS)}`;
    const count = (this.taken.get(name) ?? 0) + 1;
    this.taken.set(name, count);
    return count === 1 ? name : `${name}-${count}`;
  }
}

/** The end of a derived id, such as "-6edcc5" or "-6edcc5-2". */
export function hashIn(id: string): string | undefined {
  return /-[0-9a-f]{6}(?:-\d{1,4})?$/.exec(id)?.[0];
}

/** The id that earlier releases derived from the same command, if `id` was derived from it. */
export function formerIdOf(id: string, command: string): string | undefined {
  const end = hashIn(id);
  if (end === undefined) return undefined;
  const own = programOf(command) + end;
  return id.endsWith(own) ? id.slice(0, -own.length) + firstWordOf(command) + end : undefined;
}

/** "backup" of ". ~/.profile; $HOME/bin/backup.sh >> log 2>&1". */
function programOf(command: string): string {
  const bare = command
    .replace(/(^|[;&|]\s*)(?:\.|source)\s+[^\s;&|]+/g, "$1")
    .replace(/(?:(?<=^|\s)\d)?[<>]+&?\s*[^\s;&|()]+/g, " ")
    .replace(/(?<=^|[\s;&|(])["']?(?:\$\w+|\$\{\w+\}|~\w*|\.\.?)?["']?(\/[^\s;&|()]*)/g, (_, path: string) => path.replace(/["']/g, ""))
    .replace(/(?<!\S)\S+\.lock(?=\s)/g, "");
  return firstWordOf(bare);
}

/** "report" of "cd /srv && nice -n 5 /usr/local/bin/report.sh --all". import/crontab/legacy-ids.ts relies on it never changing. */
export function firstWordOf(command: string): string {
  for (const word of command.replace(/\bcd\s+\S+/g, "").split(/[\s;&|()]+/)) {
    if (/^-|=|^\W|^\d+$/.test(word) && !word.startsWith("/")) continue;
    const file = word.slice(word.lastIndexOf("/") + 1).replace(/\.[a-z]{1,4}$/, "");
    const name = file.replace(/[^A-Za-z0-9._-]+/g, "-").replace(/^[-.]+|[-.]+$/g, "");
    if (name !== "" && !wrappers.has(name)) return name.slice(0, NAME_CHARS);
  }
  return "cron";
}

/** A name that another tool gave, with "-" for what an id can't contain. */
export function idOfName(name: string): string {
  return name.replace(/[^A-Za-z0-9._:-]+/g, "-");
}
