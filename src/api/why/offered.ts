// Fits an explanation's next step to the actions that the job offers, so that it never suggests one that is refused or repeats work.

import { advice } from "../../base/values.ts";
import type { JobView } from "../../jobs/views.ts";
import { TARGET_WAIT } from "../../jobs/views/waiting.ts";
import { runNow } from "./blockers.ts";
import type { Cause } from "./facts.ts";

export function offeredStep({ jobId, actions, triggerRepeats, blockers, keepsId }: JobView, { next, run }: Cause): string {
  if (keepsId === true) return `it keeps its ID; ${advice`job rm ${jobId}`} frees that, so it could run again`;
  if (actions === undefined) return next;
  const canWake = actions.includes("wake");
  // A run that is woken while its target is unreachable is only parked again.
  if (run?.waitingFor?.text.startsWith(TARGET_WAIT) === true) return next;
  if (canWake && run?.status === "retrying" && blockers === undefined) return `${next}; ${advice`job wake ${jobId}`} retries it now`;
  if (next !== runNow(jobId) || (actions.includes("trigger") && triggerRepeats === undefined)) return next;
  if (canWake && triggerRepeats === "job") return `${advice`job wake ${jobId}`} runs it now instead`;
  if (actions.includes("redrive")) return `${advice`job redrive ${jobId}`} runs it again`;
  if (actions.includes("trigger")) return `${advice`job trigger ${jobId}`} adds an extra run`;
  return `${advice`job history ${jobId}`} shows its runs${actions.includes("update") ? "" : "; to run it again, create it again"}`;
}
