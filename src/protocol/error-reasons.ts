// Finds the stable reason of an error that doesn't carry one. Refusals of the state machine can't, because nodes of every version store
// and forward them alike (H14). So their texts are frozen.

import type { ErrorCode, ErrorReason } from "../base/errors.ts";

export type CodedError = { readonly code: string; readonly message: string; readonly reason?: string | undefined };
type Row = readonly [reason: ErrorReason, code: ErrorCode, text: RegExp];

const ROWS: readonly Row[] = [
  ["job_exists", "exists", /^job \S+ exists; update it with PUT/],
  ["no_such_job", "not_found", /^no such job/],
  ["nothing_to_redrive", "conflict", /^the newest execution of \S+ did not fail, or somebody has decided/],
  ["needs_force", "conflict", /^\S+ may have been undone, because /],
  ["needs_force", "conflict", /; resume \S+, or use force$/],
  ["needs_force", "conflict", /\. Check that, and then redrive it with force$/],
  ["needs_retry", "conflict", /resume with retry: /],
  ["needs_steps", "conflict", /say whether to resume or to start fresh$/],
  ["needs_fresh", "conflict", /^\S+ can't resume, because .* start fresh$/],
  ["needs_restart", "conflict", /, or use restart to run every step again$/],
  ["being_cancelled", "conflict", /^job \S+ is being cancelled/],
  ["bad_token", "unauthorized", /^this token is |^send the header Authorization/],
  // This one comes from the schema check.
  ["unknown_field", "invalid", /^[^\s:]+: unknown field/],
];

export function reasonOf({ code, message, reason }: CodedError): string | undefined {
  return reason ?? ROWS.find(([, own, text]) => own === code && text.test(message))?.[0];
}

/** For spreading into a response. */
export function reasonField(refusal: CodedError): { readonly reason?: string } {
  const reason = reasonOf(refusal);
  return reason === undefined ? {} : { reason };
}
