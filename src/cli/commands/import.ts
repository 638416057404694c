// Owns: the words of `pawl job import`. What it does is src/cli/import, which is only loaded for it.

import type { Command } from "commander";
import { limits } from "../../limits.ts";
import type { Context } from "../context.ts";
import type { ImportFlags } from "../import/run.ts";
import { addReadingOptions } from "../flags/import-options.ts";

export function addImport(job: Command, context: Context): void {
  const importing = job
    .command("import")
    .argument("<file>", "jobs as JSON or YAML, a crontab, a systemd timer, or another scheduler's file; - for standard input")
    .description("import a crontab or a file of jobs; safe to repeat")
    .option("--dry-run", "show when and where each job would run, and change nothing")
    .option("--print-templates", "print the pod templates that CronJobs need, and import nothing")
    .option("--update", "update existing jobs that differ")
    .option("--keep", "leave existing jobs unchanged; with --update, only those whose lines are gone");
  addReadingOptions(importing)
    .option("--key <key>", "idempotency key for the whole import; derived from its lines by default")
    .option("--from <line>", "skip this many lines, to resume an earlier import")
    .option("--parallel <n>", `number of concurrent requests, up to ${limits.importRequestsMax}`, String(limits.importRequestsDefault))
    .action(async (file: string, _: unknown, command: Command) => {
      const { runImport } = await import("../import/run.ts");
      await runImport(file, command.optsWithGlobals<ImportFlags>(), context);
    });
}
