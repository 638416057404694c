// A run's warning is stored in its `note`, which completed runs don't otherwise use. This way the history format is unchanged, and the run
// still counts as a success.

import { endings } from "./history.ts";

const COMPLETED = endings.indexOf("completed");

/** The bit that means "completed with a warning" in a mask of run outcomes. It is stored in history summaries. */
export const WARNED_BIT = 1 << 15;

export function isWarned(ending: number, hasNote: boolean): boolean {
  return hasNote && ending === COMPLETED;
}

/** Returns a history record's outcome as bits, which can be tested against a mask of run outcomes. */
export function recordBits(ending: number, hasNote: boolean): number {
  return (1 << ending) | (isWarned(ending, hasNote) ? WARNED_BIT : 0);
}

/** Encodes the text of a result item whose outcome is `warned`: the warning on the first line, then the run's result. */
export function warnedText(warning: string, result = ""): string {
  return `${warning}\n${result}`;
}

/** Never returns an empty warning, whatever text a worker sends. */
export function splitWarned(text: string): { readonly warning: string; readonly result: string } {
  const [line = ""] = text.split("\n", 1);
  return { warning: line || "warning", result: text.slice(line.length + 1) };
}

/** Parses a warning to find out why the run's result wasn't stored. Also accepts the Python package's wording. */
export function omissionIn(warning: string): string | undefined {
  return /(?:^|; )(?:result omitted|the result was left out): (.+)/.exec(warning)?.[1];
}

/** Joins a run's warnings. The "result omitted" warning comes first, so that it survives if the text is truncated. */
export function joinedWarnings(omission: string | undefined, own: string | undefined): string | undefined {
  return omission === undefined || own === undefined ? (omission ?? own) : `${omission}; ${own}`;
}
