// Authorization and audit details for run inputs and skips.

import { formatInstant } from "../../base/time.ts";
import type { InputValues } from "../../definition/inputs.ts";
import type { AuditTold } from "../../jobs/command.ts";
import type { Change } from "../../jobs/views.ts";

/** Whether the inputs differ. Inputs become environment variables, so editing them requires permission to edit the command. */
export function isOtherInputs(present: InputValues = {}, changed: InputValues = present): boolean {
  const names = Object.keys(changed);
  return names.length !== Object.keys(present).length || names.some((name) => present[name] !== changed[name]);
}

export function auditedDetails(change: Change): Partial<AuditTold> {
  if (change.kind === "trigger" && change.inputs !== undefined) return { change: { inputs: [null, change.inputs] } };
  if (change.kind !== "skip") return {};
  const run = change.window === undefined ? "next" : formatInstant(change.window.fromMs);
  if (change.isUndo === true) return { action: "job.unskip", change: { skip: [run, null] } };
  return { change: { skip: [null, run], ...(change.reason ? { reason: [null, change.reason] } : {}) } };
}
