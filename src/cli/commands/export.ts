// `pawl job export`: writes one job definition per line, for `pawl job import`. An output file is written atomically.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { definitions as definitionsOf } from "../../client/client.ts";
import type { Client, Job, JobFilter, NewJob } from "../../client/index.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { makeOutputPrivate, writePrivately } from "../auth/private-file.ts";
import { LeftBehind } from "../format/left-behind.ts";
import { bestEffort } from "../format/results.ts";
import { progress } from "../progress.ts";
import { addSelection, filtersFor, listFilterOf, type SelectionFlags } from "../flags/job-filter.ts";

type Flags = GlobalOptions & SelectionFlags & { readonly out?: string };

export function addExport(job: Command, context: Context): void {
  addSelection(job.command("export"), filtersFor.definitions)
    .description("export the definitions of active jobs for `pawl job import`, without their runs")
    .option("--out <file>", "write to this file instead of standard output; only you can read it, since payloads may be secret")
    .action(async (flags: Flags) => {
      const filter = listFilterOf(flags, filtersFor.definitions);
      const [client, left] = [context.connect(flags), new LeftBehind(context.io.system.wallMs())];
      const jobs = definitions(client, filter, left);
      if (flags.out !== undefined && flags.out !== "-") await toFile(jobs, flags.out, flags, context);
      else await print(jobs, context);
      left.counts.deadLetters = await countDeadLetters(client, filter);
      context.io.stderr.write(left.warning());
    });
}

/** Returns 0 if the count is unknown. Dead letters can't be selected by owner. */
async function countDeadLetters({ deadLetters }: Client, filter: Readonly<Record<string, string>>): Promise<number> {
  if (filter["owner"] !== undefined) return 0;
  return (await bestEffort(deadLetters.errors(filter)))?.matching ?? 0;
}

function definitions({ jobs }: Client, filter: JobFilter, left: LeftBehind): AsyncIterable<NewJob> {
  const listed = jobs.list({ ...filter, payload: true }) as AsyncIterable<Job>;
  return definitionsOf(left.counting(listed), (ids) => jobs.find(ids));
}

async function print(jobs: AsyncIterable<NewJob>, { io, out }: Context): Promise<void> {
  makeOutputPrivate(io);
  for await (const each of jobs) out.line(JSON.stringify(each));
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
