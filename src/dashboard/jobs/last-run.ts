// Words a job's state, which the server decides, and the outcome of its latest run.

import type { ListedJob, RecentRun } from "../app/types.ts";

export type LastRun = { readonly state: string; readonly word?: string };

const ENDED = ["completed", "failed", "cancelled", "missed", "skipped", "unknown"];

export function isOpen({ status }: Pick<RecentRun, "status">): boolean {
  return status === "queued" || status === "running";
}

export function isBad({ status }: Pick<RecentRun, "status">): boolean {
  return status === "failed" || status === "unknown";
}

export function lastRun(job: Pick<ListedJob, "status" | "state" | "detail" | "recent" | "warning" | "copies">): LastRun {
  if (job.copies !== undefined && job.state !== "paused") {
    const { completed, total, text } = job.copies;
    const otherwise = / failed(?:,|$)/.test(text) ? "failed" : "queued";
    return { state: completed === total && total > 0 ? "completed" : otherwise, word: `${completed} of ${total}` };
  }
  const { state = "idle" } = job;
  if (state === "waiting" || state === "blocked") return { state: "queued", word: "Waiting" };
  if (state !== "idle") return { state: job.detail === "cancelling" ? job.detail : state };
  if (job.status === "completed" && job.warning !== undefined) return { state: "warned" };
  if (ENDED.includes(job.status)) return { state: job.status };
  const newest = job.recent?.find((run) => !isOpen(run));
  return newest === undefined ? { state: "scheduled", word: "Not yet run" } : { state: newest.detail ?? newest.status };
}

export function tookMs(
  { start_time: start, end_time: end }: Pick<ListedJob, "start_time" | "end_time">,
  nowMs: number,
): number | undefined {
  return start === null ? undefined : Math.max(0, (end === null ? nowMs : Date.parse(end)) - Date.parse(start));
}

/** Returns the current streak of failures, newest first. Runs that never started are ignored. */
export function failureStreak(recent: readonly RecentRun[]): readonly RecentRun[] {
  const ended = recent.filter(({ status }) => ["completed", "failed", "unknown", "cancelled"].includes(status));
  const good = ended.findIndex((run) => !isBad(run));
  return good < 0 ? ended : ended.slice(0, good);
}
