// Sends an "email" job's message through the node's configured mail server.
// - Nodemailer is loaded lazily: it costs 20 MB and 250 ms, and most nodes send no mail.
// - The operator chooses the server, so the address ranges blocked for http jobs don't apply.
// (L3) An attempt succeeds once the server accepts the message for all recipients. A retry goes only to the remaining recipients.
// (L4) An alert also succeeds if the server accepts some recipients and permanently rejects the rest. If the alert failed instead, it would
//      be resent to everyone, including those who already have it.

import { addAbortListener } from "node:events";
import { hostname } from "node:os";
import type { SMTPSentMessageInfo } from "nodemailer";
import type { MailAddress } from "../base/mailaddress.ts";
import type { MailServer } from "../base/mailoauth.ts";
import { formatAddress, isLoopback, type Address } from "../base/address.ts";
import { messageOf as reasonOf } from "../base/errors.ts";
import { allAuthorities, isUnknownAuthority } from "../base/outgoing-http.ts";
import { limits } from "../limits.ts";
import { realSystem } from "../system.ts";
import { isInvalidAddress, mailFailureText, quotedReply, type MailFailure } from "./email/failures.ts";
import { buildEmail, checkEmail, quotedAddress, type EmailMessage } from "./email/message.ts";
import { AccessTokens, TokenFailure } from "./email/oauth.ts";
import { failedWith, succeeded, type Executor, type RunContext, type RunOutcome } from "./executor.ts";
import { Mask } from "./secrets/mask.ts";
import dns from "node:dns";
import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import { NameResolver } from "./http/dns.ts";
import { domainToASCII } from "node:url";
import { checkpointText } from "../handler/values.ts";

export type EmailOptions = {
  readonly server: MailServer;
  readonly from: MailAddress;
  /** Extra CA certificates (PEM) to trust. */
  readonly ca?: string | undefined;
};

/** The maximum number of rejected recipients to name in an error message. The attempt's output lists them all. */
const REFUSALS_NAMED = 2;

/** `to` appears in the header, and `envelopeTo` lists who actually receives this copy. */
type Outgoing = EmailMessage & { readonly envelopeTo: string[] };

export function emailExecutor(options: EmailOptions): Executor {
  const endpoint = formatAddress(options.server);
  const sender = new Sender(options);
  const login = options.server.oauth ? "oauth" : options.server.login && "password";
  return {
    type: "email",
    validate: checkEmail,
    async run(context) {
      const message = buildEmail(context, options.from);
      const recipients = new Recipients(message.to, context);
      try {
        const info = await sender.send({ ...message, envelopeTo: recipients.pending }, context.signal);
        context.output.write("response", `${info.response}\n`);
        if (info.rejected.length === 0) return succeeded;
        recipients.noteDelivered(info.accepted);
        return partialOutcome(logRejections(info, context), recipients, endpoint, context);
      } catch (error) {
        if (context.signal.aborted) return failedWith(reasonOf(context.signal.reason));
        if (error instanceof TokenFailure) return failedWith(error.message);
        const refusals = logRejections(error, context);
        const failure = error as MailFailure;
        const isPartial =
          recipients.deliveredCount > 0 && (failure.command === "RCPT TO" || (isInvalidAddress(failure) && refusals.length > 0));
        return isPartial ? partialOutcome(refusals, recipients, endpoint, context) : failedWith(mailFailureText(error, endpoint, login));
      }
    },
  };
}

/** The outcome when the server accepted some recipients and rejected the rest (L3, L4). */
function partialOutcome(refusals: readonly MailFailure[], recipients: Recipients, endpoint: string, context: RunContext): RunOutcome {
  const rejected = refusals.filter((each) => !isInvalidAddress(each));
  const lists = [
    listed(
      "the server rejected",
      rejected.map(({ recipient, response = "" }) => `${recipient} (${quotedReply(response)})`),
    ),
    listed(
      "not a valid address:",
      refusals.filter(isInvalidAddress).map(({ recipient = "" }) => quotedAddress(recipient)),
    ),
  ];
  const summary = `the message was accepted for ${recipients.deliveredCount} of ${recipients.count} recipients`;
  const text = `${endpoint}: ${summary}${lists.join("")}`;
  const { news, jobId, executionId, logger, output } = context;
  // A test alert fails if any recipient is rejected, since its purpose is to find wrong addresses.
  const isRealAlert = news?.events.some(({ event }) => event !== "test") === true;
  if (!isRealAlert || rejected.some(({ responseCode = 0 }) => responseCode < 500)) return failedWith(text);
  output.write("log", `warn ${text}\n`);
  const refused = refusals.map(({ recipient }) => recipient);
  logger.warn({ jobId, executionId, refused }, "the mail server rejected some recipients of an alert");
  return succeeded;
}

