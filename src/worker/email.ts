// Owns: sending the message of an "email" job to the mail server of this node's settings. What it says is email/message.ts's business, the
// words for failures are email/failures.ts's.
// - The library is loaded for the first message: it takes 20 MB and a quarter of a second, and most nodes send none.
// - The server is the operator's choice: the ranges that are closed to http jobs are open for it.
// (L3) An attempt is done when the server has taken the message for all recipients. A retry goes only to those who don't have it yet.
// (L4) An alert is also done when some have it and the rest are refused for good: if it failed, its news would go to all of them again.

import type { SMTPSentMessageInfo } from "nodemailer";
import type { MailAddress } from "../base/mailaddress.ts";
import { formatAddress } from "../base/address.ts";
import { messageOf as reasonOf } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { connector } from "./email/connection.ts";
import { mailFailureText, quotedReply } from "./email/failures.ts";
import type { MailFailure } from "./email/failures.ts";
import { messageOf, parseEmail } from "./email/message.ts";
import type { EmailMessage } from "./email/message.ts";
import { Recipients } from "./email/recipients.ts";
import type { Executor, RunContext, RunOutcome } from "./executor.ts";
import { failedWith, succeeded } from "./executor.ts";
import { allAuthorities, isUnknownAuthority } from "./http/authorities.ts";

export type EmailOptions = {
  readonly server: {
    readonly host: string;
    readonly port: number;
    readonly isSecure: boolean;
    readonly tls: "offered" | "required" | "never";
    readonly login?: { readonly user: string; readonly password: string } | undefined;
  };
  readonly from: MailAddress;
  /** Certificates (PEM) of authorities to believe besides the usual ones. */
  readonly ca?: string | undefined;
};

/** In an error text; the output has all of them. */
const REFUSALS_NAMED = 2;

/** `to` is what the header shows, `envelopeTo` who gets this copy. */
type Outgoing = EmailMessage & { readonly envelopeTo: string[] };
type Send = (message: Outgoing, signal: AbortSignal) => Promise<SMTPSentMessageInfo>;

export function emailExecutor(options: EmailOptions): Executor {
  const place = formatAddress(options.server);
  const senders = new Senders(options);
  return {
    type: "email",
    validate: (payload) => void parseEmail(payload),
    async run(context) {
      const message = messageOf(context, options.from);
      const recipients = new Recipients(message.to, context);
      try {
        const info = await senders.send({ ...message, envelopeTo: recipients.pending }, context.signal);
        context.output.write("response", `${info.response}\n`);
        if (info.rejected.length === 0) return succeeded;
        recipients.noteDelivered(info.accepted);
        return partialOutcome(noteRefusals(info, context), recipients, place, context);
      } catch (error) {
        if (context.signal.aborted) return failedWith(reasonOf(context.signal.reason));
        const refusals = noteRefusals(error, context);
        const isPartial = recipients.deliveredCount > 0 && (error as MailFailure).command === "RCPT TO";
        return isPartial ? partialOutcome(refusals, recipients, place, context) : failedWith(mailFailureText(error, place));
      }
    },
  };
}

/** Some recipients have the message, and the server refuses the others (L3, L4). */
function partialOutcome(refusals: readonly MailFailure[], recipients: Recipients, place: string, context: RunContext): RunOutcome {
  const named = refusals.slice(0, REFUSALS_NAMED).map(({ recipient, response = "" }) => `${recipient} (${quotedReply(response)})`);
  const others = refusals.length > named.length ? ` and ${refusals.length - named.length} more` : "";
  const taken = `the message was accepted for ${recipients.deliveredCount} of ${recipients.count} recipients`;
  const text = `${place}: ${taken}; the server rejected ${named.join(", ")}${others}`;
  const { news, jobId, executionId, logger, output } = context;
  // A test is there to find a wrong address.
  const isRealAlert = news?.events.some(({ event }) => event !== "test") === true;
  if (!isRealAlert || refusals.some(({ responseCode = 0 }) => responseCode < 500)) return failedWith(text);
  output.write("log", `warn ${text}\n`);
  const refused = refusals.map(({ recipient }) => recipient);
  logger.warn({ jobId, executionId, refused }, "the mail server rejected some recipients of an alert");
  return succeeded;
}

/** Writes all refused recipients to the output, each with what the server said, and returns them. */
function noteRefusals(from: unknown, { output }: RunContext): readonly MailFailure[] {
  const { rejectedErrors = [] } = from as { readonly rejectedErrors?: readonly MailFailure[] };
  for (const { recipient = "", response = "" } of rejectedErrors) output.write("response", `${recipient}: ${response}\n`);
  return rejectedErrors;
}

class Senders {
  private readonly options: EmailOptions;
  private sender: Promise<Send> | undefined;
  private isWider = false;

  constructor(options: EmailOptions) {
    this.options = options;
  }

  async send(message: Outgoing, signal: AbortSignal): Promise<SMTPSentMessageInfo> {
    this.sender ??= senderFor(this.options, undefined);
    try {
      return await (await this.sender)(message, signal);
    } catch (error) {
      const { originalCode: code } = error as MailFailure;
      if (this.isWider || !isUnknownAuthority(Object.assign(new Error(""), { code }))) throw error;
      this.isWider = true;
      this.sender = senderFor(this.options, allAuthorities(this.options.ca));
      return (await this.sender)(message, signal);
    }
  }
}

async function senderFor({ server, from }: EmailOptions, ca: string[] | undefined): Promise<Send> {
  const { createTransport } = await import("nodemailer");
  const transport = createTransport({
    host: server.host,
    port: server.port,
    secure: server.isSecure,
    requireTLS: server.tls === "required",
    ignoreTLS: server.tls === "never",
    ...(server.login && { auth: { user: server.login.user, pass: server.login.password } }),
    ...(ca && { tls: { ca } }),
    getSocket: connector(server),
    // Nodemailer counts the wait for the greeting as part of connecting.
    connectionTimeout: limits.emailConnectTimeoutMs + limits.emailGreetingTimeoutMs,
    greetingTimeout: limits.emailGreetingTimeoutMs,
    socketTimeout: limits.emailReplyTimeoutMs,
    disableFileAccess: true,
    disableUrlAccess: true,
  });
  return ({ to, envelopeTo, subject, text, messageId }, signal) => transport.sendMail({
    from: { ...from }, to: to.map((each) => ({ ...each })), subject, text, messageId, signal,
    envelope: { from: { ...from }, to: envelopeTo.map((address) => ({ name: "", address })) },
    // So that no machine answers with "I am on holiday" (RFC 3834).
    headers: { "auto-submitted": "auto-generated" },
  });
}
