// `pawl job skip`: skips one upcoming run of a job, or undoes a skip.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import { skipText } from "../views.ts";

type Options = GlobalOptions & { readonly at?: string; readonly tz?: string; readonly reason?: string; readonly undo?: boolean };

const examples = `
Examples:
  pawl job skip backup --reason "disk swap"     the next run
  pawl job skip backup --at 2027-01-01T03:00    a later one
  pawl job skip backup --undo`;

export function addSkip(job: Command, context: Context): void {
  job
    .command("skip")
    .argument("<job>")
    .description("skip a job's next run, or a later one")
    .option("--at <time>", "the run's time, or with --before its event's, like 21:00 (today) or 2027-01-01T03:00")
    .option("--tz <zone>", "the time zone of --at; the job's by default")
    .option("--reason <text>", "the reason; shown with the job and kept in its history")
    .option("--undo", "undo the earliest skip, or the one at --at")
    .addHelpText("after", examples)
    .action((id: string, options: Options) => skip(id, options, context));
}

async function skip(id: string, options: Options, context: Context): Promise<void> {
  const { at, tz: timezone, reason, undo } = options;
  const { io, out } = context;
  if (undo === true && reason !== undefined) throw new PawlError("invalid", "give either --undo or --reason, not both");
  const when = { at, timezone };
  const { jobs } = context.connect(options);
  const done = await (undo === true ? jobs.unskip(id, when) : jobs.skip(id, { ...when, reason }));
  if (options.json) return out.json(done);
  out.line(`${undo === true ? "removed a planned" : "planned a"} skip for ${plain(done.job_id)}`);
  for (const each of done.skips) io.stderr.write(`will skip ${plain(skipText(each, out.time))}\n`);
  if (done.next_run !== null) io.stderr.write(`runs next at ${out.time(done.next_run)}\n`);
}
