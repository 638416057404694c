// `pawl job logs` and `pawl execution logs`: prints a run's output, keeping stdout and stderr separate.

import type { Command } from "commander";
import { operand, typeable } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import type { Client, Execution, Output } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain, writeJobOutput, type Io } from "../output.ts";
import { runsAreOnNodes } from "../flags/placement.ts";
import { isActiveJob } from "../rollback/backlog.ts";

type Options = GlobalOptions & { readonly follow?: boolean };
type Run = Execution & { readonly execution_id: string };

const FOLLOW = ["-f, --follow", "keep printing until the run ends"] as const;

const examples = `
Examples:
  pawl job logs backup
  pawl job trigger backup && pawl job logs -f backup

For an older run, find its id with \`pawl job history\` and use \`pawl execution logs\`.`;

export function addJobLogs(job: Command, context: Context): void {
  job
    .command("logs")
    .argument("<job>")
    .description("print the output of a job's newest run")
    .option(...FOLLOW)
    .addHelpText("after", examples)
    .action((id: string, options: Options) => jobLogs(id, options, context));
}

export function addExecutionLogs(execution: Command, context: Context): void {
  execution
    .command("logs")
    .argument("<execution>")
    .description("print the output of a run; a command's standard error goes to stderr")
    .option(...FOLLOW)
    .action((id: string, options: Options) => print(id, context.connect(options), options, context));
}

async function jobLogs(id: string, options: Options, context: Context): Promise<void> {
  const { io, out } = context;
  const client = context.connect(options);
  const run = await runToShow(id, client, options, io).catch((error: unknown) => runNamed(id, client, error));
  if (run === undefined) {
    if (options.json !== true) io.stderr.write(`${plain(id)} hasn't run yet, or its runs are no longer kept. ${whyHint(id)}\n`);
    else if (options.follow !== true) out.json([]);
    return;
  }
  if (options.json !== true) {
    const why = run.error ?? run.warning;
    const error = why === undefined ? "" : `: ${why}`;
    const when = run.start_time === null ? `due ${out.time(run.scheduled_at)}` : `started ${out.time(run.start_time)}`;
    io.stderr.write(`${plain(`run ${run.execution_id}, ${when}, ${run.detail ?? run.status}${error}`)}\n`);
  }
  await print(run.execution_id, client, options, context).catch((error: unknown) => {
    if (!(error instanceof PawlError) || error.code !== "not_found") throw error;
    if (options.json === true) out.json([]);
    else io.stderr.write("It printed nothing, or its output is no longer kept.\n");
  });
}

/** Tries `id` as a run id, because people paste the run id that `pawl job trigger` prints. Throws `error` if no run matches. */
async function runNamed(id: string, { executions }: Client, error: unknown): Promise<Run> {
  if (!(error instanceof PawlError) || error.code !== "not_found") throw error;
  const run = await executions.get(id).catch(() => Promise.reject(error));
  return { ...run, execution_id: id };
}

function whyHint(id: string): string {
  return `To see why: ${plain(typeable(["pawl", "job", "why", operand(id)]))}`;
}

/** Picks the run to show. With --follow, if the job hasn't run yet but still can, waits for its first run. */
async function runToShow(id: string, client: Client, { follow = false, json }: Options, io: Io): Promise<Run | undefined> {
  for (let isFirst = true; ; isFirst = false) {
    const job = await client.jobs.get(id);
    const run = await newestRun(id, client, follow);
    const elsewhere = run === undefined ? runsAreOnNodes(job, "logs") : undefined;
    if (elsewhere !== undefined) throw new PawlError("unprocessable", elsewhere);
    if (run !== undefined || !follow || !isActiveJob(job)) return run;
    if (isFirst && json !== true) io.stderr.write(`waiting for the first run of ${plain(id)}; press Ctrl-C to stop\n`);
    await new Promise<void>((resolve) => void io.system.after(limits.operationPollMs, resolve));
  }
}

/** Returns the newest run that has started. With `isFollowed`, prefers a queued run if nothing is running. */
async function newestRun(id: string, { executions }: Client, isFollowed: boolean): Promise<Run | undefined> {
  let queued: Run | undefined;
  let scanned = 0;
  for await (const each of executions.list({ job_id: id, limit: limits.recentPageMax })) {
    if (++scanned > limits.pageMax) break;
    if (each.execution_id === null) continue;
    const run = { ...each, execution_id: each.execution_id };
    if (run.status === "running") return run;
    if (run.attempt > 0) return queued ?? run;
    if (isFollowed && run.status === "queued") queued = run;
  }
  return queued;
}

async function print(id: string, client: Client, options: Options, context: Context): Promise<void> {
  if (options.follow === true) return follow(id, client, options, context);
  const parts = await client.executions.logs(id);
  if (options.json) return context.out.json(parts);
  const { io } = context;
  // Decorate the output only on a terminal. A pipe gets exactly what the job wrote.
  const isTerminal = io.stdout.isTTY === true && io.stderr.isTTY === true;
  const hasSeveral = parts.some(({ attempt }) => attempt !== parts[0]?.attempt);
  for (const [at, { attempt, stream, text }] of parts.entries()) {
    if (isTerminal && hasSeveral && attempt !== parts[at - 1]?.attempt) io.stderr.write(`--- attempt ${attempt} ---\n`);
    write(stream, isTerminal && /[^\n]$/.test(text) ? `${text}\n` : text, io);
  }
}

function write(stream: Output["stream"], text: string, io: Io): void {
  writeJobOutput(stream === "stderr" ? io.stderr : io.stdout, text);
}

async function follow(id: string, client: Client, options: Options, { io, onSignal }: Context): Promise<void> {
  const ended = new AbortController();
  onSignal(["SIGINT", "SIGTERM"], () => ended.abort());
  for await (const event of client.executions.follow(id, { signal: ended.signal })) {
    if (options.json === true) io.stdout.write(`${JSON.stringify(event)}\n`);
    else if ("status" in event) io.stderr.write(`${event.status}\n`);
    else write(event.stream, event.text, io);
  }
}