function listed(label: string, recipients: readonly string[]): string {
  const others = recipients.length > REFUSALS_NAMED ? ` and ${recipients.length - REFUSALS_NAMED} more` : "";
  return recipients.length === 0 ? "" : `; ${label} ${recipients.slice(0, REFUSALS_NAMED).join(", ")}${others}`;
}

/** Writes each rejected recipient and the server's response to the output, and returns the rejections. */
function logRejections(from: unknown, { output }: RunContext): readonly MailFailure[] {
  const { rejectedErrors = [] } = from as { readonly rejectedErrors?: readonly MailFailure[] };
  for (const { recipient = "", response = "not a valid address" } of rejectedErrors)
    output.write("response", `${recipient}: ${response}\n`);
  return rejectedErrors;
}

class Sender {
  private readonly options: EmailOptions;
  private readonly connect: ReturnType<typeof connector>;
  private readonly tokens: AccessTokens | undefined;
  /** CA certificates, loaded the first time a server's certificate needs them. */
  private authorities: string[] | undefined;

  constructor(options: EmailOptions) {
    const { server, ca } = options;
    this.options = options;
    this.connect = connector(server);
    this.tokens = server.oauth && new AccessTokens(server.oauth, realSystem, ca);
  }

  async send(message: Outgoing, signal: AbortSignal): Promise<SMTPSentMessageInfo> {
    const {
      authorities,
      options: { server, ca },
    } = this;
    const accessToken = this.tokens && (await unlessAborted(this.tokens.get(), signal));
    try {
      return await this.transmit(message, accessToken, signal);
    } catch (error) {
      const failure = error as MailFailure;
      if (failure.code === "EAUTH") {
        this.tokens?.forget();
        throw withoutSecret(failure, accessToken ?? server.login?.password ?? "");
      }
      if (authorities !== undefined || !isUnknownAuthority(Object.assign(new Error(""), { code: failure.originalCode }))) throw error;
      this.authorities ??= allAuthorities(ca);
      return this.send(message, signal);
    }
  }

  private async transmit(message: Outgoing, accessToken: string | undefined, signal: AbortSignal): Promise<SMTPSentMessageInfo> {
    const {
      authorities: ca,
      options: { server, from },
    } = this;
    const { login, oauth, name = greetingName(hostname(), from) } = server;
    const { createTransport } = await import("nodemailer");
    const transport = createTransport({
      host: server.host,
      port: server.port,
      secure: server.isSecure,
      requireTLS: requiresTls(server, (login ?? oauth) !== undefined),
      ignoreTLS: server.tls === "never",
      ...(name !== undefined && { name }),
      ...(login && { auth: { user: login.user, pass: login.password } }),
      ...(oauth && accessToken !== undefined && { auth: { type: "OAuth2", user: oauth.user, accessToken } }),
      ...(ca && { tls: { ca } }),
      getSocket: this.connect,
      // Nodemailer counts the wait for the greeting as part of connecting.
      connectionTimeout: limits.emailConnectTimeoutMs + limits.emailGreetingTimeoutMs,
      greetingTimeout: limits.emailGreetingTimeoutMs,
      socketTimeout: limits.emailReplyTimeoutMs,
      disableFileAccess: true,
      disableUrlAccess: true,
    });
    const { to, envelopeTo, subject, text, messageId } = message;
    return transport.sendMail({
      from: { ...from },
      to: to.map((each) => ({ ...each })),
      subject,
      text,
      messageId,
      signal,
      envelope: { from: { ...from }, to: envelopeTo.map((address) => ({ name: "", address })) },
      // Suppresses out-of-office replies (RFC 3834).
      headers: { "auto-submitted": "auto-generated" },
    });
  }
}

/** Masks the credential, which a server may echo when it can't parse a login. */
function withoutSecret(failure: MailFailure, secret: string): MailFailure {
  if (failure.response === undefined || secret === "") return failure;
  return Object.assign(failure, { response: new Mask(new Map([["login", secret]])).text(failure.response) });
}

