// What a job inherits from the job that it was made for, or that it replaces. Apply computes this, so it belongs to the state version.

import { utf8Text } from "../../base/bytes.ts";
import { GROUP_LABEL } from "../../base/derived-ids.ts";
import type { JobRole } from "../../definition/actions.ts";
import type { JobSpec, SpecSettings } from "../../definition/spec.ts";
import { payloadJsonIn, settingsFrom, specBytes } from "../../definition/stored.ts";

/**
 * Every role shares its parent's namespace. `labels` let a search or an erasure find the whole family. `settings` are all other fields,
 * such as the queue, the concurrency key and `keep`. A group's jobs have only what their caller gives each of them. The leader adds
 * a child's `keep` (planner/inherited.ts).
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

/** The labels of a job that is set again (H50). Returns undefined if the new definition names all of the old one's. */
export function keptLabels(old: SpecSettings, { labels }: SpecSettings): JobSpec["labels"] | undefined {
  const kept = Object.entries(old.labels).filter(([name]) => name !== GROUP_LABEL);
  return kept.every(([name]) => Object.hasOwn(labels, name)) ? undefined : { ...Object.fromEntries(kept), ...labels };
}

/** The payload keeps its bytes. */
export function withLabels(specJson: Uint8Array, labels: JobSpec["labels"]): Uint8Array {
  return specBytes({ ...settingsFrom(specJson), labels, payload: null }, utf8Text(payloadJsonIn(specJson)));
}
