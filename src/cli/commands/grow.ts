// `pawl cluster grow`, and the job capacity line of `pawl cluster status`.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { formatCount } from "../../base/values.ts";
import type { Cluster } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";

export function addGrow(cluster: Command, context: Context): void {
  cluster
    .command("grow")
    .description("permanently raise the job limit; first set storage.job_capacity on every member")
    .requiredOption("--jobs <n>", "the new limit, like 50M or 50000000")
    .action(async (options: GlobalOptions & { readonly jobs: string }) => {
      const jobs = parseJobCount(options.jobs);
      const result = await context.connect(options).cluster.grow(jobs);
      if (options.json) return context.out.json(result);
      context.out.line(`the cluster now holds up to ${formatCount(result.jobs_max)} jobs`);
    });
}

/** Parses a count like "50M", "12.5m" or "50000000". */
export function parseJobCount(text: string): number {
  const [, millions, whole] = /^(?:(\d+(?:\.\d{1,6})?)M|(\d+))$/i.exec(text.replaceAll("_", "")) ?? [];
  const jobs = millions === undefined ? Number(whole) : Math.round(Number(millions) * 1e6);
  if (jobs >= limits.jobsMax && jobs <= limits.jobsGrownMax) return jobs;
  const range = `from ${limits.jobsMax / 1e6}M to ${limits.jobsGrownMax / 1e6}M`;
  throw new PawlError("invalid", `--jobs: expected a number of jobs ${range}, like 50M or 50000000, not ${JSON.stringify(text)}`);
}

/** Formats the job count and limit. Adds the members' capacities if any differs from that limit. */
export function jobsLine({ jobs, jobs_max: max, members }: Cluster): string {
  const capacities = members.flatMap(({ id, job_capacity: room }) => (typeof room === "number" ? [{ id, room }] : []));
  const line = `jobs: ${formatCount(jobs)} of ${formatCount(max)}`;
  if (capacities.every(({ room }) => room === max)) return line;
  return `${line}; ${capacities.map(({ id, room }) => `${plain(id)} has room for ${formatCount(room)}`).join(", ")}`;
}
