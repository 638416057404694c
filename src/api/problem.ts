// Owns: how a failure looks in HTTP: problem+json as in RFC 9457, and the one table from code to status. What failed and why is
// said by whoever threw.
// (A4) Every answer of a change that is not a success carries its outcome (P2). What is not a PawlError is a failure of this node
//      in the middle of its work, so its outcome is unknown.
// (A5) The text of an unexpected failure goes to the log, never to the caller.

import { BugError, PawlError } from "../base/errors.ts";
import type { ErrorCode, ErrorReason, Outcome } from "../base/errors.ts";
import { limits } from "../limits.ts";

/** Status and title of every code; codes are part of the API, titles are for people. */
export const problems: Readonly<Record<ErrorCode, { readonly status: number; readonly title: string }>> = {
  invalid: { status: 400, title: "Invalid request" },
  unprocessable: { status: 422, title: "The request can't be processed" },
  too_large: { status: 413, title: "Too large" },
  unauthorized: { status: 401, title: "Authentication required" },
  forbidden: { status: 403, title: "Not allowed" },
  not_found: { status: 404, title: "Not found" },
  exists: { status: 409, title: "Already exists" },
  conflict: { status: 409, title: "Conflicts with the current state" },
  in_use: { status: 409, title: "In use by jobs" },
  has_dependants: { status: 409, title: "Other jobs depend on it" },
  superseded: { status: 409, title: "Superseded by a newer one" },
  stale_token: { status: 409, title: "Superseded by a newer attempt" },
  change_pending: { status: 409, title: "Another membership change is in progress" },
  upgrade_pending: { status: 409, title: "Some members run an older version" },
  would_lose_quorum: { status: 409, title: "Too few voters would remain" },
  unknown_member: { status: 404, title: "Not a member of the cluster" },
  already_member: { status: 409, title: "Already a member" },
  not_ready: { status: 409, title: "The member has not caught up" },
  key_reused: { status: 422, title: "The Idempotency-Key was used for another request" },
  gone: { status: 410, title: "No longer available" },
  overloaded: { status: 429, title: "Too many requests" },
  capacity: { status: 507, title: "The cluster is full" },
  disk_full: { status: 507, title: "Disks are nearly full" },
  no_quorum: { status: 503, title: "A majority of the cluster is unreachable" },
  not_leader: { status: 503, title: "No leader" },
  history_incomplete: { status: 503, title: "History is being fetched" },
  unavailable: { status: 503, title: "Temporarily unavailable" },
  timeout: { status: 504, title: "Timed out" },
  config: { status: 500, title: "Invalid configuration" },
  too_new: { status: 500, title: "Written by a newer version" },
  quarantined: { status: 500, title: "Stored data failed its checks" },
  io: { status: 500, title: "Disk or network failure" },
};

/** The codes of what Fastify refuses by itself. */
const codeOfStatus: Readonly<Record<number, ErrorCode>> = {
  400: "invalid", 404: "not_found", 413: "too_large", 414: "too_large", 503: "unavailable",
};

const RETRY_AFTER_SECONDS: Readonly<Record<number, string>> = { 429: "1", 503: "1" };

export type FieldError = { readonly field: string; readonly detail: string; readonly reason?: string | undefined };

/** A refusal of input in which more than one field may be wrong: its text names them all, `field` is the first. */
export class InputError extends PawlError {
  readonly errors: readonly FieldError[];

  constructor(code: "invalid" | "unprocessable", errors: readonly FieldError[]) {
    const shown = errors.slice(0, limits.fieldErrorsShown);
    const more = errors.length > shown.length ? "; and more" : "";
    const reason = code === "invalid" ? errors[0]?.reason : undefined;
    super(code, `${shown.map(({ detail }) => detail).join("; ")}${more}`, { field: errors[0]?.field || undefined, reason });
    this.errors = shown;
  }
}

/** A refusal that has a status of its own (405, 415, 421 ...), with headers that belong to it. */
export class HttpRefusal extends PawlError {
  readonly status: number;
  readonly title: string;
  readonly headers: Readonly<Record<string, string>>;

  constructor(
    status: number, code: ErrorCode, title: string, detail: string, headers: Readonly<Record<string, string>> = {}, reason?: ErrorReason,
  ) {
    super(code, detail, { reason });
    this.status = status;
    this.title = title;
    this.headers = headers;
  }
}

export function unsupported(form: string): HttpRefusal {
  return new HttpRefusal(415, "invalid", "Unsupported media type", `send the body as ${form}`);
}

export type Problem = {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  readonly code: ErrorCode | "internal";
  readonly reason?: string;
  readonly field?: string;
  readonly errors?: readonly FieldError[];
  readonly outcome?: Outcome;
};

export type ProblemAnswer = {
  readonly problem: Problem;
  readonly headers: Readonly<Record<string, string>>;
  /** True when the log must hear of it: not a refusal but a failure of this node. */
  readonly unexpected: boolean;
};

/** The answer to whatever was thrown. `isChange` adds the outcome (A4). */
export function problemOf(error: unknown, isChange: boolean): ProblemAnswer {
  const known = error instanceof PawlError ? error : refusalOfFastify(error);
  if (known === undefined) return internal(isChange);
  const { status, title } = known instanceof HttpRefusal ? known : problems[known.code];
  const retryAfter = RETRY_AFTER_SECONDS[status];
  const own = known instanceof HttpRefusal ? known.headers : {};
  return {
    problem: {
      type: `urn:pawl:problem:${known.code}`,
      title,
      status,
      detail: known.message,
      code: known.code,
      ...(known.reason === undefined ? {} : { reason: known.reason }),
      ...(known.field === undefined ? {} : { field: known.field }),
      ...(known instanceof InputError && known.errors.length > 1
        ? { errors: known.errors.map(({ field, detail }) => ({ field, detail })) }
        : {}),
      ...(isChange ? { outcome: known.outcome } : {}),
    },
    headers: retryAfter === undefined ? own : { "retry-after": retryAfter, ...own },
    unexpected: status === 500,
  };
}

function internal(isChange: boolean): ProblemAnswer {
  return {
    problem: {
      type: "urn:pawl:problem:internal",
      title: "Internal error",
      status: 500,
      detail: "an unexpected error occurred; see this node's log",
      code: "internal",
      ...(isChange ? { outcome: "unknown" as const } : {}),
    },
    headers: {},
    unexpected: true,
  };
}

/** What Fastify refuses before a handler runs has a status below 500 and a text that is fit for callers. */
function refusalOfFastify(error: unknown): PawlError | undefined {
  if (!(error instanceof Error) || error instanceof BugError) return undefined;
  const status = "statusCode" in error && typeof error.statusCode === "number" ? error.statusCode : 500;
  const code = "code" in error && typeof error.code === "string" && error.code.startsWith("FST_") ? error.code : undefined;
  if (code === undefined) return undefined;
  if (status === 415) return unsupported("application/json, or a list of jobs as application/x-ndjson");
  if (status === 413) return new PawlError("too_large", `the body is larger than ${limits.bodyMaxBytes} bytes`);
  const known = codeOfStatus[status];
  return known === undefined ? undefined : new PawlError(known, error.message);
}
