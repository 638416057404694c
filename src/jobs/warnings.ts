// A warning is stored in a completed run's otherwise empty note, so the history format is unchanged and the run is still a success.

import { endings } from "./history.ts";

const COMPLETED = endings.indexOf("completed");

/** In a mask of endings, this bit selects the completed runs that have a warning. It is stored in the history's summaries. */
export const WARNED_BIT = 1 << 15;

export function isWarned(ending: number, hasNote: boolean): boolean {
  return hasNote && ending === COMPLETED;
}

/** The bits that select this record in a mask of endings. */
export function recordBits(ending: number, hasNote: boolean): number {
  return (1 << ending) | (isWarned(ending, hasNote) ? WARNED_BIT : 0);
}

/** The text of a result item with the outcome `warned`. A warning is one line. */
export function warnedText(warning: string, result = ""): string {
  return `${warning}\n${result}`;
}

/** Never returns an empty warning, whatever text a worker sends. */
export function splitWarned(text: string): { readonly warning: string; readonly result: string } {
  const [line = ""] = text.split("\n", 1);
  return { warning: line || "warning", result: text.slice(line.length + 1) };
}

/** The warning for a result that couldn't be kept. It is how dependent jobs learn that a result existed. */
export function omissionWarning(why: string): string {
  return `result omitted: ${why}`;
}

/** Why a run's result wasn't kept, if its warning says so. The Python package has its own wording. */
export function omissionIn(warning: string): string | undefined {
  return /(?:^|; )(?:result omitted|the result was left out): (.+)/.exec(warning)?.[1];
}

/** Joins a run's warnings. The "result omitted" warning comes first, so that it survives if the text is truncated. */
export function joinedWarnings(omission: string | undefined, own: string | undefined): string | undefined {
  return omission === undefined || own === undefined ? (omission ?? own) : `${omission}; ${own}`;
}
