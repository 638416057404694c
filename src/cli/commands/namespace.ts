// `pawl namespace`: lists namespaces and sets their job limits.

import type { Command } from "commander";
import type { Context, GlobalOptions } from "../context.ts";
import { numberOf } from "../flags/job-fields.ts";
import { plain } from "../output.ts";

export function addNamespace(program: Command, context: Context): void {
  const namespace = program.command("namespace").description("show and limit how many jobs each team has");
  namespace
    .command("ls")
    .description("list namespaces")
    .action(async (options: GlobalOptions) => {
      const all = await context.connect(options).namespaces.list();
      if (options.json) return context.out.json(all);
      const rows = all.map(({ name, jobs, jobs_max: max }) => [plain(name), String(jobs), max === null ? "no limit" : String(max)]);
      context.out.table(["NAMESPACE", "JOBS", "LIMIT"], rows);
    });
  namespace
    .command("set")
    .argument("<name>")
    .description("limit the number of jobs in a namespace; existing jobs are kept")
    .requiredOption("--jobs <n>", "maximum number of unfinished jobs; `none` removes the limit")
    .action(async (name: string, options: GlobalOptions & { readonly jobs: string }) => {
      const max = options.jobs === "none" ? null : (numberOf(options.jobs, "--jobs") ?? null);
      const set = await context.connect(options).namespaces.set(name, { jobs_max: max });
      if (options.json) return context.out.json(set);
      context.out.line(`${plain(name)}: ${set.jobs_max === null ? "no limit" : `at most ${set.jobs_max}`}; jobs now: ${set.jobs}`);
    });
}
