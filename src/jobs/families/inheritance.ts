// What a job inherits from the job that it was made for. Apply computes this, so it belongs to the state version.

import { GROUP_LABEL } from "../../base/derived-ids.ts";
import type { JobRole } from "../../definition/actions.ts";
import type { JobSpec } from "../../definition/spec.ts";

/**
 * Every role shares its parent's namespace. `labels` let a search or an erasure find the whole family. `settings` are all other fields,
 * such as the queue, the concurrency key and `keep`. A group's jobs have only what their caller gives each of them.
 */
const inheritance: Readonly<Record<JobRole, { readonly labels: boolean; readonly settings: boolean }>> = {
  child: { labels: true, settings: false },
  hook: { labels: true, settings: true },
  item: { labels: false, settings: false },
  summary: { labels: false, settings: false },
};

/** What the job sets itself wins. It must set every field that its role doesn't inherit. */
export function inherit(role: JobRole, parent: JobSpec, own: Partial<JobSpec>): JobSpec {
  const { labels, settings } = inheritance[role];
  const ownLabels = own.labels ?? {};
  const more = Object.entries(labels ? parent.labels : {}).filter(([name]) => name !== GROUP_LABEL && !Object.hasOwn(ownLabels, name));
  return { ...(settings && parent), ...own, labels: Object.fromEntries([...Object.entries(ownLabels), ...more]) } as JobSpec;
}
