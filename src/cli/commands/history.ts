// `pawl job history`: lists a job's runs, followed by those of deleted jobs with the same id.
// (H1) Finding the runs of deleted jobs requires scanning the whole history. By default only part of it is scanned, and the output suggests
//      --earlier for the rest.

import { advice } from "../../base/values.ts";
import type { Command } from "commander";
import type { Client, Execution, ExecutionFilter } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { withNames } from "../format/job-names.ts";
import { plain, type Display } from "../output.ts";
import { executionTable, type TableView } from "../views.ts";
import { addExecutionFilter, executionFilterOf, type ExecutionOptions } from "./executionfilter.ts";
import { addLimit, limitOf, pageSize, showFirst, type LimitOptions } from "./paging.ts";
import { runsAreOnNodes } from "../flags/placement.ts";
import { nowFor } from "../flags/job-filter.ts";
import { PawlError } from "../../base/errors.ts";
import type { JobRevision, RevisionChanges } from "../../protocol/revisions.ts";
import { changeText } from "../apply/print-plan.ts";
import { showDone } from "../format/results.ts";
import { makeOutputPrivate } from "../auth/private-file.ts";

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

// A job's revisions on the command line: `pawl job history --changes`, `pawl job diff` and `pawl job rollback`.

const COMMIT_CHARS = 10;
const RUN_FILTERS = ["status", "type", "from", "to", "earlier"];

type RollbackOptions = GlobalOptions & { readonly to?: string; readonly ifRevision?: string };

export function addRevisions(job: Command, context: Context): void {
  job
    .command("diff")
    .argument("<job>")
    .argument("<from>", "a revision, as `pawl job history --changes` lists them")
    .argument("[to]", "the revision to compare it with; the current one by default")
    .description("show the differences between two revisions of a job")
    .action(async (id: string, from: string, to: string | undefined, options: GlobalOptions) => {
      makeOutputPrivate(context.io);
      const between = { from: parseRevision(from), ...(to !== undefined && { to: parseRevision(to) }) };
      const diff = await context.connect(options).jobs.diff(id, between);
      if (options.json) return context.out.json(diff);
      for (const line of diff.changes.length === 0 ? ["no differences"] : changeLines(diff)) context.out.line(line);
    });
  job
    .command("rollback")
    .argument("<job>")
    .description("roll a job back to an earlier revision")
    .option("--to <revision>", "the revision to go back to; by default the one before the last change")
    .option("--if-revision <revision>", "only if the job still has this revision")
    .action((id: string, options: RollbackOptions) => rollBack(id, options, context));
}

function parseRevision(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new PawlError("invalid", `a revision is a number like 3, not ${JSON.stringify(text)}; \`pawl job history --changes\` lists them`);
}

function changeLines({ changes, more }: RevisionChanges): string[] {
  const lines = changes.map((each) => (each.hidden === true ? "payload: changed (you aren't allowed to see payloads)" : changeText(each)));
  return more === undefined ? lines : [...lines, `and ${more} more`];
}

function authorOf({ by, apply }: JobRevision): string {
  if (apply === undefined) return plain(by ?? "-");
  const commit = apply.commit === null ? "" : `, commit ${apply.commit.replace(/^\w+/, (id) => id.slice(0, COMMIT_CHARS))}`;
  return plain(`${by === null ? "" : `${by} with `}apply ${apply.name}${commit}`);
}

function whatLines(revision: JobRevision): string[] {
  const { action, changes, truncated, same_as: sameAs } = revision;
  if (truncated === true) return [`${action} (earlier revisions aren't kept)`];
  if (changes.length === 0) return [revision.revision === null && action !== "deleted" ? `${action} by an operation` : action];
  return [...changeLines(revision), ...(sameAs === undefined ? [] : [`(same as revision ${sameAs})`])];
}

async function showRevisions(id: string, options: GlobalOptions & LimitOptions, context: Context): Promise<void> {
  makeOutputPrivate(context.io);
  const { io, out } = context;
  const stray = RUN_FILTERS.find((name) => name in options);
  if (stray !== undefined) throw new PawlError("invalid", `--${stray} selects runs, so it can't be combined with --changes`);
  const limit = limitOf(options);
  const { revisions, managed } = await context.connect(options).jobs.revisions(id);
  const shown = revisions.slice(0, limit);
  const rows = shown.flatMap((each) => {
    const head = [String(each.revision ?? "-"), out.time(each.at) || "-", authorOf(each)];
    return whatLines(each).map((line, at) => [...(at === 0 ? head : ["", "", ""]), line]);
  });
  if (options.json) out.json(shown);
  else out.table(["REVISION", "WHEN", "BY", "CHANGE"], rows);
  if (revisions.length > limit) io.stderr.write(`there are more than ${limit}; raise --limit to see more\n`);
  if (options.json || managed === undefined || managed.changes.length === 0) return;
  const fields = managed.changes.map(({ field }) => field).join(", ");
  io.stderr.write(`note: ${plain(`it differs from what \`pawl apply --name ${managed.name}\` last applied: ${fields}`)}\n`);
}

/** Rolls back only if the job hasn't changed since it was read, so the printed diff is accurate. */
async function rollBack(id: string, options: RollbackOptions, context: Context): Promise<void> {
  const [wanted, expected] = [options.to, options.ifRevision].map((text) => (text === undefined ? undefined : parseRevision(text)));
  const { jobs } = context.connect(options);
  const { revision, revisions } = await jobs.revisions(id);
  const last = revisions.find(({ changes }) => changes.length > 0)?.revision ?? undefined;
  const to = wanted ?? revisions.find((each) => last !== undefined && each.revision !== null && each.revision < last)?.revision;
  if (to === undefined || to === null) throw new PawlError("unprocessable", `${id} has no earlier revision that differs`);
  const diff = await jobs.diff(id, { from: revision, to });
  showDone(await jobs.rollback(id, to, { revision: expected ?? revision }), options, context);
  if (options.json) return;
  const lines = diff.changes.length === 0 ? [`it already matched revision ${to}`] : [`back to revision ${to}:`];
  context.io.stderr.write(`${[...lines, ...changeLines(diff)].join("\n  ")}\n`);
}
