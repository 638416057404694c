// Prints a run's steps as a timeline.

import { typeable } from "../../base/values.ts";
import type { DeadLetter, Execution, ExecutionStep } from "../../client/index.ts";
import type { Context } from "../context.ts";
import { roughDuration } from "../durations.ts";
import { counted, plain, statusText } from "../output.ts";
import { withRetryFlags } from "./error-messages.ts";
import { isStepTooLarge, STEP_TOO_LARGE } from "../../definition/large-values.ts";

const VALUE_CHARS = 60;
const states: Readonly<Record<ExecutionStep["kind"], string>> = { step: "completed", failure: "failed", sleep: "slept" };

const waiting = { sleep: "sleeping", retry: "retrying", signal: "waiting", call: "waiting" } as const;

type StepLog = Pick<Execution, "steps" | "sleep" | "failed_step" | "waits" | "unread_signals">;

export function showSteps(log: StepLog, { out }: Context): void {
  const { steps = [], waits = [], unread_signals: unread = [], sleep, failed_step: failed } = log;
  if (steps.length + waits.length + unread.length === 0 && failed === undefined) return;
  const rows = steps.map(({ name, kind, wait, start_time: start, end_time: end, value = "" }) => {
    const isAsleep = kind === "sleep" && wait === undefined && name === sleep && waits.length === 0;
    const took = isAsleep ? `until ${out.time(end)}` : roughDuration(Date.parse(end) - Date.parse(start));
    return [
      plain(name),
      statusText(out.paint, isAsleep ? "sleeping" : wait === "signal" ? (kind === "sleep" ? "timed out" : "signalled") : states[kind]),
      out.time(start),
      took,
      plain(shortened(value)),
    ];
  });
  if (failed !== undefined && !steps.some(({ name, kind }) => kind === "failure" && name === failed.name)) {
    const state = statusText(out.paint, "failed") + (failed.attempts > 1 ? ` ${failed.attempts} times` : "");
    const took = roughDuration(Date.parse(failed.end_time) - Date.parse(failed.start_time));
    rows.push([plain(failed.name), state, out.time(failed.start_time), took, ""]);
  }
  for (const { name, kind, start_time: start, until, tries = 0, topics, job_id: child, error } of waits) {
    const below = child === undefined ? "for its descendants to stop" : `for the job ${child}`;
    const about = error ?? (kind === "call" ? below : topics && `for the signal ${topics.join(" or ")}`) ?? "";
    const state = statusText(out.paint, waiting[kind]) + (tries > 0 ? ` after ${counted(tries, "failure")}` : "");
    rows.push([plain(name), state, out.time(start), until === undefined ? "" : `until ${out.time(until)}`, plain(shortened(about))]);
  }
  for (const { topic, time, value = "" } of unread)
    rows.push([plain(topic), "unread signal", time ? out.time(time) : "", "", plain(shortened(value))]);
  out.line();
  out.table(["STEP", "STATE", "STARTED", "TOOK", rows.some((row) => row.at(-1) !== "") ? "VALUE" : ""], rows);
}

function shortened(text: string): string {
  return text.length > VALUE_CHARS ? `${text.slice(0, VALUE_CHARS)}...` : text;
}

export function redriveAdvice(letter: DeadLetter, run: StepLog): string {
  const { needs_force: reason, needs_retry: calls, redrive_warning: warning } = letter;
  if (isStepTooLarge(letter.error)) return plain(withRetryFlags(warning ?? STEP_TOO_LARGE));
  const told = warning === undefined || (reason !== undefined && calls === undefined) ? [] : [plain(withRetryFlags(warning))];
  const advice = [...told, ...(calls === undefined ? [resumeAdvice(letter, run)] : [])].join(". ");
  if (reason === undefined) return advice;
  return calls ? `${advice} --force` : `${advice}. It may have been undone, because ${reason}, so check that and add --force`;
}

function resumeAdvice(letter: DeadLetter, { steps = [], failed_step: failed }: StepLog): string {
  const command = `pawl dead-letter redrive ${plain(letter.job_id)}`;
  if (letter.steps === undefined) {
    return failed || letter.workflow ? `\`${command} --resume\` runs it again with the same keys` : `\`${command}\` runs it again`;
  }
  if (steps.length === 0) return `its steps can't be listed; \`${command} --resume\` continues after them, and --fresh starts over`;
  const at = steps.findIndex(({ name, kind }) => kind === "failure" && name === failed?.name);
  const later = steps.slice(at + 1).flatMap(({ name, kind, wait }) => (kind === "sleep" || wait === "signal" ? [] : plain(name)));
  if (failed === undefined || at === -1 || (letter.workflow && later.length === 0))
    return `\`${command} --resume\` continues after these steps, and --fresh starts over`;
  const retry = `\`${command} --resume --retry ${plain(typeable([failed.name]))}\` runs that step again with the same key`;
  // In a workflow, what ended later may have begun earlier.
  const sequel = `${letter.workflow ? "these also ended:" : "the run went on to"} ${later.join(", ")}`;
  const caution = later.length === 0 ? "" : `after ${plain(failed.name)} failed, ${sequel}; check that first. `;
  return `${caution}${retry}, and --fresh starts over`;
}
