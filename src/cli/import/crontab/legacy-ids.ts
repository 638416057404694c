// Computes legacy crontab ids, so a reimport adds no duplicates. Mirrors the parser of earlier releases, bugs included: don't change it.

import { FIVE_FIELDS, firstWord, withInput } from "./line.ts";
import { UniqueNames, firstWordOf } from "../derive-ids.ts";

const FORMER_ENTRY = new RegExp(String.raw`^-?(@[A-Za-z_]+|${FIVE_FIELDS})\s+(.+)$`);

/** Returns a lazy lookup of a line's legacy ids: first with the given user column setting, then with the opposite one. */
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
