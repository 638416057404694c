// Queries the cluster before an import, to find the ids of jobs that already exist and to check that each placement matches a node.

import { ignoreErrors } from "../../base/fallbacks.ts";
import type { Client } from "../../client/index.ts";
import type { ImportedFile, ImportedJob, RefusedEntry } from "./imported-jobs.ts";
import { nodeIn, requiredTags, tagsOf, type ImportPlace } from "./placement.ts";

/** Reuses the ids of existing jobs. Rejects a line whose job already runs on another node, since an update would move the job. */
export async function matchedWithCluster(imported: ImportedFile, client: Client): Promise<ImportedFile> {
  const idsOf = ({ job, line }: ImportedJob): string[] => [job.job_id ?? "", ...(imported.formerIdsAt?.(line) ?? [])];
  const ids = imported.jobs.flatMap(idsOf).filter((id) => /^[\w.:-]{1,128}$/.test(id));
  // Ignore a "forbidden" error, so that a user who can submit jobs but can't read them can still import.
  const existing = await client.jobs.find(ids).catch(ignoreErrors("forbidden"));
  const jobs: ImportedJob[] = [];
  const refused: RefusedEntry[] = [...imported.refused];
  for (const each of imported.jobs) {
    const found = idsOf(each)
      .map((id) => existing?.get(id))
      .find((job) => job !== undefined);
    const [here, there] = [nodeIn(tagsOf(each.job)), nodeIn(tagsOf(found ?? {}))];
    const isElsewhere = here !== undefined && there !== undefined && here !== there;
    if (found === undefined) jobs.push(each);
    else if (!isElsewhere) jobs.push({ ...each, job: { ...each.job, job_id: found.job_id } });
    else {
      const hint = `For a second job on ${here}, add --prefix ${here}-. To move it: \`pawl job update ${found.job_id} --node ${here}\``;
      refused.push({ line: each.line, text: each.text, reason: `${found.job_id} already runs on ${there}. ${hint}` });
    }
  }
  return { ...imported, jobs, refused };
}

/** Returns a note for each placement that matches no node. Placements come from both the flags and the file. */
export async function placeNotes(place: ImportPlace | undefined, jobs: readonly ImportedJob[], client: Client): Promise<string[]> {
  const inFile = jobs.filter(({ job }) => job.placement?.mode !== "any").map(({ job }) => requiredTags(job));
  const given = place?.tags ?? [];
  // Check whether the placement flags apply to any job. They don't apply to jobs that specify their own nodes.
  const isGivenUsed = jobs.length === 0 || jobs.some(({ job }) => given.every((tag) => tagsOf(job).includes(tag)));
  const places = [isGivenUsed ? given : [], ...inFile].filter((tags) => tags.length > 0);
  const nodes = places.length === 0 ? undefined : await client.nodes.list().catch(ignoreErrors("forbidden"));
  const fits = (tags: readonly string[]): boolean =>
    nodes?.some((node) => tags.every((tag) => node.tags.includes(tag) || nodeIn([tag]) === node.node_id)) ?? true;
  return [...new Map(places.map((tags) => [tags.join(), tags])).values()]
    .filter((tags) => !fits(tags))
    .map((tags) => {
      const what = tags.length === 1 && nodeIn(tags) !== undefined ? `is named ${nodeIn(tags)}` : `is tagged ${tags.join(" and ")}`;
      const which = tags.join() === place?.tags.join() ? "these jobs" : "jobs that need it";
      return `no node ${what}, so ${which} won't run until one joins; \`pawl node ls\` lists nodes and their tags`;
    });
}
