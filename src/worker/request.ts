// Owns: what a payload of type "http" says, checked: the request that is to be sent. Sending it is the business of http.ts.
// (P1) Nothing of a payload can end one request and begin another: method and header names are tokens, values have no control characters.
// (P2) A payload cannot set what the connection or Pawl itself decides: framing, host, hop-by-hop headers, the token and the keys.
// Grammar: RFC 9110, sections 5.5, 5.6.2 and 7.6.1.

import type { RunContext } from "./executor.ts";
import { isDiscordUrl } from "../base/alertservices.ts";
import { digest } from "../base/checksum.ts";
import { formatInstant } from "../base/time.ts";
import { version } from "../base/version.ts";
import { limits } from "../limits.ts";
import { payloadFields, recordOf, textOf, unprocessable } from "./payload.ts";
import { revealed, signersIn, uncheckedSecret, withAddressesRevealed } from "./secrets/references.ts";
import type { SecretOf } from "./secrets/references.ts";
import { upstreamHeader } from "./upstream.ts";
import { inputHeaders } from "./inputs.ts";

export type HttpRequest = {
  readonly url: URL;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
  /** Undefined: any status from 200 to 299. */
  readonly expected: readonly number[] | undefined;
  /** Secrets that sign it. */
  readonly signers: readonly string[];
};

const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,256}$/;
const VALUE = /^[\t\x20-\x7e\x80-\xff]*$/;
const OWN_HEADERS = new Set([
  "host", "content-length", "expect", "connection", "keep-alive", "proxy-authenticate", "proxy-authorization", "proxy-connection", "te",
  "trailer", "transfer-encoding", "upgrade", "http2-settings", "idempotency-key", "traceparent",
]);
const OWN_PREFIXES = ["pawl-", "webhook-"];

/** Validates a payload without reading its secrets. */
export function checkRequest(payload: unknown): void {
  parseRequest(withAddressesRevealed(payload, () => "https://example.com/"));
}

export function parseRequest(payload: unknown, secretOf: SecretOf = uncheckedSecret): HttpRequest {
  const fields = payloadFields(payload, "http");
  const body = fields["body"] ?? undefined;
  const headers = parseHeaders(fields["headers"] ?? {}, secretOf);
  const type = contentTypeOf(body);
  if (type !== undefined) headers["content-type"] ??= type;
  const url = parseUrl(fields["url"]);
  // Discord may block requests whose User-Agent doesn't have this form.
  if (isDiscordUrl(url.href)) headers["user-agent"] ??= `DiscordBot (pawl, ${version})`;
  return {
    url,
    method: parseMethod(fields["method"] ?? (body === undefined ? "GET" : "POST")),
    headers,
    body: body === undefined || typeof body === "string" ? body : JSON.stringify(body),
    expected: parseExpected(fields["expected_status"] ?? undefined),
    signers: signersIn(fields["sign"] ?? undefined).map(secretOf),
  };
}

/** What a body is when its job does not say: without a type, many frameworks take it for empty. */
function contentTypeOf(body: unknown): string | undefined {
  if (body === undefined || body === "") return undefined;
  return typeof body !== "string" || isJson(body) ? "application/json" : "text/plain; charset=utf-8";
}

/** Objects and lists only: many targets refuse a number or a single word as JSON. */
export function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function parseUrl(value: unknown): URL {
  const spelled = textOf(value, "payload.url");
  const url = URL.parse(spelled);
  if (url === null || (url.protocol !== "http:" && url.protocol !== "https:")) {
    throw unprocessable("payload.url", "expected an absolute http or https URL");
  }
  if (url.username !== "" || url.password !== "") {
    throw unprocessable("payload.url", "must not contain a user or password: send them as an authorization header in payload.headers");
  }
  return url;
}

