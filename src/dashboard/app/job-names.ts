// Gives every job one name, on every page. A name needs the job's type or its ancestors, so whatever a response lacks is looked up.

import { signal } from "@preact/signals";
import { fullJobName, hookName, mayHaveName, splitChildId, withChildNames } from "../../definition/job-names.ts";
import { askPages, Problem, type FetchOptions } from "./api.ts";
import type { ListedJob } from "./types.ts";
import { to, type Query } from "./url.ts";
import { hookedJobId } from "../../base/abilities.ts";

type Typed = Pick<ListedJob, "job_id" | "job_type" | "ancestors">;

const KEPT_MAX = 20_000;
const IDS_PER_REQUEST = 50;
/** By job id. The name is "" while it is being looked up, and for a job that the user can't see. */
const names = new Map<string, string>();
const wanted: string[] = [];
/** Redraws the components that had to show an id. */
const arrivals = signal(0);

/** This returns the id until the name has arrived. */
export function nameOf(job: Typed | string): string {
  const id = typeof job === "string" ? job : job.job_id;
  const owner = hookedJobId(id);
  if (owner !== undefined) return hookName(id, nameOf(owner));
  const mayBeChild = splitChildId(id) !== undefined;
  if (!mayBeChild && !mayHaveName(id)) return id;
  if (typeof job !== "string" && (!mayBeChild || job.ancestors !== undefined)) remember(id, fullJobName(job));
  else if (!names.has(id)) request(id);
  const name = names.get(id);
  if (name) return name;
  void arrivals.value;
  return id;
}

/** Puts names in place of the ids in a message: those of children, and that of the job which it is about. */
export function withNames(text: string, about?: string): string {
  const id = about && (hookedJobId(about) ?? about);
  return withChildNames(id ? text.replaceAll(`${id} `, () => `${nameOf(id)} `) : text, nameOf);
}

function remember(id: string, name: string): void {
  names.set(id, name);
  if (names.size > KEPT_MAX) names.delete(names.keys().next().value ?? "");
}

/** By default, this fetches jobs with their ancestors, and with what deleting them would set off. */
export async function fetchJobs(
  ids: readonly string[],
  options: FetchOptions = { isDecisive: true },
  query: Query = { actions: "true" },
): Promise<readonly ListedJob[]> {
  const jobs: ListedJob[] = [];
  for (let from = 0; from < ids.length; from += IDS_PER_REQUEST) {
    const path = to(["jobs"], { job_ids: ids.slice(from, from + IDS_PER_REQUEST).join(), ...query });
    jobs.push(...(await askPages<ListedJob>(path, options)).body);
  }
  return jobs;
}

function request(id: string): void {
  remember(id, "");
  if (wanted.push(id) === 1) setTimeout(() => void lookUp(wanted.splice(0)));
}

async function lookUp(ids: readonly string[]): Promise<void> {
  for (let from = 0; from < ids.length; from += IDS_PER_REQUEST) {
    try {
      for (const job of await fetchJobs(ids.slice(from, from + IDS_PER_REQUEST), {})) remember(job.job_id, fullJobName(job));
      arrivals.value++;
    } catch (error) {
      // After an outage, the next redraw asks again.
      if (!(error instanceof Problem) || error.isUnknown) for (const id of ids.slice(from)) names.delete(id);
      return;
    }
  }
}
