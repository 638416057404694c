// Provides the badges in the job list. Also provides the warning that appears when a bulk action affects jobs that `pawl apply` manages.

import type { ListedJob } from "../app/types.ts";

export type JobBadge = { readonly word: string; readonly detail: string };

export function badgesOf(job: Pick<ListedJob, "copies" | "copy_of" | "managed_by" | "skips" | "paused" | "state">): readonly JobBadge[] {
  const { copies, copy_of: parent, managed_by: manager, skips = [] } = job;
  const skipped = skips.map(({ by, reason }) => `Skipped by ${by}${reason === "" ? "" : `: ${reason}`}`).join("; ");
  return [
    ...(job.paused && job.state !== "paused" ? [{ word: "paused", detail: "The job is paused, but a run that has begun continues" }] : []),
    ...(copies === undefined ? [] : [{ word: "every node", detail: copies.text }]),
    ...(parent === undefined ? [] : [{ word: "copy", detail: `The copy of ${parent} for one node` }]),
    ...(manager === undefined ? [] : [{ word: "managed", detail: `Managed by pawl apply --name ${manager}` }]),
    ...(skips.length === 0 ? [] : [{ word: skips.length === 1 ? "skips a run" : `skips ${skips.length} runs`, detail: skipped }]),
  ];
}

/** Returns "" if no job is managed. */
export function managedWarning(jobs: readonly Pick<ListedJob, "managed_by">[]): string {
  const managers = jobs.flatMap(({ managed_by: name }) => name ?? []);
  if (managers.length === 0) return "";
  const names = [...new Set(managers)];
  const who = `${managers.length.toLocaleString("en")} of them ${managers.length === 1 ? "is" : "are"}`;
  return `${who} managed by pawl apply (${names.slice(0, 3).join(", ")}${names.length > 3 ? ", …" : ""}), which may undo this.`;
}
