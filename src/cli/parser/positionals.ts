// Extracts a job's name and command from positional arguments, and suggests a corrected command line for mistakes.

import { typeable } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import { crontabLine } from "./unquoted-cron.ts";

/** Returns the command after `--`. Words before `--` could be a misspelled option, so they are rejected with a suggested fix. */
export function commandOf(words: readonly string[], argv: readonly string[]): readonly string[] {
  const dashes = argv.indexOf("--");
  const [line, behind] = dashes < 0 ? [argv, []] : [argv.slice(0, dashes), argv.slice(dashes + 1)];
  const early = words.slice(0, Math.max(0, words.length - behind.length));
  if (early.length === 0) return words;
  const options = early.reduceRight((rest, word) => rest.toSpliced(rest.lastIndexOf(word), 1), [...line]);
  const cron = crontabLine(early);
  if (cron !== undefined) {
    const command = [...cron.command, ...behind];
    const meant = [...options, "--cron", cron.expression, ...(command.length === 0 ? [] : ["--", ...command])];
    throw refused("put the schedule in quotes after --cron, and the command after --", meant);
  }
  const shown = early.map((word) => JSON.stringify(word)).join(" ");
  const url = early.find((word) => /^https?:\/\//i.test(word));
  if (url === undefined) {
    const name = early.length > 1 ? leadingName(argv) : undefined;
    const meant = name === undefined ? ["--", ...words] : ["--id", name, "--", ...words.slice(1)];
    throw refused(`${shown}: the command goes after --`, [...options, ...meant]);
  }
  const id = line.includes("add") ? early.find((word) => word !== url) : undefined;
  const meant = [...options, ...(id === undefined ? [] : ["--id", id]), "--url", url];
  throw refused(`${shown}: give the URL with --url`, meant);
}

/** Returns NAME from `pawl job add NAME ...`, but only if the work is specified elsewhere. Otherwise it may be the command. */
export function nameOf(words: readonly string[], argv: readonly string[], hasWork: boolean): string | undefined {
  const behind = argv.includes("--") ? argv.length - argv.indexOf("--") - 1 : 0;
  return words.length === behind + 1 && (hasWork || behind > 0) ? leadingName(argv) : undefined;
}

/** The first word is only a name if an option follows it. In `pawl job add echo -- rm x`, it's part of the command. */
function leadingName(argv: readonly string[]): string | undefined {
  let at = 2;
  // Options that were typed before `job add` have been moved here.
  while (/^--(?:json|server|token-file|ca-file|namespace)\b/.test(argv[at] ?? "")) at += /^--json|=/.test(argv[at] ?? "") ? 1 : 2;
  const [name = "", next = ""] = argv.slice(at);
  return argv[1] === "add" && /^\w[\w.:-]*$/.test(name) && /^--./.test(next) ? name : undefined;
}

function refused(why: string, meant: readonly string[]): PawlError {
  return new PawlError("invalid", `${why}: ${typeable(["pawl", ...meant])}`);
}
