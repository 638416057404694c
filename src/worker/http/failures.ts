// Owns: the words for requests that did not get a whole answer: where it happened, what it was, and what to do. What a whole answer means
// is answer.ts's business.
// - Of the URL only host and port are told: its path and query may hold a secret. A library's words are not passed on, since they may.

import { PawlError, messageOf } from "../../base/errors.ts";
import { isUnknownAuthority } from "./authorities.ts";

const WORDS: Readonly<Record<string, string>> = {
  ENOTFOUND: "there is no such name",
  ENODATA: "this name has no address",
  EAI_AGAIN: "no name server answers",
  ECONNREFUSED: "nothing listens there",
  ETIMEDOUT: "nothing answers there",
  EHOSTUNREACH: "no way leads there from this node",
  ENETUNREACH: "no way leads there from this node",
  EACCES: "this machine's own rules forbid it",
  EPERM: "this machine's own rules forbid it",
  EMFILE: "this node has too many files and connections open",
  ENFILE: "this machine has too many files and connections open",
  ECONNRESET: "the target broke the connection off",
  EPIPE: "the target broke the connection off",
  UND_ERR_SOCKET: "the target closed the connection before its answer was complete",
  UND_ERR_HEADERS_OVERFLOW: "the headers of the answer are too large",
  CERT_HAS_EXPIRED: "the certificate of the target has expired",
  CERT_NOT_YET_VALID: "the certificate of the target is not valid yet, or this machine's clock is behind",
  ERR_TLS_CERT_ALTNAME_INVALID: "the certificate of the target is for other names",
};
const UNKNOWN_AUTHORITY =
  "the certificate of the target is from an authority that this node does not know: put that authority's certificate (PEM) into a file " +
  "and name it in http.ca_file";
const CERTIFICATE_NAMES_SHOWN = 3;

export function failureText(error: unknown, url: URL): string {
  // Pawl's own refusals say all themselves.
  if (error instanceof PawlError || !(error instanceof Error) || !("code" in error)) return messageOf(error);
  const several = error instanceof AggregateError ? (error.errors as readonly unknown[]) : [error];
  const texts = several.map((each) => failureWords(each instanceof Error ? each : error));
  return `${url.host}: ${[...new Set(texts)].join("; ")}`;
}

export function failureWords(error: Error): string {
  const code = "code" in error ? String(error.code) : error.name;
  const words = isUnknownAuthority(error) ? UNKNOWN_AUTHORITY : (WORDS[code] ?? familyOf(code));
  return `${words}${detailOf(code, error)} (${code})`;
}

function detailOf(code: string, error: Error): string {
  // The same code for two things that only people can tell apart.
  if (code === "UNABLE_TO_VERIFY_LEAF_SIGNATURE") return "; if it is a public one, the target does not send its whole chain";
  if (code !== "ERR_TLS_CERT_ALTNAME_INVALID" || !("cert" in error)) return "";
  const { subjectaltname = "" } = error.cert as { readonly subjectaltname?: string };
  const names = [...subjectaltname.matchAll(/(?:DNS|IP Address):([\w.:*-]+)/g)].map(([, name]) => name);
  return names.length === 0 ? "" : `: ${names.slice(0, CERTIFICATE_NAMES_SHOWN).join(", ")}`;
}

function familyOf(code: string): string {
  if (code.startsWith("HPE_")) return "the answer is not HTTP/1.1";
  const isTls = code === "EPROTO" || code.startsWith("ERR_SSL_");
  return isTls ? "no TLS connection came about; if the target has no TLS, write http:// in the URL" : "the request failed";
}
