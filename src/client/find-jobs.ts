// Fetches many jobs by id in concurrent batches.

import { forEachLimited } from "../base/concurrency.ts";
import { limits } from "../limits.ts";
import type { Job } from "./types.ts";

/** Yields only the jobs that exist. */
type ListJobs = (jobIds: readonly string[]) => AsyncIterable<Job>;

export async function findJobs(jobIds: Iterable<string>, list: ListJobs): Promise<Map<string, Job>> {
  const found = new Map<string, Job>();
  await forEachLimited(batchIds(new Set(jobIds)), limits.findRequestsAtOnce, async (ids) => {
    for await (const job of list(ids)) found.set(job.job_id, job);
  });
  return found;
}

/** Splits the ids into batches that fit in a URL. */
export function* batchIds(jobIds: Iterable<string>): Generator<readonly string[], void, undefined> {
  let group: string[] = [];
  let chars = 0;
  for (const jobId of jobIds) {
    const idChars = encodeURIComponent(`${jobId},`).length;
    if (group.length >= limits.listedIdsMax || (group.length > 0 && chars + idChars > limits.listedIdsMaxChars)) {
      yield group;
      [group, chars] = [[], 0];
    }
    group.push(jobId);
    chars += idChars;
  }
  if (group.length > 0) yield group;
}
