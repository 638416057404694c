// `pawl cluster pause` and `pawl cluster resume`. With --save and --from, they carry unfinished work across a restore.

import { existsSync } from "node:fs";
import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { formatInstant, parseInstant } from "../../base/time.ts";
import type { Client } from "../../client/index.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { typedDuration } from "../durations.ts";
import { exitCodes } from "../exitcodes.ts";
import { inProgressText, runsLeft } from "../operations/wait-for-runs.ts";
import { counted, plain } from "../output.ts";
import { writePrivately } from "../auth/private-file.ts";
import { fetchBacklog, backlogSince, readBacklog, type Backlog } from "../rollback/backlog.ts";
import { previewTakeover, takeOver } from "../rollback/takeover.ts";
import { showDone } from "../format/results.ts";
import { withTimes } from "../format/timestamps.ts";

type PauseOptions = GlobalOptions & { readonly reason?: string; readonly wait?: string; readonly save?: string };
type ResumeOptions = GlobalOptions & { readonly from?: string; readonly dryRun?: boolean };

const RESUME_HELP = `
After \`pawl restore --paused\`, --from continues where the earlier cluster stopped:
  - It cancels runs that were unfinished in the backup but finished later, so that they don't run twice.
  - It pauses jobs that would repeat work, like one that was deleted or had its last run after the backup.
  - It runs what has been due since the pause, and backfills recurring jobs whatever their misfire policy.
  - If a backfill makes a job skip regular runs, it backfills those too. It doesn't backfill chained jobs.
  - It lists the jobs that need your attention, and then exits with 1.
Runs between the backup and the restore are recorded as unknown, which raises \`failed\` alerts.
A backfilled run gets a second record, but runs only once. It can start after newer runs.
Within a day, repeating the command adds no run twice.
If you restore again, the file still works, but any runs since the first restore are repeated.

Give it the file from \`pawl cluster pause --save\`. If the earlier cluster failed instead, give the time
of the failure plus one second (see \`journalctl -u pawl -o short-iso\`). Runs that were waiting or in
progress at that time are then lost without a record. Check the effects of the jobs that were due shortly
before, and trigger them if needed. Also check jobs with max_executions or several upstream jobs.
Runs that have steps in the backup continue from there.`;

export function addPause(cluster: Command, context: Context): void {
  cluster
    .command("pause")
    .description("hold back all new runs until you resume; current runs continue")
    .option("--reason <text>", "a note for others")
    .option("--wait <duration>", "wait up to this long for current runs to finish, like 10m")
    .option("--save <file>", "then save what hasn't run yet, for `resume --from` after a restore")
    .action((options: PauseOptions) => pause(options, context));
  cluster
    .command("resume")
    .description("let a paused cluster start runs again")
    .option("--from <file or time>", "after a restore, continue where the earlier cluster stopped")
    .option("--dry-run", "with --from: list what would be cancelled or paused, and change nothing")
    .addHelpText("after", RESUME_HELP)
    .action((options: ResumeOptions) => resume(options, context));
}

async function pause({ reason, wait, save, ...options }: PauseOptions, context: Context): Promise<void> {
  const waitMs = wait === undefined ? undefined : typedDuration(wait, "--wait");
  const client = context.connect(options);
  const pauseAndWait = async (): Promise<object> => {
    const done = await client.cluster.pause(reason);
    const left = (wait ?? save) === undefined ? 0 : await runsLeft(client, waitMs ?? 0, context);
    if (left === 0) return done;
    const next = `repeat the command with ${wait === undefined ? "" : "a longer "}--wait`;
    throw new PawlError("timeout", `the cluster is paused, but ${inProgressText(left)}; ${next}`);
  };
  if (save === undefined) return showDone(await pauseAndWait(), options, context);
  const { jobs, waiting } = await writePrivately(
    save,
    async (write) => {
      await refuseOperations(client);
      await pauseAndWait();
      const backlog = await fetchBacklog(client);
      write(`${JSON.stringify(backlog)}\n`);
      return backlog;
    },
    "--save",
  );
  if (options.json) return context.out.json({ status: "paused", file: save, jobs: jobs.length, waiting: waiting.length });
  context.out.line(`paused; saved ${counted(jobs.length, "job")} and ${counted(waiting.length, "waiting run")} in ${plain(save)}`);
}

/** Throws if an operation is running: its remaining work can't be saved, and a backfill can't finish during a pause. */
async function refuseOperations({ operations }: Client): Promise<void> {
  const found = (await operations.list()).find(({ status }) => status === "running");
  if (found === undefined) return;
  const { operation_id: id, action } = found;
  throw new PawlError("conflict", `operation ${id} (${action}) is still running; wait for it, or use \`pawl operation cancel ${id}\``);
}

async function resume({ from, ...options }: ResumeOptions, context: Context): Promise<void> {
  const { io, out } = context;
  if (options.dryRun && from === undefined) throw new PawlError("invalid", "--dry-run needs --from");
  const client = context.connect(options);
  if (from === undefined) return showDone(await client.cluster.resume(), options, context);
  if (options.dryRun) return showPreview(await backlogAt(from, client, context), client, options, context);
  context.onSignal(["SIGINT", "SIGTERM"], () => {
    io.stderr.write("\ninterrupted; repeat the command to finish\n");
    context.exitNow(exitCodes.unknown);
  });
  const { wasPaused, ...result } = await takeOver(await backlogAt(from, client, context), client, context);
  const { cancelled, added, problems } = result;
  if (problems.length > 0) context.exit(exitCodes.refused);
  if (options.json) return out.json({ status: "resumed", ...result });
  const repeats = cancelled === 0 ? "" : `, and cancelled ${counted(cancelled, "run")} that would have run twice`;
  out.line(`${wasPaused ? "resumed" : "already running"}; added ${counted(added, "run")}${repeats}`);
  if (wasPaused) out.line("other overdue runs start by themselves, and aren't counted here");
}

async function showPreview(backlog: Backlog, client: Client, { json }: GlobalOptions, context: Context): Promise<void> {
  const { io, out } = context;
  const preview = await previewTakeover(backlog, client, context);
  if (json) return out.json({ dry_run: true, ...preview });
  for (const id of preview.would_cancel.operations) out.line(plain(`would cancel operation ${id}`));
  for (const run of preview.would_cancel.runs) out.line(plain(`would cancel run ${run.execution_id} of ${run.job_id}`));
  for (const { job_id: id, text } of preview.problems) out.line(`${plain(id)}: ${withTimes(plain(text), out.time)}`);
  out.line(`would check ${counted(preview.would_check.length, "job")} for missing runs`);
  io.stderr.write("this dry run doesn't count the runs to add. The real command can cancel more runs, and find more problems\n");
}

async function backlogAt(from: string, client: Client, { io }: Context): Promise<Backlog> {
  if (existsSync(from) || !/^\d{4}-/.test(from)) return readBacklog(from);
  const fromMs = parseInstant(from, "--from");
  if (fromMs > io.system.wallMs()) throw new PawlError("invalid", "--from: can't be in the future");
  return backlogSince(formatInstant(fromMs), client);
}
