// Owns: `pawl job backfill`, for one job or for many. The cluster backfills one job per operation, so many are begun from here.

import type { Command } from "commander";
import { atOnce } from "../../base/atonce.ts";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import type { Client, ListedJob, Operation } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { typedDuration } from "../durations.ts";
import { exitCodes } from "../exitcodes.ts";
import { labelList, numberOf } from "../fieldflags.ts";
import { pairs } from "../jobwork.ts";
import { refusalText } from "../messages.ts";
import { plain } from "../output.ts";
import { BACKFILL_RESULTS, endOf, follow } from "./operation.ts";

type Options = GlobalOptions & {
  readonly from: string;
  readonly to?: string;
  readonly rerun?: boolean;
  readonly maxConcurrent?: string;
  readonly dryRun?: boolean;
  readonly select?: readonly string[];
  readonly all?: boolean;
};

type Period = Parameters<Client["jobs"]["backfill"]>[1];
/** `done` is null if the backfill finished, but the cluster had dropped its record before it was read. */
type Result = { readonly job_id: string; readonly done: number | null; readonly error?: string };

/** Any other refusal would repeat for every job. */
const ABOUT_ONE_JOB: readonly string[] = ["not_found", "conflict", "unprocessable", "forbidden"];

const examples = `
Examples:
  pawl job backfill report --from 2026-11-14T00:00:00Z --dry-run     count the missing runs
  pawl job backfill report --from 7d                                 the last week
  pawl job backfill report --from 7d --to 1d --rerun                 include times that already ran
  pawl job backfill --select team=a --from 10m                       all jobs with this label`;

export function addBackfill(job: Command, context: Context): void {
  job
    .command("backfill")
    .argument("[job]")
    .description("run a job for past scheduled times that have no completed, running or waiting run")
    .requiredOption("--from <time>", "the start: a time, or how long ago, like 7d")
    .option("--to <time>", "the end; now by default")
    .option("--select <label=value>", "all recurring jobs with this label, unless paused; repeat it to require several", labelList)
    .option("--all", "all recurring jobs, unless paused")
    .option("--rerun", "include times that already ran")
    .option("--max-concurrent <n>", "how many runs of a job go at once; 1 by default")
    .option("--dry-run", "only count the runs")
    .addHelpText("after", examples)
    .action((id: string | undefined, _: unknown, command: Command) => backfill(id, command.optsWithGlobals<Options>(), context));
}

async function backfill(id: string | undefined, options: Options, context: Context): Promise<void> {
  const { from, to, rerun, maxConcurrent: most, dryRun, select, all } = options;
  const isOfMany = all === true || select !== undefined;
  if (isOfMany === (id !== undefined)) throw new PawlError("invalid", "either name one job, or use --select label=value or --all");
  const nowMs = context.io.system.wallMs();
  const period: Period = {
    from: instantOf(from, "--from", nowMs), ...(to !== undefined && { to: instantOf(to, "--to", nowMs) }),
    ...(rerun && { only: "all" }), ...(most !== undefined && { max_concurrent: numberOf(most, "--max-concurrent") }),
    ...(dryRun && { dry_run: true }),
  };
  const client = context.connect(options);
  if (id === undefined) return backfillMany(period, client, options, context);
  const begun = await client.jobs.backfill(id, period);
  const isPaused = begun.status === "running" && (await client.jobs.get(id)).status === "paused";
  if (isPaused) context.io.stderr.write(`${plain(id)} is paused; the backfill starts after \`pawl job resume ${plain(id)}\`\n`);
  await follow(begun, client, options, context);
}

/** "7d" is seven days ago. The server refuses anything else that isn't a time. */
function instantOf(text: string, what: string, nowMs: number): string {
  return /^\d+(\.\d+)?[a-z]/.test(text) ? formatInstant(nowMs - typedDuration(text, what)) : text;
}

