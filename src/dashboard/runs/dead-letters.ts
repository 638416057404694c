// Queries dead letters and redrives them in bulk.
// (D8) Two kinds of request apply to one specific run, so they include its execution id: dismissing a failure, and redriving a run whose
//      outcome is unknown. A request to redrive an ordinary failure omits the id, because the user still wants the redrive even if the job
//      has failed again.

import { askPages, change, errorMessage } from "../app/api.ts";
import { to } from "../app/url.ts";
import type { DeadLetter } from "../app/types.ts";
import { nameOf, withNames } from "../app/job-names.ts";
import { count } from "../../descriptions/humanize.ts";

export type LetterFilters = Readonly<Record<string, string>>;

export const HANDLED = "This failure was already handled, or the job has recovered";
const SELECT_MAX = 10_000;
const PAGE = 1_000;

export async function fetchDeadLetters(filters: LetterFilters): Promise<readonly DeadLetter[]> {
  const { body } = await askPages<DeadLetter>(to(["dead-letters"], { ...filters, limit: PAGE }), { most: SELECT_MAX, isDecisive: true });
  return body.slice(0, SELECT_MAX);
}

/** Maps each job id to the failure that was shown to the user. */
export type SeenFailures = ReadonlyMap<
  string,
  Pick<DeadLetter, "execution_id" | "status"> & Partial<DeadLetter> & { readonly isPinned?: true }
>;

export function setAsideParams(id: string, seen: SeenFailures): { readonly execution_id?: string } {
  const execution = seen.get(id)?.execution_id ?? null;
  return execution === null ? {} : { execution_id: execution };
}

/** Includes the execution id only if the run's outcome is unknown (D8), or the page shows that very run. */
export function redriveParams(id: string, seen: SeenFailures): { readonly execution_id?: string } {
  const letter = seen.get(id);
  return letter?.status === "unknown" || letter?.isPinned ? setAsideParams(id, seen) : {};
}

/** With an execution id, the server skips a workflow or child whose work may have been undone since the page was read. */
function bulkRedriveParams(id: string, seen: SeenFailures): { readonly execution_id?: string } {
  const letter = seen.get(id);
  return letter?.workflow || letter?.aside_warning ? setAsideParams(id, seen) : redriveParams(id, seen);
}

const REDRIVES_MAX = 1_000;
type RedriveResponse = { readonly refused: readonly { readonly job_id: string; readonly message: string }[] };

export async function redriveMany(
  ids: readonly string[],
  seen: SeenFailures,
  onProgress: (done: number) => void,
  steps?: "resume" | "fresh",
  isForced = false,
): Promise<readonly string[]> {
  const refusals: string[] = [];
  for (let from = 0; from < ids.length; from += REDRIVES_MAX) {
    const part = ids.slice(from, from + REDRIVES_MAX);
    const jobs = part.map((id) => ({ job_id: id, ...bulkRedriveParams(id, seen) }));
    try {
      const { refused } = await change<RedriveResponse>(`Running ${part.length} jobs again`, "POST", "/dead-letters/redrive", {
        jobs,
        steps,
        force: isForced || undefined,
      });
      refusals.push(...refused.map(({ job_id: id, message }) => `${nameOf(id)}: ${withNames(message, id)}`));
    } catch (error) {
      refusals.push(...part.map((id) => `${nameOf(id)}: ${errorMessage(error)}`));
    }
    onProgress(from + part.length);
  }
  return refusals;
}

/** Where the run failed, to be put before its error. */
export function failurePlace({ failed_step: step, steps, attempts }: DeadLetter): string {
  if (step !== undefined) return `In ${step}: `;
  return steps ? `After ${count(steps, "step")}: ` : attempts > 1 ? `${attempts} attempts: ` : "";
}
