// `pawl job graph`: shows a job's dependency chain.

import type { Command } from "commander";
import type { Context, GlobalOptions } from "../context.ts";
import { graphTable } from "../format/graph.ts";
import { limitOf, type LimitOptions } from "./paging.ts";

const LIMIT_DEFAULT = "30";

export function addGraph(job: Command, context: Context): void {
  job
    .command("graph")
    .argument("<job>")
    .description("show the chain that a job is part of")
    .option("--limit <n>", "maximum number of jobs to show, nearest first", LIMIT_DEFAULT)
    .action(async (id: string, options: GlobalOptions & LimitOptions) => {
      const limit = limitOf(options);
      const graph = await context.connect(options).jobs.graph(id);
      if (options.json) return context.out.json(graph);
      const { head, rows, left } = graphTable(graph, id, limit, context.out.paint);
      context.out.table(head, rows);
      if (left > 0) context.io.stderr.write(`${left} more in this chain; raise --limit, or use --json for all that the server returns\n`);
    });
}
