// Owns: `pawl job`, but for submitting and changing, which are definejob.ts's. How answers look is src/cli/views.ts's business.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Client, JobFilter, ListedJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { jobTable } from "../views.ts";
import { addDefine } from "./definejob.ts";
import { addExport } from "./export.ts";
import { addGraph } from "./graph.ts";
import { addImport } from "./import.ts";
import { addHistory } from "./history.ts";
import { addJobLogs } from "./logs.ts";
import { addBackfill, changeMany, isOfMany, takesMany } from "./operation.ts";
import type { ManyOptions } from "./operation.ts";
import { addLimit, limitOf, pageSize, showFirst } from "./paging.ts";
import type { LimitOptions } from "./paging.ts";
import { blockersOf, showDone, showOne, showStarted, tellBlockers, tellPlaces } from "./showing.ts";
import { addWhy } from "./why.ts";

type ListOptions = GlobalOptions & LimitOptions & { readonly status?: string; readonly lastStatus?: string; readonly type?: string } & {
  readonly prefix?: string;
  readonly queue?: string;
  readonly namespace?: string;
  readonly label?: string;
  readonly owner?: string;
};

export function addJob(program: Command, context: Context): void {
  const job = program.command("job").description("submit, change and look at jobs");
  addDefine(job, context);
  addImport(job, context);
  addExport(job, context);
  addList(job, context);
  addJobLogs(job, context);
  addHistory(job, context);
  job.command("get").argument("<job>").description("show a job").action(async (id: string, _: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const client = context.connect(options);
    const found = await client.jobs.get(id);
    showOne(found, options, context);
    if (options.json) return;
    const blockers = await blockersOf(id, client);
    tellBlockers(blockers, context);
    if (blockers === undefined) await tellPlaces(found.placement, client, context);
  });
  addGraph(job, context);
  addWhy(job, context);
  addBackfill(job, context);
  takesMany(job.command("rm").alias("delete").argument("[job]"))
    .description("cancel a job, or many; it never runs again")
    .option("--running", "cancel its running executions too")
    .option("--dependants", "cancel those that run after it, too")
    .action(async (id: string | undefined, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<ManyOptions>();
      if (isOfMany(id, options)) return changeMany("cancel", options, context);
      const also = options.dependants ? { dependants: "cancel" as const } : {};
      const done = context.connect(options).jobs.cancel(id as string, { running: options.running ? "cancel" : "leave", ...also });
      showDone(await done.catch(inOwnWords), options, context);
    });
  const switches = [
    ["pause", "let a job, or many, miss its due times"], ["resume", "let it run again"], ["trigger", "run it once now"],
    ["redrive", "run it once more, since it failed for good"],
  ] as const;
  for (const [name, text] of switches) {
    takesMany(job.command(name).argument("[job]").description(text))
      .addHelpText("after", examplesOf(name))
      .action(async (id: string | undefined, _: unknown, command: Command) => {
        const options = command.optsWithGlobals<ManyOptions>();
        if (isOfMany(id, options)) return changeMany(name, options, context);
        const { jobs, deadLetters } = context.connect(options);
        const done = await (name === "redrive" ? deadLetters.redrive(id as string) : jobs[name](id as string));
        await (name === "pause" ? showDone : showStarted)(done, options, context);
      });
  }
}

function examplesOf(name: string): string {
  return `
Examples:
  pawl job ${name} report                        one job
  pawl job ${name} --select team=a --dry-run     only says how many have this label
  pawl job ${name} --all --rate 1000             all, a thousand a second`;
}

/** The way that the server names, as it is typed. */
function inOwnWords(error: unknown): never {
  if (!(error instanceof PawlError) || error.code !== "has_dependants") throw error;
  throw new PawlError(error.code, error.message.replace("dependants=cancel", "--dependants"), { outcome: error.outcome, cause: error });
}

function addList(job: Command, context: Context): void {
  addLimit(job.command("ls"))
    .description("list jobs")
    .option("--status <status>", "only jobs of this status")
    .option("--last-status <status>", "only jobs that go on and whose newest run ended so: failed, unknown, missed ...")
    .option("--type <type>", "only jobs of this type")
    .option("--queue <name>", "only jobs in this queue")
    .option("--namespace <name>", "only jobs of this namespace")
    .option("--prefix <text>", "only jobs whose id begins with it")
    .option("--label <key=value>", "only jobs with this label; without a value, with any")
    .option("--owner <text>", "only jobs with exactly this owner")
    .action(async (_: unknown, command: Command) => {
      const options = command.optsWithGlobals<ListOptions>();
      const limit = limitOf(options);
      const filter = { ...filterOf(options), limit: pageSize(limit) };
      const { jobs } = context.connect(options);
      // Whole for programs: what is shown can be imported.
      const found = listWith(options.json ? { payload: true } : { recent: limits.listedRunsMax }, jobs, filter);
      await showFirst(found, limit, options, context, (items) => jobTable(items, context.out));
    });
}

/** Leaves `extra` out if the server is older and refuses it. */
async function* listWith(extra: JobFilter, jobs: Client["jobs"], filter: JobFilter): AsyncGenerator<ListedJob, void, undefined> {
  try {
    yield* jobs.list({ ...filter, ...extra });
  } catch (error) {
    if (!(error instanceof PawlError) || !Object.hasOwn(extra, error.field ?? "")) throw error;
    yield* jobs.list(filter);
  }
}

/** What to filter by. Which words there are is known to the server, which refuses others by name. */
function filterOf({ status, lastStatus, type, queue, namespace, prefix, label, owner }: ListOptions): JobFilter {
  const given = { status, last_status: lastStatus, job_type: type || undefined, queue, namespace, prefix, label, owner };
  return Object.fromEntries(Object.entries(given).filter(([, text]) => text !== undefined)) as JobFilter;
}
