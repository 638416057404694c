// Computes legacy crontab ids, so that reimporting adds no duplicates. Don't change this code: it must match old releases, bugs included.

import { FIVE_FIELDS, firstWord, withInput } from "./line.ts";
import { UniqueNames, firstWordOf } from "../derive-ids.ts";

const FORMER_ENTRY = new RegExp(String.raw`^-?(@[A-Za-z_]+|${FIVE_FIELDS})\s+(.+)$`);

/** Returns a function that lazily computes the legacy ids of a line: first for `userColumn`, then for `!userColumn`. */
export function formerIdsIn(text: string, userColumn: boolean, prefix: string): (line: number) => string[] {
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
