// Reports jobs that were removed from an import file, because --update leaves those jobs running. A job doesn't record which file it came
// from, so this module guesses from the job's namespace. For a crontab or timer, the guess also uses the job's id prefix, type and
// placement.

import { typeable } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import type { Client, ListedJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { CRONTAB_ID } from "./derive-ids.ts";
import { withEachLine } from "./line-stream.ts";
import { textIn, type Fields } from "./unknown-values.ts";
import { jobInLine, tagsOf } from "./placement.ts";
import type { Source } from "./source.ts";

const IDS_SHOWN = 5;
const alive: ReadonlySet<string> = new Set(["scheduled", "waiting", "paused", "queued", "running"]);

export class JobsOfFile {
  /** Callers must read from this wrapper instead of the original source, so that it can record the job ids. */
  readonly source: Source;
  private readonly ids = new Set<string>();
  private readonly namespaces = new Set<string>();
  /** Whether `ids` is complete. False if a job has no id, or there are too many ids to keep. */
  private isKnown = true;

  constructor(source: Source) {
    const record = (line: string): string => {
      if (this.isKnown) this.add(jobInLine(line));
      return line;
    };
    this.source = "listed" in source ? { listed: { ...source.listed, text: withEachLine(source.listed.text, record) } } : source;
    if ("brought" in source) for (const { job } of source.brought.jobs) this.add(job);
  }

  private add(job: Fields | undefined): void {
    if (job === undefined) return;
    const id = textIn(job, "job_id");
    if (id === undefined || this.ids.size >= limits.importIdsKeptMax) this.isKnown = false;
    else this.ids.add(id);
  }

  /** Reports the cluster's jobs that aren't in the file. A failed lookup isn't fatal, since the import has already finished. */
  async notes(file: string, prefix: string, client: Client): Promise<string[]> {
    if (!this.isKnown || this.ids.size === 0) return [];
    try {
      const { others, isComplete } = await this.others(prefix, client);
      if (others.length === 0) return [];
      const count = `${isComplete ? "" : "at least "}${others.length} ${others.length === 1 ? "job that isn't" : "jobs that aren't"}`;
      const shown = `${others.slice(0, IDS_SHOWN).join(", ")}${others.length > IDS_SHOWN ? ", ..." : ""}`;
      const apply = typeable(["pawl", "apply", file === "-" ? "FILE" : file, "--name", "NAME", "--prune"]);
      const hint = `use \`pawl job rm\`. To delete jobs when you remove them from a file, manage the file with \`${apply}\``;
      return [`the cluster has ${count} in this file: ${shown}. An import never deletes jobs; ${hint}`];
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      return [`couldn't look for jobs that aren't in this file: ${error.message}`];
    }
  }

  private async others(prefix: string, client: Client): Promise<{ readonly others: string[]; readonly isComplete: boolean }> {
    const isLikeFile = this.likeness();
    const filter = "brought" in this.source && this.source.isCrontab ? { job_type: "shell", ...(prefix === "" ? {} : { prefix }) } : {};
    const listed: Pick<ListedJob, "job_id" | "namespace">[] = [];
    let scanned = 0;
    for await (const job of client.jobs.list({ ...filter, limit: limits.pageMax })) {
      if (++scanned > limits.importJobsListedMax) break;
      if (this.ids.has(job.job_id)) this.namespaces.add(job.namespace);
      // Skip the copies of every-node jobs, like logrotate@web1.
      else if (alive.has(job.status) && !job.job_id.includes("@") && isLikeFile(job)) listed.push(job);
    }
    const others = listed.filter(({ namespace }) => this.namespaces.size === 0 || this.namespaces.has(namespace));
    return { others: others.map((job) => job.job_id).sort(), isComplete: scanned <= limits.importJobsListedMax };
  }

  private likeness(): (job: ListedJob) => boolean {
    const { source } = this;
    if ("listed" in source || !source.isCrontab) return () => true;
    const tags = tagsOf(source.brought.jobs[0]?.job ?? {}).join();
    // Only jobs from a crontab have ids that end in a hash. Jobs from systemd timers or anacron can't be recognized by their ids.
    const isHashed = [...this.ids].every((id) => CRONTAB_ID.test(id));
    return (job) => tagsOf(job).join() === tags && CRONTAB_ID.test(job.job_id) === isHashed && !("alert" in job);
  }
}
