// What an exit code or an HTTP status means for an attempt, by the job's `exit_codes` or `status_codes`.

import { exitCodeField, meaningOf, parseCodes, statusCodeField, type CodeMeaning } from "../definition/codes.ts";
import { joinedWarnings } from "../jobs/warnings.ts";
import { failedWith, succeeded, type RunOutcome } from "./executor.ts";

/**
 * `wasStopped`: Pawl ended the program, so its code says nothing about the work, and no rule can turn that into a success or use up the
 * run's retries.
 */
export function exitOutcome(code: number, exitCodes: string | undefined, wasStopped: boolean): RunOutcome {
  const isSuccess = code === 0;
  if (exitCodes === undefined || (wasStopped && !isSuccess)) return isSuccess ? succeeded : failedWith(`exit code ${code}`);
  return outcomeOf(meaningOf(parseCodes(exitCodes, exitCodeField), code, isSuccess), `exit code ${code}`, isSuccess);
}

/** `remarks` explain a failure. `waitMs` is what the target asks for with Retry-After. */
export type AnswerFacts = { readonly status: number; readonly isExpected: boolean; readonly remarks: string; readonly waitMs: number };

export function statusOutcome({ status, isExpected, remarks, waitMs }: AnswerFacts, statusCodes: string): RunOutcome {
  const outcome = outcomeOf(meaningOf(parseCodes(statusCodes, statusCodeField), status, isExpected), `HTTP ${status}`, isExpected);
  if (outcome.ok) return outcome;
  const error = remarks === "" ? outcome.error : `${outcome.error}: ${remarks}`;
  return outcome.isFinal === true ? { ...outcome, error } : failedWith(error, waitMs);
}

function outcomeOf(meaning: CodeMeaning, code: string, isUsuallySuccess: boolean): RunOutcome {
  if (meaning === "ok") return succeeded;
  if (meaning === "warn") return { ok: true, warning: code };
  if (meaning === "give-up") return { ok: false, error: `${code}, which this job doesn't retry`, isFinal: true };
  return failedWith(isUsuallySuccess ? `${code}, which this job counts as a failure` : code);
}

/** `withResult` is what became of reading the result of an attempt that ended with `outcome`. */
export function keepingWarning(outcome: RunOutcome, withResult: RunOutcome): RunOutcome {
  if (!outcome.ok || !withResult.ok || outcome.warning === withResult.warning) return withResult;
  const warning = joinedWarnings(withResult.warning, outcome.warning);
  return warning === undefined ? withResult : { ...withResult, warning };
}
