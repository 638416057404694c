// Owns: the words of `pawl job import`. What it does is src/cli/importing, which is only loaded for it.

import type { Command } from "commander";
import { limits } from "../../limits.ts";
import type { Context } from "../context.ts";
import type { ImportFlags } from "../importing/run.ts";

export function addImport(job: Command, context: Context): void {
  job
    .command("import")
    .argument("<file>", "jobs as JSON, on lines or as a list; a crontab; YAML; a CronJob; a job of Dkron; - for standard input")
    .description("import a crontab or a file of jobs; safe to repeat")
    .option("--dry-run", "show each job with its next times, and change nothing")
    .option("--update", "change jobs that exist and differ")
    .option("--keep", "leave jobs that exist as they are")
    .option("--crontab", "it is a crontab; most are known without it")
    .option("--tz <zone>", "time zone of a crontab; that of this machine when absent")
    .option("--user-column", "a user stands before each command, as in /etc/crontab")
    .option("--prefix <text>", "put before the ids of its jobs, to tell the crontabs of several machines apart")
    .option("--key <key>", "Idempotency-Key for all of it, instead of one that is made of the lines")
    .option("--from <line>", "lines at the beginning that an earlier import has done")
    .option("--parallel <n>", `requests at once, up to ${limits.importRequestsMax}`, String(limits.importRequestsDefault))
    .action(async (file: string, _: unknown, command: Command) => {
      const { runImport } = await import("../importing/run.ts");
      await runImport(file, command.optsWithGlobals<ImportFlags>(), context);
    });
}
