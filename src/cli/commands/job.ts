// Owns: `pawl job`, but for submitting and changing, which are job-add-update.ts's. How answers look is src/cli/views.ts's business.

import type { Command } from "commander";
import type { JobFilter } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { makeOutputPrivate } from "../auth/private-file.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { jobTable, runningText } from "../views.ts";
import { addBackfill } from "./backfill.ts";
import { addDefine } from "./job-add-update.ts";
import { addExport } from "./export.ts";
import { addGraph } from "./graph.ts";
import { addJobTypes } from "./job-types.ts";
import { addImport } from "./import.ts";
import { addHistory, addRevisions } from "./history.ts";
import { addJobLogs } from "./logs.ts";
import { addLimit, limitOf, pageSize, showCount, showFirst } from "./paging.ts";
import type { LimitOptions } from "./paging.ts";
import { blockersOf, showOne, tellBlockers, tellPlaces } from "../format/results.ts";
import { addSwitches } from "./job-actions.ts";
import { addWhy } from "./why.ts";
import { addSkip } from "./skip.ts";
import { addWait } from "./wait.ts";
import { addSelection, filtersFor, listFilterOf, type SelectionFlags } from "../flags/job-filter.ts";
import { addErase } from "./erase.ts";
import { withFamily, withNames } from "../format/job-names.ts";

type ListOptions = GlobalOptions & LimitOptions & SelectionFlags & {
  readonly sort?: JobFilter["sort"];
  readonly count?: boolean;
};

export function addJob(program: Command, context: Context): void {
  const job = program.command("job").description("add, list, run and change jobs");
  addDefine(job, context);
  addImport(job, context);
  addExport(job, context);
  addList(job, context);
  addJobLogs(job, context);
  addWait(job, context);
  addHistory(job, context);
  job.command("get").argument("<job>").description("show a job").action(async (id: string, _: unknown, command: Command) => {
    makeOutputPrivate(context.io);
    const options = command.optsWithGlobals<GlobalOptions>();
    const client = context.connect(options);
    const found = await client.jobs.get(id);
    if (options.json) return context.out.json(found);
    showOne(await withFamily({ ...found, running: runningText(found) }, id, client, context.out), options, context);
    const blockers = await blockersOf(id, client);
    tellBlockers(blockers, context);
    if (blockers === undefined) await tellPlaces(found.placement, client, context);
  });
  addGraph(job, context);
  addJobTypes(job, context);
  addRevisions(job, context);
  addWhy(job, context);
  addBackfill(job, context);
  addSwitches(job, context);
  addSkip(job, context);
  addErase(job, context);
}

function addList(job: Command, context: Context): void {
  addSelection(addLimit(job.command("ls")), filtersFor.jobs)
    .description("list jobs with their next run and last result")
    .option("--sort <order>", "name, next_run or time; a leading - reverses it")
    .option("--count", "print only how many jobs match")
    .action(async (_: unknown, command: Command) => {
      const options = command.optsWithGlobals<ListOptions>();
      const selected: JobFilter = listFilterOf(options, filtersFor.jobs);
      if (options.count) return showCount(await context.connect(options).counts.jobs(selected), options, context);
      const limit = limitOf(options);
      const filter = { ...selected, ...(options.sort !== undefined && { sort: options.sort }), limit: pageSize(limit) };
      const { jobs } = context.connect(options);
      if (options.json) makeOutputPrivate(context.io);
      // Whole for programs: what is shown can be imported.
      const found = jobs.list({ ...filter, ...(options.json ? { payload: true } : { recent: limits.listedRunsMax }) });
      const { out } = context;
      const shown = await showFirst(found, limit, options, context, (items) => withNames(jobTable(items, out), items, { jobs }, out));
      const needsHint = shown === 0 && options.search !== undefined && context.io.stderr.isTTY === true;
      if (needsHint) context.io.stderr.write("--match also looks in keys, types and errors\n");
    });
}
