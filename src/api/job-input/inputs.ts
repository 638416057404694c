// Validates the inputs that a job declares, and the values that a trigger supplies. The state machine checks that the names match.

import { PawlError } from "../../base/errors.ts";
import { declarationProblem, valueProblem, type InputValues } from "../../definition/inputs.ts";
import type { WhenSpec } from "../../definition/spec.ts";
import { hasFields } from "../../worker/inputs.ts";

/** The values that the job's fields will have after the change. A field is undefined if its value isn't known. */
type InputContext = {
  readonly inputs: InputValues | null | undefined;
  readonly jobType: string | undefined;
  readonly payload: unknown;
  readonly when: WhenSpec | undefined;
};

export function checkInputs({ inputs, jobType, payload, when }: InputContext): void {
  if (Object.keys(inputs ?? {}).length === 0) return;
  refuse(declarationProblem(inputs ?? {}));
  if (when?.kind === "alert") refuse("an alert can't have inputs");
  if (jobType === "email") refuse("an email job can't have inputs");
  if (!hasFields(payload)) refuse("inputs become fields of the payload, so the payload must be an object");
}

/** Returns undefined if there are no values. */
export function givenInputs(inputs: InputValues = {}): InputValues | undefined {
  refuse(valueProblem(inputs));
  return Object.keys(inputs).length === 0 ? undefined : inputs;
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new PawlError("unprocessable", `inputs: ${problem}`, { field: "inputs" });
}
