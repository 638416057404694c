// `pawl job types`: lists job types with their runs and workers.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";

export function addJobTypes(job: Command, context: Context): void {
  job
    .command("types")
    .description("list job types with their runs and workers")
    .action(async (options: GlobalOptions) => {
      const types = await context.connect(options).jobs.types().catch(ignoreErrors("not_found"));
      if (types === undefined) throw new PawlError("upgrade_pending", "this node needs a newer Pawl to list job types");
      if (options.json) return context.out.json(types);
      const rows = types.map(({ job_type: type, due, queued, running, retrying, sleeping, failed, workers }) => [
        plain(type),
        ...[due + queued, running, retrying, sleeping, failed, workers].map(String),
      ]);
      context.out.table(["TYPE", "WAITING", "RUNNING", "RETRYING", "SLEEPING", "FAILED", "WORKERS"], rows);
    });
}
