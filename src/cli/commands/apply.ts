// Defines the options of `pawl apply`. The implementation is loaded on demand.

import type { Command } from "commander";
import type { ApplyFlags } from "../apply/run.ts";
import type { Context } from "../context.ts";
import { addReadingOptions } from "../flags/import-options.ts";

const examples = `
Examples:
  pawl apply jobs/                                show the plan, ask, then apply it
  pawl apply jobs/ --name shop --prune --yes      in a deployment
  pawl apply jobs/ --name shop --check            in CI: exit code 1 if the cluster differs
  crontab -l | pawl apply - --name web1 --yes     a crontab`;

export function addApply(program: Command, context: Context): void {
  const apply = program
    .command("apply")
    .argument("[path]", "a folder or a file of jobs, queues, calendars and namespaces; - for standard input")
    .description("make the cluster match a folder or a file")
    .option("--name <name>", "manage what it creates under this name; the folder's or file's name by default")
    .option("--yes", "don't ask for confirmation")
    .option("--check", "only show the plan, and exit with 1 if the cluster differs")
    .option("--dry-run", "only show the plan")
    .option("--prune [n]", "delete what is no longer in the files; to delete more than half, give the number: --prune=120")
    .option("--adopt", "take over what already exists, unless it's managed under another name")
    .option("--rollback", "apply this commit even if a newer one was applied");
  addReadingOptions(apply)
    .addHelpText("after", examples)
    .action(async (path: string | undefined, options: ApplyFlags) => {
      const { runApply } = await import("../apply/run.ts");
      await runApply(path, options, context);
    });
}
