// Which commands and flags a release has, according to its recorded help.

import { recorded, type Version } from "../versions.ts";

/** The first version that has a commands.json. Version 1's commands are covered by calls/commands.ts instead. */
export const FIRST_RECORDED = 2;

/** Maps each of a release's commands, such as "job add", to its flags. */
export function commandsOf(version: Version): ReadonlyMap<string, readonly string[]> {
  const answers = Object.entries(recorded(version, "answers") as Readonly<Record<string, object>>);
  return new Map(
    answers.flatMap(([call, flags]) => {
      const command = /^pawl (.+) --help$/.exec(call)?.[1];
      return command === undefined ? [] : [[command, Object.keys(flags)]];
    }),
  );
}

/** The command that a line calls: "backup verify" for "backup verify FILE", and "backup" for "backup FILE". */
export function commandIn(line: string, commands: Iterable<string>): string | undefined {
  return [...commands].filter((command) => `${line} `.startsWith(`${command} `)).sort((a, b) => b.length - a.length)[0];
}
