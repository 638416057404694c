// Owns: the words for mail that was not taken: what happened, and which setting or field to look at. What the server answered is quoted,
// since only its own people know what it means.

import { failureWords } from "../http/failures.ts";

export type MailFailure = Error & {
  readonly code?: string;
  /** Of the system or of TLS, where `code` only says in which part it happened. */
  readonly originalCode?: string;
  readonly command?: string;
  readonly response?: string;
  readonly responseCode?: number;
  /** Where the server refuses one recipient. */
  readonly recipient?: string;
};

const REPLY_SHOWN_CHARS = 200;

const WORDS: Readonly<Record<string, string>> = {
  ETIMEDOUT: "the server didn't respond in time",
  ECONNECTION: "the server closed the connection before accepting the message",
  ETLS: "TLS handshake failed; if the server doesn't support TLS, use smtp:// and ?tls=never in email.url",
  EAUTH: "the server rejected the login: check the user and password in email.url",
  ENOAUTH: "the server requires a login: add a user and password to email.url",
  EMESSAGE: "the server rejected the message",
};

/** `place`: host and port. */
export function mailFailureText(error: unknown, place: string): string {
  if (!(error instanceof Error)) return `${place}: the message could not be sent`;
  const { code = "", originalCode = code, command = "", response } = error as MailFailure;
  const said = response === undefined ? "" : ` (${quotedReply(response)})`;
  return `${place}: ${causeIn(error) ?? wordsFor(code, originalCode, command, error)}${said}`;
}

/** What a reply says regardless of the command that it answers: a server may bring these up at the sender or at a recipient. */
function causeIn({ responseCode = 0, response = "", command = "" }: MailFailure): string | undefined {
  if (responseCode === 538 || (responseCode === 530 && /TLS|encrypt/i.test(response))) {
    return "the server requires TLS: remove ?tls=never from email.url, or use smtps://";
  }
  if (responseCode === 530) return WORDS["ENOAUTH"];
  if (command === "STARTTLS") return undefined;
  if (responseCode >= 400 && responseCode < 500) return "the server can't accept the message right now";
  if (command !== "MAIL FROM" && command !== "RCPT TO") return undefined;
  if (/authentication (?:is )?required|not authenticated/i.test(response)) return WORDS["ENOAUTH"];
  if (/\brelay(?:ing)? (?:access )?(?:denied|not permitted)|unable to relay/i.test(response)) {
    return "the server doesn't relay email for this node; it may require a user and password in email.url";
  }
  return responseCode === 552 && command === "MAIL FROM" ? "the message is too large for the server" : undefined;
}

function wordsFor(code: string, originalCode: string, command: string, error: Error): string {
  if (command === "MAIL FROM") return "the server rejected the sender: check email.from";
  if (command === "RCPT TO") return "the server rejected the recipients in payload.to";
  if (code === "ESOCKET" || originalCode !== code) {
    const isTls = originalCode === "EPROTO" || originalCode.startsWith("ERR_SSL_");
    if (isTls) return `TLS handshake failed; smtps:// is for servers that use implicit TLS, usually on port 465 (${originalCode})`;
    return failureWords(Object.assign(error, { code: originalCode }));
  }
  return WORDS[code] ?? "the message could not be sent";
}

export function quotedReply(response: string): string {
  return JSON.stringify(response.replace(/\s+/g, " ").trim().slice(0, REPLY_SHOWN_CHARS));
}
