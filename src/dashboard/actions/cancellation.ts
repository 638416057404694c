// Asks the node what deleting jobs would set off, and makes a cancellation permanent.

import { endsDeadLetter, namedDeletionText } from "../../descriptions/consequences.ts";
import { change, fetchApi } from "../app/api.ts";
import { fetchJobs, nameOf } from "../app/job-names.ts";
import { nowMs } from "../app/live-stats.ts";
import { zone } from "../app/preferences.ts";
import type { DeadLetter } from "../app/types.ts";
import { to } from "../app/url.ts";
import type { DialogValues } from "../cluster/queues.ts";
import { atMoment } from "../format/timestamps.ts";

export const FINAL_LABEL = "Cancel permanently, and keep the key taken";

export const isFinal = (values: DialogValues | undefined): boolean => values?.["final"] === "on";

export const timeText = (instant: string): string => atMoment(Date.parse(instant), nowMs.peek(), zone.peek());

/** `seen` has the dead letters that the page already knows. */
export async function predictDeletion(
  ids: readonly string[],
  final: boolean,
  seen?: ReadonlyMap<string, Partial<DeadLetter>>,
): Promise<string> {
  const jobs = await fetchJobs(ids);
  const letters: Partial<DeadLetter>[] = [];
  for (const { job_id: id } of jobs.filter(endsDeadLetter)) {
    const letter =
      seen?.get(id) ?? (await fetchApi<DeadLetter[]>(to(["dead-letters"], { prefix: id, limit: "1" }), { isDecisive: true })).body[0];
    if (letter?.job_id === id) letters.push(letter);
  }
  return namedDeletionText(jobs, letters, final, timeText);
}

/** The server refuses if the job has completed in the meantime. */
export async function cancelPermanently(id: string, running?: "cancel"): Promise<{ readonly text: string }> {
  await change(`Cancelling ${nameOf(id)}`, "DELETE", to(["jobs", id], { final: "true", finished: "leave", running }));
  return { text: `${nameOf(id)} was cancelled permanently.` };
}
