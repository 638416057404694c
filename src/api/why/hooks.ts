// Adds to an explanation what became of the run's hook, whom the job belongs to, and what a redrive would risk.

import { advice } from "../../base/values.ts";
import { parentText } from "../../descriptions/parents.ts";
import type { JobView, HookView } from "../../jobs/views.ts";
import type { Cause } from "./facts.ts";
import { afterWaiting } from "./run-outcome.ts";
import { leftoverAdvice } from "../../jobs/views/leftovers.ts";

export function withHook(cause: Cause, hook: HookView | undefined): Cause {
  if (hook === undefined) return cause;
  const text = `${cause.text} The run's ${hook.name} hook ${hookState(hook)}.`;
  if (hook.status === "completed" || hook.status === "cancelled") return { ...cause, text };
  const own = hook.status === "failed" ? redriveStep(hook.jobId) : `${advice`job why ${hook.jobId}`} explains the hook`;
  if (cause.next.includes(own)) return { ...cause, text };
  return { ...cause, text, next: [cause.next, own, leftoverAdvice(hook.jobId, hook.waitingFor?.text ?? "") ?? []].flat().join("; ") };
}

function hookState({ status, error, waitingFor }: HookView): string {
  if (waitingFor !== undefined) return `is waiting${afterWaiting(waitingFor.text)}`;
  if (status === "completed") return "has completed";
  if (status === "cancelled") return "was cancelled";
  if (status === "failed") return error === undefined ? "has failed" : `has failed: ${error}`;
  return status === "retrying" && error !== undefined ? `will be retried after an error: ${error}` : "hasn't finished";
}

function redriveStep(jobId: string): string {
  return `${advice`job redrive ${jobId}`} runs only the hook again`;
}

/** Nobody can create a hook again, which is the advice for other jobs that have finished. */
function hookStep({ next }: Cause, { jobId, endedAtMs, actions }: JobView): string {
  if (endedAtMs === undefined) return next;
  return actions?.includes("redrive") === true ? redriveStep(jobId) : `${advice`job history ${jobId}`} shows its runs`;
}

export function withRelatives(cause: Cause, job: JobView): Cause {
  const { relatives, redriveWarning } = job;
  const { parent, unfinishedChildren: unfinished = 0 } = relatives ?? {};
  const isHook = parent?.role === "hook";
  const sentences = [
    isHook && parentText(parent),
    cause.text,
    parent && !isHook && parentText(parent),
    job.endedAtMs !== undefined && unfinished > 0 && `${unfinished} of its children ${unfinished === 1 ? "is" : "are"} unfinished.`,
    redriveWarning && `${redriveWarning}.`,
  ];
  return { ...cause, text: sentences.filter(Boolean).join(" "), next: isHook ? hookStep(cause, job) : cause.next };
}
