// Owns: what the payload of an "email" job says, checked, and the message that it becomes. Sending it is email.ts's business.
// - Nothing of a payload can end one header and begin another: a subject is one line, addresses are base/mailaddress.ts's.
// - All attempts of an execution send their message under the same id, so that a second delivery can be recognised.

import { parseMailAddress, splitMailAddresses, type MailAddress } from "../../base/mailaddress.ts";
import { formatInstant } from "../../base/time.ts";
import { limits } from "../../limits.ts";
import type { RunContext } from "../executor.ts";
import { payloadFields, textOf, unprocessable } from "../payload.ts";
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
  return { to: recipients(to), subject: line, text: text === undefined ? undefined : textOf(text, "payload.text") };
}

function recipients(value: unknown): MailAddress[] {
  const given: readonly unknown[] = Array.isArray(value) ? value : splitMailAddresses(textOf(value ?? "", "payload.to"));
  if (given.length === 0 || given.length > limits.emailRecipientsMax) {
    throw unprocessable("payload.to", `expected 1 to ${limits.emailRecipientsMax} addresses, like "ops@example.com"`);
  }
  return given.map((each) => {
    const address = parseMailAddress(textOf(each, "payload.to"));
    return address ?? refuseAddress(String(each));
  });
}

function refuseAddress(text: string): never {
  throw unprocessable("payload.to", `${JSON.stringify(text)} isn't an address like "ops@example.com" or "Ops <ops@example.com>"`);
}

/** The message of one execution. `from`: whose domain its id has. */
export function messageOf(context: RunContext, from: MailAddress): EmailMessage {
  const email = parseEmail(context.payload);
  const { subject, text } = toldOf(email, context);
  return { to: email.to, subject, text, messageId: `<${context.executionId}@${from.address.split("@")[1]}>` };
}

/** What a payload leaves out is said by what the job is: an alert, one that runs after others, or one with a due time. */
function toldOf({ subject, text }: Email, context: RunContext): { subject: string; text: string } {
  const { jobId, news, upstream, scheduledAtMs, executionId } = context;
  if (news !== undefined) {
    const template = new Template(wordsOf(news, executionId));
    const line = template.fill(subject ?? "{{title}}", (word) => word.replaceAll("\n", "; "));
    return { subject: String(line), text: String(template.fill(text ?? "{{details}}")) };
  }
  const ends = upstream?.map((run) => `${run.jobId} ${run.status}`) ?? [];
  const [first = `${jobId}, due at ${formatInstant(scheduledAtMs)}`] = ends;
  const others = ends.length > 1 ? `, and ${ends.length - 1} more` : "";
  return { subject: subject ?? `${first}${others}`, text: text ?? (ends.length === 0 ? first : ends.join("\n")) };
}
