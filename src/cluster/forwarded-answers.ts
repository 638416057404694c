// How the leader's answer to a forwarded change travels. A refusal goes as its name and values, and the receiver words it. The message
// beside them is for a member that doesn't know the name.

import { PawlError, type ErrorCode, type Outcome } from "../base/errors.ts";
import { hasWording, RefusalError, type Phrase, type NamedRefusal } from "../jobs/refusals.ts";
import type { ChangeReply } from "../jobs/views.ts";
import { forwardedText, refusalFrom } from "../migrations/old-refusals.ts";

type SentRefusal = Partial<Phrase> & { readonly code: ErrorCode; readonly message: string; readonly field?: string | undefined };

export type SentAnswer = {
  readonly reply?: Omit<ChangeReply, "refused"> & { readonly refused?: readonly (SentRefusal & { readonly at: number })[] | undefined };
  readonly failed?: SentRefusal & { readonly outcome: Outcome; readonly reason?: string | undefined };
};

export function sentAnswer(answer: ChangeReply | PawlError): SentAnswer {
  if (answer instanceof RefusalError) return { failed: { ...sentRefusal(answer.refusal), outcome: answer.outcome } };
  if (answer instanceof PawlError) {
    const { code, message, outcome, field, reason } = answer;
    return { failed: { code, message, outcome, field, reason } };
  }
  return { reply: { ...answer, refused: answer.refused?.map((each) => ({ at: each.at, ...sentRefusal(each) })) } };
}

export function receivedAnswer({ reply, failed }: SentAnswer): ChangeReply | PawlError {
  if (reply) {
    const { refused, ...rest } = reply;
    return { ...rest, ...(refused && { refused: refused.map((each) => ({ at: each.at, ...receivedRefusal(each) })) }) };
  }
  if (!failed) throw new PawlError("invalid", "expected an answer with an outcome");
  const { code, message, outcome, field, reason } = failed;
  if (outcome === "rejected" && reason === undefined) return new RefusalError(receivedRefusal(failed));
  return new PawlError(code, message, { outcome, field, reason });
}

function sentRefusal(why: NamedRefusal): SentRefusal {
  const { code, name, values, field } = why;
  return { code, message: forwardedText(why), field, name, values };
}

function receivedRefusal({ code, message, field, name, values = {} }: SentRefusal): NamedRefusal {
  if (name === undefined || !hasWording({ name, values })) return refusalFrom({ code, message, field });
  return { code, name, values, ...(field !== undefined && { field }) };
}
