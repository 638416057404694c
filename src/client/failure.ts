// Owns: from an answer that is not a success to the PawlError that it stands for.
// (C4) Only Pawl's own problem document says anything about a job. Anyone else's 404 or 5xx is an outage.

import { PawlError } from "../base/errors.ts";
import type { ErrorCode, Outcome } from "../base/errors.ts";
import { isReleaseTooOld, OLDEST_SERVED_RELEASE } from "../base/state-versions.ts";

const codes: ReadonlySet<string> = new Set<ErrorCode>([
  "invalid", "unprocessable", "too_large", "unauthorized", "forbidden", "not_found", "exists", "conflict", "has_dependants",
  "in_use", "superseded", "stale_token", "change_pending", "upgrade_pending", "would_lose_quorum", "unknown_member", "already_member",
  "not_ready",
  "key_reused", "gone", "overloaded", "capacity", "disk_full", "history_incomplete", "no_quorum", "not_leader", "unavailable", "timeout",
  "config", "too_new", "quarantined", "io",
]);

/** For a refusal without a code that this client knows. */
const codeOfStatus: Readonly<Record<number, ErrorCode>> = {
  400: "invalid", 401: "unauthorized", 403: "forbidden", 404: "not_found", 409: "conflict", 410: "gone", 413: "too_large",
  422: "unprocessable",   429: "overloaded", 502: "unavailable", 503: "unavailable", 504: "timeout", 507: "capacity",
};

/** Besides 5xx, the statuses with which a gateway reports an outage, or would seem to speak of a job. */
const OUTAGES: ReadonlySet<number> = new Set([404, 408, 409, 410, 422]);
const PROBLEM_FIELDS: ReadonlySet<string> = new Set(["title", "status", "detail", "code", "field", "errors", "outcome"]);

/** The `cause` of a failure whose response didn't come from Pawl. */
export class GatewayError extends Error {}

/** Whether a proxy refused the request. That may pass, and says nothing about a job or a token. */
export function isGatewayRefusal(error: unknown): error is PawlError {
  return error instanceof PawlError && (error.cause instanceof GatewayError || isGatewayRefusal(error.cause));
}

/** The failure behind a status and a body. Without a word about the outcome of a change, only a refusal by status is believed to be one. */
export function failureOf(status: number, body: string, isChange: boolean): PawlError {
  const problem = problemOf(body);
  if (!isPawls(problem)) return gatewayFailure(status, textOf(problem["detail"]), isChange);
  const code = textOf(problem["code"]);
  const known = code !== undefined && codes.has(code) ? (code as ErrorCode) : (codeOfStatus[status] ?? "io");
  const said = problem["outcome"];
  const silent: Outcome = isChange && status >= 500 ? "unknown" : "rejected";
  return new PawlError(known, textOf(problem["detail"]) ?? `the server responded with status ${status}`, {
    field: textOf(problem["field"]),
    reason: textOf(problem["reason"]),
    outcome: said === "rejected" || said === "unknown" ? said : silent,
  });
}

/** Whether an old server's ignorance could be behind this failure. Every release refuses the routes, fields and values that it lacks. */
export function mayBeTooNew({ code, message }: PawlError): boolean {
  return code === "invalid" || (code === "not_found" && message.startsWith("there is no /"));
}

/** The refusal of a server that is older than the last release, given the `version` that it reports. */
export function oldServerRefusal(version: unknown): PawlError | undefined {
  if (typeof version !== "string" || !isReleaseTooOld(version)) return undefined;
  const needed = `${OLDEST_SERVED_RELEASE} or later is needed`;
  return new PawlError("upgrade_pending", `the server runs Pawl ${version}, but ${needed}; upgrade the members first`);
}

/** Pawl always sends `type`. A test double may leave it out, but other servers with a `code` have fields of their own. */
function isPawls(problem: Readonly<Record<string, unknown>>): boolean {
  if (textOf(problem["type"])?.startsWith("urn:pawl:problem:") === true) return true;
  return /^[a-z_]+$/.test(textOf(problem["code"]) ?? "") && Object.keys(problem).every((name) => PROBLEM_FIELDS.has(name));
}

/** Even a 404 leaves a change's outcome unknown: nginx sends one if Pawl's response is lost and its own error page is missing. */
function gatewayFailure(status: number, detail: string | undefined, isChange: boolean): PawlError {
  const said = `the server responded with status ${status}${detail === undefined ? "" : ` (${detail})`}`;
  const message = `${said}, but the response isn't Pawl's; check the address and any proxy`;
  const cause = new GatewayError(said);
  if (status < 500 && !OUTAGES.has(status)) return new PawlError(codeOfStatus[status] ?? "io", message, { cause });
  return new PawlError(status === 504 ? "timeout" : "unavailable", message, { outcome: isChange ? "unknown" : "rejected", cause });
}

export function problemOf(body: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(body);
    return typeof value === "object" && value !== null ? { ...value } : {};
  } catch {
    // Not JSON, so not from Pawl: the status alone speaks.
    return {};
  }
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}
