// Maps an exit code or HTTP status to an attempt's outcome, using the job's `exit_codes` or `status_codes`.

import { exitCodeField, meaningOf, parseCodes, statusCodeField, type CodeMeaning } from "../definition/codes.ts";
import { joinedWarnings } from "../jobs/warnings.ts";
import { failedWith, succeeded, type RunOutcome } from "./executor.ts";

/** `lackedMemory`: the kernel killed one of its processes, so a nonzero code isn't the program's own, and `exitCodes` is ignored. */
export function exitOutcome(code: number, exitCodes: string | undefined, lackedMemory = false): RunOutcome {
  const isSuccess = code === 0;
  if (exitCodes === undefined || (lackedMemory && !isSuccess)) return isSuccess ? succeeded : failedWith(`exit code ${code}`);
  return outcomeOf(meaningOf(parseCodes(exitCodes, exitCodeField), code, isSuccess), `exit code ${code}`, isSuccess);
}

/** `remarks` explains a failure. `waitMs` is the delay requested with Retry-After. */
export type ResponseFacts = { readonly status: number; readonly isExpected: boolean; readonly remarks: string; readonly waitMs: number };

export function statusOutcome({ status, isExpected, remarks, waitMs }: ResponseFacts, statusCodes: string): RunOutcome {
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

/** Adds the warning in `outcome` to `withResult`, so that it isn't lost when the attempt's result is attached. */
export function keepingWarning(outcome: RunOutcome, withResult: RunOutcome): RunOutcome {
  if (!outcome.ok || !withResult.ok || outcome.warning === withResult.warning) return withResult;
  const warning = joinedWarnings(withResult.warning, outcome.warning);
  return warning === undefined ? withResult : { ...withResult, warning };
}
