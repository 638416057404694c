// Finds what an earlier call has left of a list that is unique only while it is unfinished.

import type { WireJob } from "./changes.ts";
import { API, type ClusterLink } from "./link.ts";
import { batchIds } from "../client/find-jobs.ts";
import { readPage } from "./job-set-reader.ts";

type ListedJob = {
  readonly job_id: string;
  readonly status: string;
  readonly schedule_time: string | null;
  readonly end_time: string | null;
};

const FAILED = ["failed", "unknown"];
const FINISHED = [...FAILED, "completed", "cancelled", "missed", "skipped"];

/**
 * The ids that the call has to run again: all, if the list has finished. A list that runs again begins with its first item, so whatever
 * ended before that item's time was left over by a call that broke off.
 */
export async function idsToRunAgain(link: ClusterLink, jobs: readonly WireJob[]): Promise<ReadonlySet<string>> {
  const found: ListedJob[] = [];
  for (const ids of batchIds(jobs.map(({ job_id: id }) => id))) {
    found.push(...(await listed<ListedJob>(link, "jobs", { job_ids: ids.join() })));
    if (found.length === 0) break;
  }
  const finished: ListedJob[] = [];
  for (const job of found) if (await hasFinished(link, job)) finished.push(job);
  const beganAtMs = Date.parse(found.find(({ job_id: id }) => id === jobs[0]?.job_id)?.schedule_time ?? "");
  const isOld = ({ end_time: end }: ListedJob): boolean => finished.length === found.length || Date.parse(end ?? "") < beganAtMs;
  return new Set(finished.filter(isOld).map(({ job_id: id }) => id));
}

/** As for a single job, a dead letter with stored steps is unfinished. */
async function hasFinished(link: ClusterLink, { job_id: id, status }: ListedJob): Promise<boolean> {
  if (!FAILED.includes(status)) return FINISHED.includes(status);
  const [letter] = await listed<{ job_id: string; steps?: number }>(link, "dead-letters", { prefix: id, limit: "1" });
  return letter?.job_id !== id || letter.steps === undefined;
}

async function listed<Item>(link: ClusterLink, route: string, query: Record<string, string>): Promise<readonly Item[]> {
  const path = `${API}/${route}?${new URLSearchParams(query).toString()}`;
  return (await link.caller.run({ method: "GET", path }, readPage<Item>)).items;
}
