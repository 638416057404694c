// Turns the results and refusals of a program's actions into answers that don't depend on ids or wording.

import { seconds } from "./print.ts";
import type { Action } from "./program.ts";
import type { Answer } from "./record.ts";

export function actionName(action: Action): string {
  const subject = "name" in action ? action.name : "type" in action ? action.type : "queue" in action ? action.queue : "";
  return `${action.kind} ${subject}${action.kind === "redrive" ? ` ${action.how}` : ""} at ${seconds(action.atMs)}`;
}

/** Makes the calls in order. One that resolves with no answer has made one change. */
export async function answerOf(calls: readonly (() => Promise<Answer | void>)[]): Promise<Answer> {
  let changed = 0;
  const refusals: string[] = [];
  for (const call of calls) {
    const answer = (await call().catch(refusal)) ?? { changed: 1, refusals: [] };
    changed += answer.changed;
    refusals.push(...answer.refusals);
  }
  return { changed, refusals: refusals.toSorted() };
}

function refusal(error: unknown): Answer {
  // Each build has a PawlError class of its own.
  if (!(error instanceof Error && error.name === "PawlError" && "code" in error)) throw error;
  return { changed: 0, refusals: [String(error.code)] };
}
