// A warning is a mark on a completed run: the note of its history record, which completed runs otherwise leave empty.
// So the history's format is the same with and without warnings, and whatever only asks how a run ended sees a success.

import { endings } from "./history.ts";

const COMPLETED = endings.indexOf("completed");

/** In a mask of endings, this bit selects the completed runs that have a warning. It is stored in the history's summaries. */
export const WARNED_BIT = 1 << 15;

export function isWarned(ending: number, hasNote: boolean): boolean {
  return hasNote && ending === COMPLETED;
}

/** The bits of a mask of endings that select this record. */
export function recordBits(ending: number, hasNote: boolean): number {
  return (1 << ending) | (isWarned(ending, hasNote) ? WARNED_BIT : 0);
}

/** The text of a result item with the outcome `warned`. A warning is one line. */
export function warnedText(warning: string, result = ""): string {
  return `${warning}\n${result}`;
}

/** The text may come from any worker, and still gives a warning that isn't empty. */
export function splitWarned(text: string): { readonly warning: string; readonly result: string } {
  const [line = ""] = text.split("\n", 1);
  return { warning: line || "warning", result: text.slice(line.length + 1) };
}

/** The warning of a run whose result couldn't be kept. It is how the jobs after it learn that there was one. */
export function omissionWarning(why: string): string {
  return `result omitted: ${why}`;
}

/** Why a run's result wasn't kept, if its warning says so. The Python package has its own wording. */
export function omissionIn(warning: string): string | undefined {
  return /(?:^|; )(?:result omitted|the result was left out): (.+)/.exec(warning)?.[1];
}

/** The omission comes first, because a long warning is cut. */
export function joinedWarnings(omission: string | undefined, own: string | undefined): string | undefined {
  return omission === undefined || own === undefined ? (omission ?? own) : `${omission}; ${own}`;
}
