// Validates what a worker reports about an attempt. Both protocols decode into a `Report`. Its contents come from job code, so a bad value
// affects only its own attempt: texts are repaired, a value that can't be stored is left out with a warning, and a bad step is refused.

import { PawlError } from "../../base/errors.ts";
import { stepNameProblem, stepSizeProblem, utf8Length, type StepRecord } from "../../definition/steps.ts";
import { checkpointText, progressJson, resultOmitted, succeededWith } from "../../handler/values.ts";
import { joinedWarnings } from "../../jobs/warnings.ts";
import { cut } from "../../worker/results.ts";

type Optional<Name extends string, Value> = { readonly [Key in Name]?: Value | undefined };
type ValueName = "result" | "checkpoint" | "progress";
type TextName = "error" | "warning" | "output";

/** A value is any JSON, or a PawlError that says why it couldn't be read unchanged. */
export type Report = Optional<ValueName, unknown> & Optional<TextName | "sleep", string> & Optional<"step", StepRecord>;
/** Its values are JSON texts. `omission` says that the result is too large, and `refusal` that the step or sleep is invalid. */
export type ValidReport = Optional<ValueName | TextName | "omission", string> & Optional<"refusal", PawlError>;

const SHOWN_CHARS = 64;
const UNLOGGED = { output: { write: () => undefined } };

export function validReport({ result, checkpoint, progress, error, warning, output = "", step, sleep }: Report): ValidReport {
  let notes = "";
  const saved = (value: unknown, textOf: (value: unknown) => string): string | undefined => {
    try {
      if (value instanceof PawlError) throw value;
      return value === undefined ? undefined : textOf(value);
    } catch (problem) {
      if (!(problem instanceof PawlError)) throw problem;
      notes += `warn not saved: ${problem.message}\n`;
      return undefined;
    }
  };
  const unreadable = result instanceof PawlError ? resultOmitted(`Pawl refused it (${result.message})`, UNLOGGED).warning : undefined;
  const kept = result === undefined || unreadable !== undefined ? undefined : succeededWith(result, UNLOGGED);
  const warnings = joinedWarnings(unreadable, warning || undefined);
  return {
    result: kept?.result,
    omission: kept?.warning,
    checkpoint: saved(checkpoint, checkpointText),
    progress: saved(progress, progressJson),
    error: error ? cut(error.toWellFormed()) : undefined,
    warning: warnings && cut(warnings.toWellFormed().replaceAll(/\p{Cc}+/gu, " ")),
    output: (output + notes).toWellFormed(),
    refusal: step
      ? refusalOf("step", step.name, step.kind === "call" ? "" : step.value)
      : sleep === undefined
        ? undefined
        : refusalOf("sleep", sleep, ""),
  };
}

function refusalOf(kind: "step" | "sleep", name: string, value: string): PawlError | undefined {
  const isText = value.isWellFormed() && !value.includes("\0");
  const problem = stepNameProblem(name) ?? (isText ? undefined : "its value has an unpaired surrogate or a NUL");
  if (problem !== undefined) return new PawlError("invalid", `${kind} "${shownName(name)}": ${problem}`);
  const excess = stepSizeProblem(name, utf8Length(value), 0, 0);
  return excess === undefined ? undefined : new PawlError("too_large", excess);
}

export function shownName(name: string): string {
  return (name.length > SHOWN_CHARS ? `${name.slice(0, SHOWN_CHARS)}...` : name).replaceAll(/[\p{Cc}\p{Cs}\uFEFF]/gu, "?");
}

/** A step in progress with a bad name is only left unshown. Storing it fails the attempt. */
export function isValidStep(step: { readonly name: string } | null): boolean {
  return step === null || stepNameProblem(step.name) === undefined;
}
