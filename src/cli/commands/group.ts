// `pawl group`: shows, cancels and summarizes the groups that the job library's `enqueueMany` creates.

import type { Command } from "commander";
import type { JobGroupName } from "../../protocol/job-groups.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { effectsOfDeleting, effectsText } from "../../descriptions/consequences.ts";
import { jobsWithActions, tell } from "../format/consequences.ts";
import { showStarted } from "../format/results.ts";
import { counted, plain } from "../output.ts";

type Options = GlobalOptions & {
  readonly namespace?: string;
  readonly summaryType?: string;
  readonly running?: boolean;
  readonly dryRun?: boolean;
};
type GroupAction = (group: JobGroupName, options: Options, context: Context) => Promise<void>;

export function addGroup(program: Command, context: Context): void {
  const parent = program.command("group").description("show, cancel and summarize groups of jobs");
  const add = (name: string, description: string, act: GroupAction): Command =>
    parent
      .command(name)
      .description(description)
      .argument("<type>", "the job type of its items")
      .argument("<key>", "the key that it was enqueued with")
      .option("--namespace <name>", "its namespace")
      .option("--summary-type <type>", "the job type of its summary, if that has no worker")
      .action((type: string, key: string, options: Options) =>
        act({ job_type: type, key, namespace: options.namespace, summary_type: options.summaryType }, options, context),
      );
  add("get", "show a group's items and summary", show);
  add("cancel", "cancel a group's unfinished items and summary", cancel)
    .option("--running", "also stop running attempts")
    .option("--dry-run", "list the jobs without cancelling them");
  add("summarize", "run a group's summary again, once its items have finished", summarize);
}

async function show(group: JobGroupName, options: Options, { connect, out }: Context): Promise<void> {
  const found = await connect(options).jobGroups.get(group);
  if (options.json) return out.json(found);
  const { items, summary, counts } = found;
  const rows = [...items, ...(summary === null ? [] : [summary])].map((job) => [plain(job.job_id), job.status, plain(job.error ?? "")]);
  out.table(["JOB", "STATUS", "ERROR"], rows);
  const parts = [counted(items.length, "item"), ...Object.entries(counts).map(([status, count]) => `${count} ${status}`)];
  out.line(`${parts.join(", ")}; summary: ${summary?.status ?? "none found"}`);
}

const ENDED: readonly string[] = ["completed", "warned", "failed", "unknown", "cancelled", "missed", "skipped"];

async function previewCancel(group: JobGroupName, options: Options, context: Context): Promise<void> {
  const { connect, out, io } = context;
  const { items, summary } = await connect(options).jobGroups.get(group);
  const members = summary === null ? items : [...items, summary];
  const jobs = members.filter((job) => (job.still_running ? options.running : !ENDED.includes(job.status))).map((job) => job.job_id);
  if (options.json) return out.json({ would_cancel: jobs.length, jobs });
  for (const id of jobs) out.line(plain(id));
  io.stderr.write(`${counted(jobs.length, "job")} would be cancelled\n`);
  // The summary goes with its items, so it doesn't run without them.
  tell(effectsText({ ...effectsOfDeleting(await jobsWithActions(jobs, connect(options))), group_items: 0 }, false), context);
}

async function cancel(group: JobGroupName, options: Options, context: Context): Promise<void> {
  if (options.dryRun) return previewCancel(group, options, context);
  const { connect, out } = context;
  const done = await connect(options).jobGroups.cancel(group, { running: options.running ? "cancel" : "leave" });
  if (options.json) out.json(done);
  else out.line(`cancelled ${counted(done.cancelled, "job")}`);
}

async function summarize(group: JobGroupName, options: Options, context: Context): Promise<void> {
  await showStarted(await context.connect(options).jobGroups.summarize(group), options, context);
}