async function backfillMany(period: Period, client: Client, options: Options, context: Context): Promise<void> {
  const { io, out } = context;
  const ids = await selectedIds(pairs(options.select ?? [], "=", "--select"), client);
  context.onSignal(["SIGINT", "SIGTERM"], () => {
    const next = options.rerun ? "repeating the command reruns the finished jobs too" : "repeat the command for the rest";
    io.stderr.write(`\nthe backfills in \`pawl operation ls\` continue, but no more begin; ${next}\n`);
    context.exitNow(exitCodes.unknown);
  });
  const results: Result[] = [];
  let hasWaited = false;
  const begin = async (id: string): Promise<Operation> => {
    for (let waitedMs = 0; ; waitedMs += limits.operationPollMs) {
      try {
        return await client.jobs.backfill(id, period);
      } catch (error) {
        if (!(error instanceof PawlError) || error.code !== "overloaded" || error.outcome !== "rejected") throw error;
        if (waitedMs >= limits.backfillWaitMaxMs) throw error;
        if (!hasWaited) io.stderr.write(`waiting: ${plain(error.message)}\n`);
        hasWaited = true;
        await new Promise<void>((resolve) => void io.system.after(limits.operationPollMs, resolve));
      }
    }
  };
  await atOnce(ids, limits.backfillJobsAtOnce, async (id) => {
    const result = await resultOf(id, begin, client, context);
    results.push(result);
    if (result.error !== undefined) io.stderr.write(`${plain(id)}: ${plain(result.error)}\n`);
    if (result.done !== 0 && !options.json) out.line(`${plain(id)}: ${result.done ?? "finished; its runs are not counted below"}`);
  });
  const refused = results.filter(({ error }) => error !== undefined).length;
  if (refused > 0) context.exit(exitCodes.refused);
  if (options.json) return out.json(results);
  const count = results.reduce((sum, { done }) => sum + (done ?? 0), 0);
  const what = `${count} run${count === 1 ? "" : "s"} of ${ids.length} job${ids.length === 1 ? "" : "s"}`;
  out.line(`${options.dryRun ? `${what} would be added` : `added ${what}`}${refused === 0 ? "" : `, refused ${refused}`}`);
  if (!options.dryRun && count > 0) out.line(BACKFILL_RESULTS);
}

async function selectedIds(labels: Readonly<Record<string, string>>, { jobs }: Client): Promise<readonly string[]> {
  const wanted = Object.entries(labels);
  const ids: string[] = [];
  for await (const job of jobs.list(wanted[0] === undefined ? {} : { label: wanted[0].join("=") })) {
    if (!hasPastTimes(job) || !wanted.every(([name, value]) => job.labels?.[name] === value)) continue;
    if (ids.push(job.job_id) > limits.backfillJobsMax) {
      throw new PawlError("unprocessable", `one command can backfill up to ${limits.backfillJobsMax} jobs; choose fewer with --select`);
    }
  }
  return ids;
}

/** A job on every node runs as its copies, which are listed too. A paused job's backfill would wait forever. */
function hasPastTimes({ schedule, status, copies }: ListedJob): boolean {
  const isTimed = schedule !== null && schedule.at_boot !== true && schedule.after_end !== true;
  return isTimed && copies === undefined && ["scheduled", "queued", "running"].includes(status);
}

async function resultOf(id: string, begin: (id: string) => Promise<Operation>, client: Client, { io }: Context): Promise<Result> {
  let begun: Operation | undefined;
  let ended: Operation;
  try {
    begun = await begin(id);
    ended = await endOf(begun, client, io, () => undefined);
  } catch (error) {
    if (!(error instanceof PawlError) || !ABOUT_ONE_JOB.includes(error.code)) throw error;
    if (begun !== undefined && error.code === "not_found") return { job_id: id, done: null };
    return { job_id: id, done: 0, error: refusalText(error) };
  }
  const [refusal] = ended.refusals;
  const error = ended.reason ?? (refusal && refusalText(refusal));
  return { job_id: id, done: ended.done, ...(error !== undefined && { error }) };
}