function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const listener = addAbortListener(signal, () => reject(signal.reason));
    void work.then(resolve, reject).finally(() => listener[Symbol.dispose]());
  });
}

// Connects to the mail server using the system resolver, because Nodemailer's resolver would query DNS before /etc/hosts.

type ConnectCallback = (error: Error | null, opened?: { readonly connection: Socket }) => void;

/** How long to try each of the server's addresses. Node's default of 250 ms is too short for a distant server. */
const ADDRESS_TIMEOUT_MS = limits.emailConnectTimeoutMs / 4;

/** Errors use Nodemailer's codes so that failures.ts recognizes them. */
export function connector({ host, port }: Address): (options: unknown, done: ConnectCallback) => void {
  // Allow only one lookup at a time, because a hung lookup ties up a thread in the pool that LevelDB uses.
  const names = new NameResolver({ system: realSystem, resolve: dns.lookup, ownMax: 1 });
  const lookup: LookupFunction = (name, options, found) => {
    names.find(name, { ...options, all: true }, (error, addresses) => found(error, error === null ? [...addresses] : []));
  };
  return (_, done) => {
    const socket = connect({ host, port, lookup, autoSelectFamily: true, autoSelectFamilyAttemptTimeout: ADDRESS_TIMEOUT_MS });
    const timer = realSystem.after(limits.emailConnectTimeoutMs, () => socket.destroy(new Error("timed out")));
    const fail = ({ code, message }: NodeJS.ErrnoException): void => {
      timer.cancel();
      done(Object.assign(new Error(message), code === undefined ? { code: "ETIMEDOUT" } : { code: "ESOCKET", originalCode: code }));
    };
    socket.once("error", fail).once("connect", () => {
      timer.cancel();
      done(null, { connection: socket.off("error", fail) });
    });
  };
}

// Tracks which recipients have received a message. The list is saved as the execution's checkpoint, so that a retry on any node can skip
// them. It holds indexes into payload.to, because the addresses could be too long to store or could come from a secret.

export class Recipients {
  private readonly all: readonly MailAddress[];
  private readonly save: RunContext["save"];
  private readonly delivered: Set<number>;

  constructor(all: readonly MailAddress[], { checkpoint, save }: RunContext) {
    this.all = all;
    this.save = save;
    const saved = (JSON.parse(checkpoint ?? "null") as { readonly delivered?: unknown } | null)?.delivered;
    this.delivered = new Set([...all.keys()].filter((position) => Array.isArray(saved) && saved.includes(position)));
  }

  get count(): number {
    return this.all.length;
  }

  get deliveredCount(): number {
    return this.delivered.size;
  }

  get pending(): string[] {
    return this.all.filter((_, position) => !this.delivered.has(position)).map(({ address }) => address);
  }

  /** Records the addresses that the server accepted in a partial delivery. */
  noteDelivered(accepted: readonly string[]): void {
    const mailboxes = new Set(accepted.map(mailboxOf));
    for (const [position, { address }] of this.all.entries()) if (mailboxes.has(mailboxOf(address))) this.delivered.add(position);
    this.save?.(checkpointText({ delivered: [...this.delivered] }));
  }
}

/** Normalizes an address, since it may be sent with its local part quoted or its domain in Punycode. */
function mailboxOf(address: string): string {
  const [local = "", domain = ""] = address.split("@");
  return `${local.replaceAll('"', "")}@${domainToASCII(domain) || domain.toLowerCase()}`;
}

// Chooses the host name for the SMTP greeting, and decides whether TLS is required.

/** Many servers require a domain in the greeting. Uses the host name if it is fully qualified, or else the sender's domain. */
export function greetingName(hostname: string, from: MailAddress): string | undefined {
  const names = [hostname, from.address.split("@").at(-1) ?? ""].map((name) => domainToASCII(name));
  return names.find((name) => name.includes(".") && isIP(name) === 0 && !/^localhost\.|\.local(?:domain)?$/.test(name));
}

/** Logging in requires TLS. Otherwise an attacker on the network could strip the STARTTLS offer and read the credentials. */
export function requiresTls({ host, tls }: { readonly host: string; readonly tls: string }, hasLogin: boolean): boolean {
  return tls === "required" || (tls === "offered" && hasLogin && !isLoopback(host));
}
