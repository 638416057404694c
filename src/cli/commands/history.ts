// `pawl job history`: lists a job's runs, followed by those of deleted jobs with the same id.
// (H1) Finding the runs of deleted jobs requires scanning the whole history. By default only part of it is scanned, and the output suggests
//      --earlier for the rest.

import { advice } from "../../base/values.ts";
import type { Command } from "commander";
import type { Client, Execution, ExecutionFilter } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { withNames } from "../format/job-names.ts";
import type { Display } from "../output.ts";
import { executionTable, type TableView } from "../views.ts";
import { addExecutionFilter, executionFilterOf, type ExecutionOptions } from "./executionfilter.ts";
import { addLimit, limitOf, pageSize, showFirst, type LimitOptions } from "./paging.ts";
import { showRevisions } from "./revisions.ts";
import { runsAreOnNodes } from "../flags/placement.ts";
import { nowFor } from "../flags/job-filter.ts";

type Options = GlobalOptions & LimitOptions & ExecutionOptions & { readonly earlier?: boolean; readonly changes?: boolean };

export function addHistory(job: Command, context: Context): void {
  addExecutionFilter(addLimit(job.command("history").argument("<job>")))
    .description("list a job's runs, newest first")
    .option("--earlier", "search the whole history for runs of deleted jobs with the same id")
    .option("--changes", "list the job's revisions instead: who changed what, and when")
    .action((id: string, options: Options) => history(id, options, context));
}

async function history(id: string, options: Options, context: Context): Promise<void> {
  if (options.changes === true) return showRevisions(id, options, context);
  const limit = limitOf(options);
  const { executions, jobs } = context.connect(options);
  const filter = executionFilterOf(options, await nowFor(options, context));
  const own = executions.list({ ...filter, job_id: id, limit: pageSize(limit) });
  const pages = options.earlier === true ? Number.POSITIVE_INFINITY : options.json === true ? 0 : limits.historyLooksMax;
  const search = { isWhole: true, hasOwn: false };
  const all = withEarlier(own, id, filter, pages, executions, search);
  await showFirst(all, limit, options, context, (items) => historyTable(items, { jobs }, context.out));
  const job = search.hasOwn || options.json ? undefined : await jobs.get(id).catch(() => undefined);
  const elsewhere = job && runsAreOnNodes(job, "history");
  if (elsewhere !== undefined) return void context.io.stderr.write(`${elsewhere}\n`);
  if (search.isWhole || options.json) return;
  const hint = `${advice`job history ${id} --earlier`} searches the whole history`;
  context.io.stderr.write(`there may be more runs, from deleted jobs with this id: ${hint}\n`);
}

/** A terminal has no room to repeat the job's id in every row. */
async function historyTable(runs: readonly Execution[], client: Pick<Client, "jobs">, out: Display): Promise<TableView> {
  const { head, rows } = executionTable(runs, out);
  if (out.width === undefined) return { head, rows };
  const at = head.indexOf("JOB");
  return withNames({ head: head.toSpliced(at, 1), rows: rows.map((row) => row.toSpliced(at, 1)) }, [], client, out);
}

async function* withEarlier(
  own: AsyncIterable<Execution>,
  id: string,
  filter: ExecutionFilter,
  pages: number,
  executions: Client["executions"],
  search: { isWhole: boolean; hasOwn: boolean },
): AsyncGenerator<Execution, void, undefined> {
  const seen = new Set<string>();
  let oldest: Execution | undefined;
  for await (const execution of own) {
    seen.add(keyOf(execution));
    oldest = execution;
    search.hasOwn = true;
    yield execution;
  }
  const before = oldest === undefined ? filter : { ...filter, to: justAfter(oldest.scheduled_at) };
  let cursor: string | undefined;
  for (let scanned = 0; scanned < pages; scanned++) {
    const page = await executions.page({ ...before, limit: limits.pageMax, ...(cursor === undefined ? {} : { cursor }) });
    for (const execution of page.items) if (execution.job_id === id && !seen.has(keyOf(execution))) yield execution;
    cursor = page.cursor;
    if (cursor === undefined) return;
  }
  search.isWhole = pages === 0;
}

function keyOf({ execution_id: id, scheduled_at: at }: Execution): string {
  return id ?? at;
}

function justAfter(instant: string): string {
  return new Date(Date.parse(instant) + 1).toISOString();
}
