// Builds the error messages for mail that couldn't be delivered. They quote the mail server's response, because the server's operators may
// be the only people who can interpret it.

import { describeNetworkError } from "../http/failures.ts";

export type MailFailure = Error & {
  readonly code?: string;
  /** The underlying system or TLS error code. It is needed when `code` says only which stage of sending failed. */
  readonly originalCode?: string;
  readonly command?: string;
  readonly response?: string;
  readonly responseCode?: number;
  /** Set when the server rejects a single recipient. */
  readonly recipient?: string;
};

const REPLY_SHOWN_CHARS = 200;

const MESSAGES: Readonly<Record<string, string>> = {
  ETIMEDOUT: "the server didn't respond in time",
  ECONNECTION: "the server closed the connection before accepting the message",
  ETLS: "TLS handshake failed; if the server doesn't support TLS, use smtp:// and ?tls=never in email.url",
  EAUTH: "the server rejected the login: check the user and password in email.url",
  ENOAUTH: "the server requires a login: add a user and password to email.url",
  EMESSAGE: "the server rejected the message",
};

type Login = "password" | "oauth" | undefined;

/** Responses for which the general advice would be wrong, mostly from Microsoft 365 and Gmail. The first match wins. */
const KNOWN_REPLIES: readonly (readonly [reply: RegExp, advice: string])[] = [
  [/SmtpClientAuthentication is disabled/i, "SMTP AUTH is off in Microsoft 365: an admin must turn on Authenticated SMTP for the mailbox"],
  [
    /\b5\.7\.30 Basic|basic authentication is (?:disabled|not supported)/i,
    "Microsoft 365 doesn't accept passwords for this mailbox: use the email.oauth_* settings, or a relay connector",
  ],
  [
    /\b5\.7\.139\b.*(?:security defaults|did not meet the criteria)/is,
    "a Microsoft 365 security policy blocks this login: ask an admin, or use OAuth or a relay connector",
  ],
  [/\b5\.7\.60\b|SendAsDenied/, "this login may not send as email.from: give it the Send As permission, or change email.from"],
  [/\b5\.7\.64\b.*TenantAttribution/s, "no Microsoft 365 connector matches this node: add its public IP address to the relay connector"],
  [
    /Application-specific password required|\b5\.7\.14\b.*accounts\.google\.com|p=BadCredentials/s,
    "Google rejected the login: it takes an app password in email.url or the email.oauth_* settings, never the account's own password",
  ],
  [
    /Invalid credentials for relay|Mail relay denied/i,
    "Google's relay doesn't know this node: allow its public IP address, and use one of your domains in email.from and in ?name=",
  ],
];

const GREETING = "the server rejected this node's greeting: if that persists, add ?name= with a host name in your domain to email.url";
const NO_TLS_FOR_LOGIN =
  "the server refused STARTTLS, so the login wasn't sent: use a port with TLS, or set ?tls=never in email.url to send it unencrypted";
const TOKEN_REJECTED = "the server rejected the access token: check email.oauth_scope, and that the client may send as email.oauth_user";

/** Nodemailer refuses some addresses without asking the server, and would refuse them again. */
export function isInvalidAddress({ code, command }: MailFailure): boolean {
  return code === "EENVELOPE" && command === "API";
}

/** `endpoint` is the server's host and port. */
export function mailFailureText(error: unknown, endpoint: string, login?: Login): string {
  if (!(error instanceof Error)) return `${endpoint}: the message could not be sent`;
  const { code = "", originalCode = code, command = "", response } = error as MailFailure;
  const quoted = response === undefined ? "" : ` (${quotedReply(response)})`;
  return `${endpoint}: ${knownCause(error, login) ?? causeIn(error) ?? describeCode(code, originalCode, command, error)}${quoted}`;
}

function knownCause({ code, command, response = "", responseCode = 0 }: MailFailure, login: Login): string | undefined {
  if (command === "EHLO" || command === "HELO" || /\(EHLO\)|Helo command rejected/i.test(response)) return GREETING;
  if (command === "STARTTLS" && responseCode >= 500 && login !== undefined) return NO_TLS_FOR_LOGIN;
  const isTokenRejected = login === "oauth" && code === "EAUTH" && responseCode >= 500 && responseCode !== 530 && responseCode !== 538;
  // Google responds to a bad token the same way as to a bad password.
  if (isTokenRejected && !/\b5\.7\.139\b/.test(response)) return TOKEN_REJECTED;
  return KNOWN_REPLIES.find(([reply]) => reply.test(response))?.[1] ?? (isTokenRejected ? TOKEN_REJECTED : undefined);
}

/** Recognizes causes that aren't tied to one command: a server may report them at MAIL FROM or at RCPT TO. */
function causeIn({ responseCode = 0, response = "", command = "" }: MailFailure): string | undefined {
  if (responseCode === 538 || (responseCode === 530 && /TLS|encrypt/i.test(response))) {
    return "the server requires TLS: remove ?tls=never from email.url, or use smtps://";
  }
  if (responseCode === 530) return MESSAGES["ENOAUTH"];
  if (command === "STARTTLS") return undefined;
  if (responseCode >= 400 && responseCode < 500) return "the server can't accept the message right now";
  if (command !== "MAIL FROM" && command !== "RCPT TO") return undefined;
  if (/authentication (?:is )?required|not authenticated/i.test(response)) return MESSAGES["ENOAUTH"];
  if (/\brelay(?:ing)? (?:access )?(?:denied|not permitted)|unable to relay/i.test(response)) {
    return "the server doesn't relay email for this node; it may require a user and password in email.url";
  }
  return responseCode === 552 && command === "MAIL FROM" ? "the message is too large for the server" : undefined;
}

function describeCode(code: string, originalCode: string, command: string, error: Error): string {
  if (isInvalidAddress(error)) return "rejectedErrors" in error ? "payload.to has no valid address" : "email.from isn't a valid address";
  if (command === "MAIL FROM") return "the server rejected the sender: check email.from";
  if (command === "RCPT TO") return "the server rejected the recipients in payload.to";
  if (code === "ESOCKET" || originalCode !== code) {
    const isTls = originalCode === "EPROTO" || originalCode.startsWith("ERR_SSL_");
    if (isTls) return `TLS handshake failed; smtps:// is for servers that use implicit TLS, usually on port 465 (${originalCode})`;
    return describeNetworkError(Object.assign(error, { code: originalCode }));
  }
  return MESSAGES[code] ?? "the message could not be sent";
}

export function quotedReply(response: string): string {
  return JSON.stringify(response.replace(/\s+/g, " ").trim().slice(0, REPLY_SHOWN_CHARS));
}