function parseMethod(value: unknown): string {
  const method = textOf(value, "payload.method").toUpperCase();
  if (!TOKEN.test(method) || method === "CONNECT" || method === "TRACE") {
    throw unprocessable("payload.method", "expected a method like GET or POST; CONNECT and TRACE aren't allowed");
  }
  return method;
}

/** Names in lower case. */
function parseHeaders(value: unknown, secretOf: SecretOf): Record<string, string> {
  const headers = Object.create(null) as Record<string, string>;
  const entries = Object.entries(recordOf(value, "payload.headers"));
  if (entries.length > limits.httpHeadersMax) throw unprocessable("payload.headers", `at most ${limits.httpHeadersMax} are allowed`);
  for (const [spelled, content] of entries) {
    const name = spelled.toLowerCase();
    const field = `payload.headers.${spelled}`;
    if (!TOKEN.test(name)) throw unprocessable("payload.headers", `${JSON.stringify(spelled)} is not a header name`);
    if (OWN_HEADERS.has(name) || OWN_PREFIXES.some((prefix) => name.startsWith(prefix))) {
      throw unprocessable(field, "can't be set: it is a connection header or one of Pawl's own");
    }
    if (Object.hasOwn(headers, name)) throw unprocessable(field, "is given twice, with different capitalization");
    const text = textOf(revealed(content, field, secretOf), field);
    if (!VALUE.test(text)) throw unprocessable(field, "contains a control character or a character outside Latin-1");
    headers[name] = text;
  }
  return headers;
}

function parseExpected(value: unknown): readonly number[] | undefined {
  if (value === undefined) return undefined;
  const statuses: readonly unknown[] = Array.isArray(value) ? value : [value];
  const valid = statuses.every((status) => typeof status === "number" && Number.isInteger(status) && status >= 200 && status <= 599);
  if (!valid || statuses.length === 0 || statuses.length > 400) {
    throw unprocessable("payload.expected_status", "expected a status from 200 to 599, or a list of them");
  }
  return statuses as readonly number[];
}

/** What every request carries, so that a target can deduplicate, fence and correlate. */
export function pawlHeaders(context: RunContext): Record<string, string> {
  const { executionId, token, attempt, jobId, scheduledAtMs, upstream, checkpoint } = context;
  const headers: Record<string, string> = {
    "idempotency-key": executionId,
    "pawl-fencing-token": token,
    "pawl-attempt": String(attempt),
    "pawl-job-id": headerText(jobId),
    "pawl-scheduled-at": formatInstant(scheduledAtMs),
  };
  if (upstream !== undefined) headers["pawl-upstream"] = upstreamHeader(upstream);
  if (checkpoint !== undefined) headers["pawl-checkpoint"] = checkpoint;
  if (context.eventTimeMs !== undefined) headers["pawl-event-time"] = formatInstant(context.eventTimeMs);
  if (context.inputs !== undefined) Object.assign(headers, inputHeaders(context.inputs));
  headers["traceparent"] = context.traceparent ?? traceparent(executionId, token);
  return headers;
}

/** Names and values in turn, as undici takes them. Only `user-agent` can occur twice, and then the job's own wins (P2). */
export function headerList(...groups: readonly HttpRequest["headers"][]): string[] {
  const list = ["user-agent", "pawl"];
  for (const group of groups) {
    for (const name in group) {
      if (name === "user-agent") list[1] = group[name] as string;
      else list.push(name, group[name] as string);
    }
  }
  return list;
}

/** Job ids of another alphabet than a header's are percent-encoded. */
function headerText(value: string): string {
  return /^[\x21-\x7e]*$/.test(value) ? value : encodeURIComponent(value);
}

/** W3C Trace Context: one trace per execution, one span per attempt, computed so that whoever knows the id finds the trace. */
function traceparent(executionId: string, token: string): string {
  const trace = digest(executionId).slice(0, 32);
  const span = digest(`${executionId}/${token}`).slice(0, 16);
  return `00-${trace}-${span}-01`;
}
