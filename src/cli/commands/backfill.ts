// `pawl job backfill`. The cluster backfills one job per operation, so the CLI starts an operation for each selected job.

import { advice } from "../../base/values.ts";
import type { Command } from "commander";
import { forEachLimited } from "../../base/concurrency.ts";
import { PawlError } from "../../base/errors.ts";
import type { Client } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { createBackfiller, isBackfillable, type BackfillPeriod, type BackfillResult } from "../operations/backfiller.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { exitCodes } from "../exitcodes.ts";
import { numberOf } from "../flags/job-fields.ts";
import { counted, plain } from "../output.ts";
import { BACKFILL_RESULTS, follow } from "./operation.ts";
import { BACKUP_JOB } from "../../definition/backup-job.ts";
import {
  nowFor,
  addSelection,
  checkSearchOf,
  listFilterOf,
  filtersFor,
  pastInstant,
  selectionOf,
  selectsJobs,
  type SelectionFlags,
} from "../flags/job-filter.ts";

type Options = GlobalOptions &
  SelectionFlags & {
    readonly from: string;
    readonly to?: string;
    readonly rerun?: boolean;
    readonly maxConcurrent?: string;
    readonly dryRun?: boolean;
    readonly all?: boolean;
  };

type Result = Omit<BackfillResult, "beganAt"> & { readonly job_id: string };

const examples = `
Examples:
  pawl job backfill report --from 2026-11-14T00:00:00Z --dry-run     count the missing runs
  pawl job backfill report --from 7d                                 the last week
  pawl job backfill report --from 7d --to 1d --rerun                 include times that already ran
  pawl job backfill --select team=a --from 10m                       all jobs with this label`;

export function addBackfill(job: Command, context: Context): void {
  addSelection(job.command("backfill"), filtersFor.definitions)
    .argument("[job]")
    .description("run a job for past scheduled times that have no completed, running or waiting run")
    .requiredOption("--from <time>", "the start: a time, or how long ago, like 7d")
    .option("--to <time>", "the end; now by default")
    .option("--all", "all recurring jobs; like a filter, this leaves out paused ones")
    .option("--rerun", "include times that already ran")
    .option("--max-concurrent <n>", "how many runs of a job go at once; 1 by default")
    .option("--dry-run", "only count the runs")
    .addHelpText("after", examples)
    .action((id: string | undefined, options: Options) => backfill(id, options, context));
}

async function backfill(id: string | undefined, options: Options, context: Context): Promise<void> {
  const { from, to, rerun, maxConcurrent: max, dryRun, all } = options;
  const isBulk = all === true || selectsJobs(options);
  if (isBulk === (id !== undefined)) throw new PawlError("invalid", "either name one job, or use --select label=value or --all");
  const nowMs = await nowFor(options, context);
  const period: BackfillPeriod = {
    from: pastInstant(from, "--from", nowMs),
    ...(to !== undefined && { to: pastInstant(to, "--to", nowMs) }),
    ...(rerun && { only: "all" }),
    ...(max !== undefined && { max_concurrent: numberOf(max, "--max-concurrent") }),
    ...(dryRun && { dry_run: true }),
  };
  const client = context.connect(options);
  if (id === undefined) return backfillMany(period, client, options, context);
  const operation = await client.jobs.backfill(id, period);
  const isPaused = operation.status === "running" && (await client.jobs.get(id)).status === "paused";
  if (isPaused) context.io.stderr.write(`${plain(id)} is paused; the backfill starts after ${advice`job resume ${id}`}\n`);
  await follow(operation, client, options, context);
}

async function backfillMany(period: BackfillPeriod, client: Client, options: Options, context: Context): Promise<void> {
  const { io, out } = context;
  const ids = await selectedIds(options, client);
  context.onSignal(["SIGINT", "SIGTERM"], () => {
    const next = `repeating the command does the rest, but also reruns ${options.rerun ? "all finished" : "failed"} runs`;
    io.stderr.write(`\nthe backfills in \`pawl operation ls\` continue, but no more begin; ${next}\n`);
    context.exitNow(exitCodes.unknown);
  });
  const results: Result[] = [];
  const backfillOne = createBackfiller(client, context);
  await forEachLimited(ids, limits.backfillJobsAtOnce, async (id) => {
    const { beganAt: _, ...result } = await backfillOne(id, period);
    results.push({ job_id: id, ...result });
    if (result.error !== undefined) io.stderr.write(`${plain(id)}: ${plain(result.error)}\n`);
    if (result.done !== 0 && !options.json) out.line(`${plain(id)}: ${result.done ?? "finished; its runs are not counted below"}`);
  });
  const refused = results.filter(({ error }) => error !== undefined).length;
  if (refused > 0) context.exit(exitCodes.refused);
  if (options.json) return out.json(results);
  const count = results.reduce((sum, { done }) => sum + (done ?? 0), 0);
  const what = counted(count, "run");
  const added = options.dryRun ? `${what} would be added` : `added ${what}`;
  out.line(`checked ${counted(ids.length, "job")}: ${added}${refused === 0 ? "" : `, refused ${refused}`}`);
  if (!options.dryRun && count > 0) out.line(BACKFILL_RESULTS);
}

async function selectedIds(flags: SelectionFlags, { jobs, counts }: Client): Promise<readonly string[]> {
  await checkSearchOf(listFilterOf(flags, filtersFor.definitions), async (filter) => (await counts.jobs(filter)).total);
  const { labels = {}, ...filter } = selectionOf(flags, filtersFor.definitions);
  const wanted = Object.entries(labels);
  const ids: string[] = [];
  for await (const job of jobs.list(wanted[0] === undefined ? filter : { ...filter, label: wanted[0].join("=") })) {
    if (job.job_id === BACKUP_JOB) continue;
    // Select only active jobs, because a paused job's backfill would wait forever.
    const isActive = ["scheduled", "queued", "running"].includes(job.status);
    if (!isBackfillable(job) || !isActive || !wanted.every(([name, value]) => job.labels?.[name] === value)) continue;
    if (ids.push(job.job_id) > limits.backfillJobsMax) {
      throw new PawlError("unprocessable", `one command can backfill up to ${limits.backfillJobsMax} jobs; choose fewer with --select`);
    }
  }
  return ids;
}
