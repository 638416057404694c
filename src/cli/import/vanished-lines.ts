// Finds the jobs whose lines are gone from a crontab. A line's id comes from its command, so editing the command gives it a second job.
// Jobs don't record their file, so this is a guess from their ids, namespace, labels and placement. So an import never deletes them.

import { ignoreErrors } from "../../base/fallbacks.ts";
import type { Client, Job } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { CRONTAB_ID, programOf } from "./derive-ids.ts";
import type { ImportedJob } from "./imported-jobs.ts";
import { tagsOf } from "./placement.ts";
import type { SourceOptions } from "./source.ts";
import { listIn, recordIn, textIn, type Fields } from "./unknown-values.ts";

const IDS_SHOWN = 5;

/** `ids` are all those that the file's lines may have. `namespace` is where its jobs are, if that is known. */
export async function vanishedJobs(
  first: ImportedJob,
  ids: ReadonlySet<string>,
  namespace: string | undefined,
  { prefix, labels = {} }: Pick<SourceOptions, "prefix" | "labels">,
  client: Client,
): Promise<Job[]> {
  const tags = tagsOf(first.job).join();
  const found: string[] = [];
  const list = async (): Promise<void> => {
    let scanned = 0;
    for await (const job of client.jobs.list({ job_type: "shell", ...(prefix === "" ? {} : { prefix }), limit: limits.pageMax })) {
      if (++scanned > limits.importJobsListedMax) break;
      const isAlike = job.namespace === (namespace ?? job.namespace) && tagsOf(job).join() === tags && isActive(job);
      const hasLabels = Object.entries(labels).every(([name, value]) => recordIn(job, "labels")[name] === value);
      if (isAlike && hasLabels && CRONTAB_ID.test(job.job_id) && !ids.has(job.job_id)) found.push(job.job_id);
    }
  };
  await list().catch(ignoreErrors("forbidden"));
  return found.length === 0 ? [] : [...(await client.jobs.find(found)).values()].filter((job) => !hasOtherPrefix(job, prefix));
}

export function isActive({ status, schedule }: Pick<Job, "status" | "schedule">): boolean {
  return schedule !== null && ["scheduled", "waiting", "queued", "running"].includes(status);
}

function hasOtherPrefix(job: Job, prefix: string): boolean {
  const payload = recordIn(job, "payload");
  const command = textIn(payload, "command") ?? String(listIn(payload, "argv").at(-1));
  // With --run-as, the command is on the script's last line.
  const program = programOf(command.slice(command.lastIndexOf("\n") + 1));
  const name = stemOf(job);
  return name.endsWith(program) && name !== `${prefix}${program}`;
}

/** A line's id without its hash. */
export function stemOf(job: Fields): string {
  return String(job["job_id"]).replace(CRONTAB_ID, "");
}

/** Begins the refusal of a change that would run a line's old job beside its new one. */
export function bothWouldRun(added: readonly string[], vanished: readonly string[]): string {
  const shown = (ids: readonly string[]): string => `${ids.slice(0, IDS_SHOWN).join(", ")}${ids.length > IDS_SHOWN ? ", ..." : ""}`;
  return `this would add ${shown(added)}, and keep running ${shown(vanished)}, which no line has. An edited command would then run twice`;
}
