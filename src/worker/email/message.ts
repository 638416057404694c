// Validates the payload of an "email" job and builds its message.
// - A payload can't inject headers: the subject is one line, and addresses are validated.
// - All attempts of an execution use the same Message-ID, so duplicates can be recognized.

import { isSendable, parseMailAddress, splitMailAddresses, type MailAddress } from "../../base/mailaddress.ts";
import { formatInstant } from "../../base/time.ts";
import { limits } from "../../limits.ts";
import type { RunContext } from "../executor.ts";
import { payloadFields, textOf, unprocessable } from "../payload.ts";
import type { Briefing } from "../alerts/context.ts";
import { alertSubject, alertTitle, leadingEvent } from "../alerts/message.ts";
import { Template, wordsOf } from "../alerts/templates.ts";

export type Email = { readonly to: readonly MailAddress[]; readonly subject: string | undefined; readonly text: string | undefined };

export type EmailMessage = Email & { readonly subject: string; readonly text: string; readonly messageId: string };

export function parseEmail(payload: unknown): Email {
  const { to, subject, text } = payloadFields(payload, "email");
  const line = subject === undefined ? undefined : textOf(subject, "payload.subject");
  if (line !== undefined && /\p{Cc}/u.test(line)) throw unprocessable("payload.subject", "must be one line, without control characters");
  if (line !== undefined && line.length > limits.emailSubjectMaxChars) {
    throw unprocessable("payload.subject", `at most ${limits.emailSubjectMaxChars} characters are allowed`);
  }
  return { to: parseRecipients(to), subject: line, text: text === undefined ? undefined : textOf(text, "payload.text") };
}

/** For a job that is being added or changed. */
export function checkEmail(payload: unknown): void {
  const wrong = parseEmail(payload).to.find((each) => !isSendable(each));
  if (wrong !== undefined) refuseAddress(wrong.address);
}

function parseRecipients(value: unknown): MailAddress[] {
  const given: readonly unknown[] = Array.isArray(value) ? value : splitMailAddresses(textOf(value ?? "", "payload.to"));
  if (given.length === 0 || given.length > limits.emailRecipientsMax) {
    throw unprocessable("payload.to", `expected 1 to ${limits.emailRecipientsMax} addresses, like "ops@example.com"`);
  }
  return given.map((each) => {
    const address = parseMailAddress(textOf(each, "payload.to"));
    return address ?? refuseAddress(String(each));
  });
}

/** Shows the characters that can't be seen, since one may be what is wrong. */
export function quotedAddress(text: string): string {
  return JSON.stringify(text).replaceAll(/\p{Cf}/gu, (char) => `\\u{${char.codePointAt(0)?.toString(16)}}`);
}

function refuseAddress(text: string): never {
  throw unprocessable("payload.to", `${quotedAddress(text)} isn't an address like "ops@example.com" or "Ops <ops@example.com>"`);
}

/** Builds an execution's message. `from` supplies the domain of its Message-ID. */
export function buildEmail(context: RunContext, from: MailAddress): EmailMessage {
  const email = parseEmail(context.payload);
  const { subject, text } = subjectAndText(email, context);
  return { to: email.to, subject, text, messageId: `<${context.executionId}@${from.address.split("@")[1]}>` };
}

/** People's filters may look for the job's id. */
function defaultSubject(news: Briefing): string {
  // A mail client would decode a key like "=?utf-8?B?...?=".
  const named = alertSubject(news).replaceAll("=?", "= ?");
  const jobId = leadingEvent(news)?.jobId ?? "";
  return named.includes(jobId) || !alertTitle(news).includes(jobId) ? named : `${named} (${jobId})`;
}

/** Returns the email's subject and text. By default, they describe the alert, the upstream outcomes or the due time. */
function subjectAndText({ subject, text }: Email, context: RunContext): { subject: string; text: string } {
  const { jobId, news, upstream, scheduledAtMs, executionId } = context;
  if (news !== undefined) {
    const template = new Template(wordsOf(news, executionId));
    const line = subject === undefined ? defaultSubject(news) : template.fill(subject, (word) => word.replaceAll("\n", "; "));
    return { subject: String(line), text: String(template.fill(text ?? "{{details}}")) };
  }
  const outcomes = upstream?.map((run) => `${run.jobId} ${run.status}`) ?? [];
  const [first = `${jobId}, due at ${formatInstant(scheduledAtMs)}`] = outcomes;
  const others = outcomes.length > 1 ? `, and ${outcomes.length - 1} more` : "";
  return { subject: subject ?? `${first}${others}`, text: text ?? (outcomes.length === 0 ? first : outcomes.join("\n")) };
}
