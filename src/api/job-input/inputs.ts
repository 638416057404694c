// The checks of inputs in a request: those that a job declares, and the values that a trigger gives. Whether a trigger's names are the
// job's is checked when it is applied.

import { PawlError } from "../../base/errors.ts";
import { declarationProblem, valueProblem, type InputValues } from "../../definition/inputs.ts";
import type { WhenSpec } from "../../definition/spec.ts";
import { hasFields } from "../../worker/inputs.ts";

/** The job as it will be, as far as that is known. */
type Declaring = {
  readonly inputs: InputValues | null | undefined;
  readonly jobType: string | undefined;
  readonly payload: unknown;
  readonly when: WhenSpec | undefined;
};

export function checkInputs({ inputs, jobType, payload, when }: Declaring): void {
  if (Object.keys(inputs ?? {}).length === 0) return;
  refuse(declarationProblem(inputs ?? {}));
  if (when?.kind === "alert") refuse("an alert can't have inputs");
  if (jobType === "email") refuse("an email job can't have inputs");
  if (!hasFields(payload)) refuse("inputs become fields of the payload, so the payload must be an object");
}

/** Undefined for a trigger without values, which stays what older members know. */
export function givenInputs(inputs: InputValues = {}): InputValues | undefined {
  refuse(valueProblem(inputs));
  return Object.keys(inputs).length === 0 ? undefined : inputs;
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new PawlError("unprocessable", `inputs: ${problem}`, { field: "inputs" });
}
