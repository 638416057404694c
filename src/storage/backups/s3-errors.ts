// Turns a failed S3 request into an error that keeps the server's own explanation, and says whether a retry can help.

import type { XmlElement } from "@rgrove/parse-xml";
import { PawlError, messageOf } from "../../base/errors.ts";
import { isUnknownAuthority } from "../../base/outgoing-http.ts";
import { childText } from "./s3-xml.ts";
import { ArchivedError, DeniedError } from "./store.ts";

export type S3Refusal = {
  readonly status: number;
  readonly xml: XmlElement | undefined;
  /** The bucket's region, if the server names another than the request did. */
  readonly region?: string | undefined;
  readonly retryAfterMs?: number;
};

export class TransientError extends PawlError {
  readonly retryAfterMs: number;

  constructor(message: string, retryAfterMs: number, cause?: unknown) {
    super("unavailable", message, { cause });
    this.retryAfterMs = retryAfterMs;
  }
}

const DETAIL_MAX_CHARS = 600;
const hints: ReadonlyMap<string, string> = new Map([
  ["AccessDenied", "check the access key's permissions"],
  ["InvalidAccessKeyId", "check the access key and the endpoint"],
  ["SignatureDoesNotMatch", "check the secret key"],
  ["RequestTimeTooSkewed", "check this machine's clock"],
  ["PermanentRedirect", "check the region"],
  ["NoSuchBucket", "check the bucket's name, or create it"],
  ["InvalidObjectState", "restore the file from its archive first"],
]);
const READ_DENIED = "check the access key's permissions. It also needs s3:ListBucket, or S3 reports a missing file like this";
/** These come with a status in the 400s, but blame the link or another request. */
const TRANSIENT = /^(?:RequestTimeout|IncompleteBody|BadDigest|XAmzContentSHA256Mismatch|OperationAborted|SlowDown)$/;

export function refusalError(action: string, { status, xml, region, retryAfterMs = 0 }: S3Refusal): PawlError {
  const name = childText(xml, "Code");
  const detail = childText(xml, "Message").trim().replace(/\.$/, "");
  const reason = printable(`${name || `HTTP status ${status}`}${detail && `: ${detail}`}`);
  const usual = name === "AccessDenied" && action.startsWith("read ") ? READ_DENIED : hints.get(name);
  const hint = region === undefined ? usual : `the bucket's region is ${printable(region)}, so set --region or AWS_REGION`;
  const message = `can't ${action}: ${reason}${hint === undefined ? "" : `; ${hint}`}`;
  if (name === "InvalidObjectState") return new ArchivedError("config", message);
  if (name === "AccessDenied") return new DeniedError("config", message);
  if (status === 404) return new PawlError("not_found", message);
  if (status === 501) return new DeniedError("unavailable", message);
  // Completing an upload can fail after the status 200 was sent.
  const isTransient = status < 300 || status === 408 || status === 429 || status >= 500 || TRANSIENT.test(name);
  return isTransient ? new TransientError(message, retryAfterMs) : new PawlError("config", message);
}

/** `caAdvice` says how to trust a private CA, which differs between a node and a command. */
export function connectionError(action: string, origin: string, error: unknown, caAdvice = "trust its CA"): PawlError {
  if (error instanceof PawlError) return error;
  const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error);
  const failed = (why: string): string => `can't ${action} at ${origin} (${why})`;
  if (error instanceof Error && isUnknownAuthority(error)) {
    return new PawlError("unavailable", `${failed("its certificate isn't from a trusted CA")}; ${caAdvice}`, { cause: error });
  }
  return new TransientError(failed(/wrong version number|packet length too long/.test(reason) ? "it doesn't use TLS" : reason), 0, error);
}

function printable(text: string): string {
  return text.replaceAll(/\p{Cc}/gu, " ").slice(0, DETAIL_MAX_CHARS);
}
