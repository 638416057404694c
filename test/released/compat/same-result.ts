// Decides whether a command of the release's manual still gives its result, although Pawl may word and lay it out differently.

import { matchesOutput, normalizeOutput } from "../../docs/console.ts";
import { differences } from "../kept.ts";

const RUNS_PAWL = /\bpawl[ .]/;
const ENDS_IN_JQ = /\| jq [^|]*$/;
const SHOWS_RUNS = /\bpawl (?:job (?:history|logs)|execution (?:ls|get))\b/;
const OUTCOMES = /\b(?:completed|warned|failed|cancelled|skipped|missed)\b/g;
/** What `pawl job logs` adds to a job's output. */
const LOG_HEADINGS = /^(?:run \S+, started |--- attempt ).*\n/gm;

function hasFields(shown: string, line: string): boolean {
  try {
    return differences(JSON.parse(shown), JSON.parse(line)).length === 0;
  } catch {
    return false;
  }
}

/** Whether the shown lines appear in order. Others, such as warnings, may come between them, and JSON may have more fields. */
export function hasLines(text: string, printed: string): boolean {
  const lines = normalizeOutput(text).split("\n").values();
  return normalizeOutput(printed)
    .split("\n")
    .filter((shown) => shown !== "..." && shown !== "")
    .every((shown) => {
      for (const line of lines) if (matchesOutput(line, shown) || hasFields(shown, line)) return true;
      return false;
    });
}

/** `printed` is the page's output. Of what Pawl prints for people, only the runs' outcomes and a job's own output count. */
export function isSameResult(command: string, text: string, printed: string): boolean {
  if (!RUNS_PAWL.test(command) || ENDS_IN_JQ.test(command)) return hasLines(text, printed);
  if (!SHOWS_RUNS.test(command)) return true;
  const outcomes = new Set(text.match(OUTCOMES));
  if (!(printed.match(OUTCOMES) ?? []).every((outcome) => outcomes.has(outcome))) return false;
  return !command.includes("job logs") || hasLines(text, printed.replaceAll(LOG_HEADINGS, ""));
}
