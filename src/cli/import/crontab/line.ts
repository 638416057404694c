// Splits a crontab line into its time fields, user, options, command and input.

import { unreadable } from "../cron-fields.ts";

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
