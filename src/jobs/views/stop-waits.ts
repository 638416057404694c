// Explains why a run that is paused, or is about to be paused or cancelled, doesn't start (H22h).

import type { OperationRow } from "../tables/operations.ts";
import type { WaitingFor } from "../views.ts";

export const JOB_PAUSED: WaitingFor = { reason: "paused", text: "its job is paused" };

export function operationWait({ number, action, by }: Pick<OperationRow, "number" | "action" | "by">): WaitingFor {
  return { reason: "paused", text: `operation ${number}, which ${by.principal} began, is about to ${action} it` };
}

/** The number of the operation in such a text. */
export function operationIn(text: string): string | undefined {
  return /^operation (\d+), /.exec(text)?.[1];
}
