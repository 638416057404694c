// `pawl job export`: writes one job definition per line, for `pawl job import`. An output file is written atomically.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Client, JobFilter, NewJob } from "../../client/index.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { writePrivately } from "../auth/private-file.ts";
import { progress } from "../progress.ts";
import { addFilters, filterOf, filterOption, filtersFor, once, type FilterFlags } from "../flags/job-filter.ts";

type Flags = GlobalOptions & FilterFlags & { readonly out?: string };

export function addExport(job: Command, context: Context): void {
  const others = filtersFor.definitions.filter((name) => name !== "label");
  addFilters(job.command("export"), others)
    .addOption(filterOption("label").argParser(once("--label")))
    .description("export all active jobs, in the format that `pawl job import` reads")
    .option("--out <file>", "write to this file instead of standard output; only you can read it, since payloads may be secret")
    .action(async (flags: Flags) => {
      const jobs = definitions(context.connect(flags), filterOf(flags, filtersFor.definitions));
      if (flags.out !== undefined && flags.out !== "-") return toFile(jobs, flags.out, flags, context);
      for await (const each of jobs) context.out.line(JSON.stringify(each));
    });
}

async function* definitions({ jobs }: Client, filter: JobFilter): AsyncGenerator<NewJob, void, undefined> {
  try {
    yield* jobs.export(filter);
  } catch (error) {
    if (!(error instanceof PawlError) || error.field !== "payload") throw error;
    throw new PawlError("unavailable", "the server's version of Pawl is too old to export jobs; upgrade it first", { cause: error });
  }
}

async function toFile(jobs: AsyncIterable<NewJob>, file: string, { json }: GlobalOptions, { io, out, onSignal }: Context): Promise<void> {
  let isStopped = false;
  onSignal(["SIGINT", "SIGTERM"], () => void (isStopped = true));
  const shown = progress(io, "export", (count, perSecond) => `${count} jobs, ${Math.round(perSecond)} per second`);
  let count = 0;
  await writePrivately(file, async (write) => {
    for await (const each of jobs) {
      write(`${JSON.stringify(each)}\n`);
      shown.at(++count);
      if (isStopped) throw new PawlError("unavailable", `interrupted; ${file} was not written`);
    }
  }).finally(shown.end);
  if (json) out.json({ file, jobs: count });
  else out.line(`exported ${count} to ${file}`);
}
