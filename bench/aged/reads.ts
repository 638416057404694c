// Everyday reads among finished jobs.

import { ask } from "../asking.ts";
import { WORK, type BenchCluster, type BenchNode } from "../cluster.ts";
import { JOBS_PER_USER, type Load } from "./jobs.ts";
import type { Rig } from "./rig.ts";

/** No further user is looked up after this much processor time. */
const LOOKUPS_CPU_MS = 5_000;
const NEWEST_JOBS = 20;
const NEWEST_LISTS = 50;

/** Returns the averages for listing all jobs or runs of one user. */
export async function lookUpUsers(
  rig: Rig,
  { users }: Load,
  list: "jobs" | "executions",
): Promise<{ readonly requests: number; readonly cpuMs: number }> {
  const before = rig.usage();
  let [asked, requests] = [0, 0];
  for (const user of users) {
    let found = 0;
    for (let path: string | undefined = `/${list}?label=user=${user}`; path !== undefined; requests++) {
      const response = await rig.request(path);
      if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
      found += ((await response.json()) as unknown[]).length;
      path = /<[^>]*\/api\/v1([^>]*)>/.exec(response.headers.get("link") ?? "")?.[1];
    }
    if (found !== JOBS_PER_USER) throw new Error(`${found} of the ${JOBS_PER_USER} ${list} of the user ${user} were found`);
    asked++;
    if (rig.usageSince(before).cpuMs > LOOKUPS_CPU_MS) break;
  }
  return { requests: requests / asked, cpuMs: rig.usageSince(before).cpuMs / asked };
}

/** The average processor time for listing the newest completed jobs of a type. It is NaN for a build that can't. */
export async function newestJobsMs(rig: Rig): Promise<number> {
  const path = `/jobs?namespace=default&job_type=${WORK}&status=completed&sort=-time&payload=true&limit=${NEWEST_JOBS}`;
  const before = rig.usage();
  for (let lists = 0; lists < NEWEST_LISTS; lists++) {
    const response = await rig.request(path);
    const jobs = (await response.json()) as unknown[];
    if (response.status === 400) return Number.NaN;
    if (jobs.length !== NEWEST_JOBS) throw new Error(`${path}: ${response.status}, with ${jobs.length} jobs`);
  }
  return rig.usageSince(before).cpuMs / NEWEST_LISTS;
}

/** How many jobs the default namespace has, by this node's count. */
export async function countJobs(cluster: BenchCluster, node: BenchNode): Promise<number> {
  for (let more = ""; ;) {
    const count = await ask<{ total: number; complete: boolean; cursor: string }>(cluster, node, `/counts/jobs?namespace=default${more}`);
    if (count.complete) return count.total;
    more = `&cursor=${encodeURIComponent(count.cursor)}`;
  }
}
