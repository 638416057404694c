// Explains what a suspended workflow waits for.

import { advice, operand, typeable } from "../../base/values.ts";
import type { WaitingView, WaitView } from "../../jobs/views/attemptviews.ts";

const SHOWN_MAX = 3;

export function explainWaits(id: string, run: WaitingView, time: (atMs: number) => string): { text: string; next: string } {
  const { waits = [], waitNote, unheardTopics } = run;
  const sentences = waits.slice(0, SHOWN_MAX).map((wait) => sentenceOf(wait, time));
  if (waits.length > SHOWN_MAX) sentences.push("It has more waits.");
  if (unheardTopics) sentences.push(`It has unread signals that no open wait listens for: ${unheardTopics.join(", ")}.`);
  if (waitNote) sentences.push(`Its worker reported that ${waitNote}.`);
  return { text: sentences.join(" "), next: [`\`pawl execution get ${id}\` shows its steps`, ...actionsOf(id, waits)].join("; ") };
}

function sentenceOf(wait: WaitView, time: (atMs: number) => string): string {
  const { kind, name, untilMs = 0, deadlineMs, tries = 0, topics = [], jobId, error, blocked } = wait;
  if (kind === "sleep") return `It is sleeping in ${name} until ${time(untilMs)}.`;
  if (kind === "signal") return `It is waiting for the signal ${topics.join(" or ")} until ${time(untilMs)}.`;
  if (blocked !== undefined) return `Its call ${name} has no child yet, and is repeated at ${time(untilMs)}: ${blocked}.`;
  if (kind === "call" && jobId === undefined) return `It has stopped its work in ${name}, and is waiting for its descendants to end.`;
  if (kind === "call")
    return `It is waiting for its child ${name}${deadlineMs === undefined ? "" : `, whose deadline is ${time(deadlineMs)}`}.`;
  const failed = tries === 0 ? "asked for a retry" : `has failed ${tries === 1 ? "once" : `${tries} times`}`;
  return `Its step ${name} ${failed}, and is retried at ${time(untilMs)}: ${error?.replace(/\.$/, "")}.`;
}

function actionsOf(id: string, waits: readonly WaitView[]): string[] {
  const wake = `pawl execution wake ${id}`;
  if (waits.some(({ kind }) => kind === "retry")) return [`\`${wake}\` retries now`];
  const [sleep, signal, call] = (["sleep", "signal", "call"] as const).map((kind) => waits.find((wait) => wait.kind === kind));
  const named = (signal ?? call) === undefined ? "" : ` --wait ${typeable([sleep?.name ?? ""])}`;
  return [
    ...(signal ? [`${advice`execution signal ${id} ${signal.topics?.slice(0, 1).map(operand) ?? []}`} sends the signal`] : []),
    ...(call?.jobId && call.blocked === undefined ? [`${advice`job why ${call.jobId}`} explains the child`] : []),
    ...(sleep ? [`\`${wake}${named}\` ends ${sleep.name} now`] : []),
  ];
}
