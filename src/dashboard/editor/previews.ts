// Asks the node what a schedule means. The preview, the list of changes and saving all go through here, so that they agree.

import { fetchApi } from "../app/api.ts";
import type { Job } from "../app/types.ts";
import { useLoader } from "../app/use-query.ts";
import { isZone } from "../format/timestamps.ts";
import type { FieldRefusal } from "./field-errors.ts";

export type Schedule = NonNullable<Job["schedule"]>;
type PreviewRequest = Schedule & Readonly<{ job_id?: string | undefined; after?: string; count: number }>;
export type Preview = {
  readonly text?: string;
  readonly next?: readonly string[];
  readonly events?: readonly string[];
  readonly notes?: readonly string[];
  readonly error?: { readonly detail: string; readonly field?: string };
};
export type Settled = Preview & { readonly schedule: Schedule; readonly refusals?: readonly FieldRefusal[] };

export const SHOWN_RUNS = 5;

export async function fetchPreviews(schedules: readonly PreviewRequest[], signal?: AbortSignal): Promise<readonly Preview[]> {
  return (await fetchApi<{ results: Preview[] }>("/schedules/preview", { method: "POST", body: { schedules }, signal })).body.results;
}

/** Words win over the folded fields: they may name another time zone, or have no local time for a DST policy. */
export async function settle(schedule: Schedule, job: string | undefined, signal?: AbortSignal): Promise<Settled> {
  const [preview = {}] = await fetchPreviews([{ ...schedule, job_id: job, count: SHOWN_RUNS }], signal);
  if (preview.error === undefined) return { ...preview, schedule };
  const { field = "schedule", detail } = preview.error;
  if (schedule.when !== undefined && (field === "dst" || (field === "timezone" && isZone(schedule.timezone ?? "")))) {
    const { [field]: overruled, ...others } = schedule;
    if (overruled !== undefined) return settle(others, job, signal);
  }
  return { schedule, refusals: [{ field: field === "schedule" ? field : `schedule.${field}`, detail }] };
}

/** For a paused job, the first time that it would be due if it were resumed. */
export function useNextRun({ job_id: id, schedule, paused, revision, next_run: next }: Job): string | undefined {
  const request = paused && schedule !== null && !schedule.after_end ? [{ ...schedule, job_id: id, count: 1 }] : undefined;
  const { body } = useLoader(request && `next run ${id} ${revision}`, async ({ signal }) => ({
    body: await fetchPreviews(request ?? [], signal),
  }));
  return next ?? body?.[0]?.next?.[0];
}

/** A skip names one time, so it lapses if the job is no longer due then. Returns those times. */
export async function lapsingSkips(job: Job, schedule: Schedule, signal?: AbortSignal): Promise<readonly string[]> {
  const skips = job.schedule?.after_end ? [] : (job.skips ?? []).flatMap(({ at }) => at ?? []);
  // The skips of a series name its events.
  const { before: _, ...events } = schedule;
  const requests = skips.map((at) => ({ ...events, job_id: job.job_id, after: new Date(Date.parse(at) - 1).toISOString(), count: 1 }));
  const previews = skips.length === 0 ? [] : await fetchPreviews(requests, signal);
  return skips.filter((at, index) => previews[index]?.next?.[0] !== at);
}
