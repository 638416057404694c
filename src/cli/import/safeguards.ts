// Decides which CronJobs get the fields that make them as safe as on Kubernetes. Releases up to 0.4.0 didn't set those fields,
// and importing the same file again must still find its jobs unchanged.

import { ignoreErrors } from "../../base/fallbacks.ts";
import type { WhyUnguarded } from "./schedulers/translation.ts";
import type { Fields } from "./unknown-values.ts";

type ClusterReader = { readonly jobs: { find(ids: readonly string[]): Promise<ReadonlyMap<string, Fields>> } };

/** Jobs among `keptIds` that exist without the safeguards stay that way. `remedy` says how to change them. */
export async function unguardedIn(client: ClusterReader, keptIds: readonly string[], remedy: string): Promise<WhyUnguarded> {
  const jobs = await client.jobs.find(keptIds).catch(ignoreErrors("forbidden"));
  return (jobId) => (jobs?.has(jobId) && jobs.get(jobId)?.["lost_if_evicted"] !== true ? remedy : undefined);
}
