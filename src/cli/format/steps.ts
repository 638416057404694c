// Prints a run's steps as a timeline.

import { advice } from "../../base/values.ts";
import type { Client, DeadLetter, Execution } from "../../client/index.ts";
import { recordedRows, stepRows, tallyText, type StepRow } from "../../descriptions/step-rows.ts";
import { roughDuration } from "../durations.ts";
import { counted, plain, statusText, type Output } from "../output.ts";
import { textWithNames } from "./job-names.ts";
import { withRetryFlags } from "./error-messages.ts";
import { STEP_NOT_STORED } from "../../definition/large-values.ts";

const VALUE_CHARS = 60;
const TALLIED_MIN = 10;
const SIGNAL_STATES: Readonly<Record<string, string>> = { signal: "signalled", "timed out": "timed out" };

type StepLog = Pick<Execution, "steps" | "failed_step">;

/** A terminal gets the dashboard's timeline. A pipe gets only what the run has recorded, in the layout that scripts know. */
export async function showSteps(run: Execution, client: Pick<Client, "jobs">, out: Output): Promise<void> {
  const isTerminal = out.width !== undefined;
  const [steps, unread] = [isTerminal ? stepRows(run) : recordedRows(run), run.unread_signals ?? []];
  if (steps.every(({ source }) => source === "hook") && unread.length === 0) return;
  const rows: string[][] = [];
  for (const step of steps) {
    const [error, note] = await Promise.all([step.error, step.note].map(async (text) => text && textWithNames(text, client, out)));
    const about = isTerminal ? detailsOf({ ...step, error, note }) : shortened(valueOf(step));
    rows.push([plain(step.name), stateOf(step, out), out.time(step.start), tookText(step, out), plain(about)]);
  }
  for (const { topic, time, value = "" } of unread) rows.push([plain(topic), "unread signal", out.time(time), "", plain(shortened(value))]);
  const last = rows.some((row) => row.at(-1) !== "") ? (isTerminal ? "DETAILS" : "VALUE") : "";
  out.line();
  out.table(["STEP", "STATE", "STARTED", "TOOK", last], rows);
  if (isTerminal && steps.length >= TALLIED_MIN) out.line(tallyText(steps));
}

function stateOf({ source, state, mark = "", failures = 0 }: StepRow, { paint }: Output): string {
  const word = statusText(paint, SIGNAL_STATES[mark] ?? state);
  if (source === "attempt") return failures > 1 ? `${word} ${failures} times` : word;
  return failures > 0 ? `${word} after ${counted(failures, "failure")}` : word;
}

function tookText({ start, end, until }: StepRow, { time }: Output): string {
  if (until !== undefined) return `until ${time(until)}`;
  return start === undefined || end === undefined ? "" : roughDuration(Date.parse(end) - Date.parse(start));
}

function valueOf({ source, value, error, note, jobId }: StepRow): string {
  return (source === "wait" ? (error ?? note ?? (jobId && `for the job ${jobId}`)) : value) ?? "";
}

/** A child or a hook that may need attention has its id, for the next command. */
function detailsOf({ state, jobId, mark, error, note, value = "" }: StepRow): string {
  const own = [mark !== "hook" && SIGNAL_STATES[mark ?? ""] === undefined && !/^\d/.test(mark ?? "") && mark, error, note].filter(Boolean);
  const text = own.length > 0 ? own.join(": ") : shortened(value);
  return jobId === undefined || state === "completed" ? text : `${text} (${jobId})`.trim();
}

function shortened(text: string): string {
  return text.length > VALUE_CHARS ? `${text.slice(0, VALUE_CHARS)}...` : text;
}

export function redriveAdvice(letter: DeadLetter, run: StepLog): string {
  const { needs_force: reason, needs_retry: calls, redrive_warning: warning } = letter;
  if (warning?.includes(STEP_NOT_STORED) === true) return plain(withRetryFlags(warning));
  const told = warning === undefined || (reason !== undefined && calls === undefined) ? [] : [plain(withRetryFlags(warning))];
  const text = [...told, ...(calls === undefined ? [resumeAdvice(letter, run)] : [])].join(". ");
  if (reason === undefined) return text;
  if (letter.on_failure && !letter.workflow && letter.steps === undefined) {
    return `${text} with the same key. Its onFailure hook may have undone its work, so check and add --force, or --fresh for a new key`;
  }
  return calls ? `${text} --force` : `${text}. It may have been undone, because ${reason}, so check that and add --force`;
}

function resumeAdvice(letter: DeadLetter, { steps = [], failed_step: failed }: StepLog): string {
  const redrive = (...options: string[]): string => plain(advice`dead-letter redrive ${letter.job_id} ${options}`);
  if (letter.steps === undefined) {
    return failed || letter.workflow ? `${redrive("--resume")} runs it again with the same keys` : `${redrive()} runs it again`;
  }
  if (steps.length === 0) return `its steps can't be listed; ${redrive("--resume")} continues after them, and --fresh starts over`;
  const at = steps.findIndex(({ name, kind }) => kind === "failure" && name === failed?.name);
  const later = steps.slice(at + 1).flatMap(({ name, kind, wait }) => (kind === "sleep" || wait === "signal" ? [] : plain(name)));
  if (failed === undefined || at === -1 || (letter.workflow && later.length === 0))
    return `${redrive("--resume")} continues after these steps, and --fresh starts over`;
  const retry = `${redrive("--resume", "--retry", failed.name)} runs that step again with the same key`;
  // In a workflow, what ended later may have begun earlier.
  const sequel = `${letter.workflow ? "these also ended:" : "the run went on to"} ${later.join(", ")}`;
  const caution = later.length === 0 ? "" : `after ${plain(failed.name)} failed, ${sequel}; check that first. `;
  return `${caution}${retry}, and --fresh starts over`;
}
