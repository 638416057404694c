// Derives ids for imported jobs from their commands. A second import therefore finds the same jobs, even if their lines have moved or their
// schedules have changed.

import { hash } from "node:crypto";

const NAME_CHARS = 40;
const HASH_CHARS = 6;
/** Only the ids of a crontab's lines end like this. */
export const CRONTAB_ID = /-[0-9a-f]{6}(?:-\d+)?$/;
// oxfmt-ignore
/** Wrappers and interpreters, which are skipped when naming a job. */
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

  /** Builds an id from the command's name and a hash of `identity`. Duplicates get a numeric suffix. */
  of(command: string, identity: string): string {
    const name = `${this.prefix}${this.nameOf(command)}-${hash("sha256", identity).slice(0, HASH_CHARS)}`;
    const count = (this.taken.get(name) ?? 0) + 1;
    this.taken.set(name, count);
    return count === 1 ? name : `${name}-${count}`;
  }
}

/** Extracts the program's name, such as "backup" from ". ~/.profile; $HOME/bin/backup.sh >> log 2>&1". */
export function programOf(command: string): string {
  const bare = command
    .replace(/(^|[;&|]\s*)(?:\.|source)\s+[^\s;&|]+/g, "$1")
    .replace(/(?:(?<=^|\s)\d)?[<>]+&?\s*[^\s;&|()]+/g, " ")
    .replace(/(?<=^|[\s;&|(])["']?(?:\$\w+|\$\{\w+\}|~\w*|\.\.?)?["']?(\/[^\s;&|()]*)/g, (_, path: string) => path.replace(/["']/g, ""))
    .replace(/(?<!\S)\S+\.lock(?=\s)/g, "");
  return firstWordOf(bare);
}

/** Extracts "report" from "cd /srv && nice -n 5 /usr/local/bin/report.sh --all". Legacy ids depend on this never changing. */
export function firstWordOf(command: string): string {
  for (const word of command.replace(/\bcd\s+\S+/g, "").split(/[\s;&|()]+/)) {
    if (/^-|=|^\W|^\d+$/.test(word) && !word.startsWith("/")) continue;
    const file = word.slice(word.lastIndexOf("/") + 1).replace(/\.[a-z]{1,4}$/, "");
    const name = file.replace(/[^A-Za-z0-9._-]+/g, "-").replace(/^[-.]+|[-.]+$/g, "");
    if (name !== "" && !wrappers.has(name)) return name.slice(0, NAME_CHARS);
  }
  return "cron";
}

export function idOfName(name: string): string {
  return name.replace(/[^A-Za-z0-9._:-]+/g, "-");
}
